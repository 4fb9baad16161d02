#include "storage/snapshot/outside_readers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <set>
#include <sstream>
#include <vector>

namespace rqlite::snapshot {
namespace {

// Whoever reads holds a shared lock on one of these bytes (SQLite's WAL_READ_LOCK, after
// UNIX_SHM_BASE). Whoever only has the database open holds one on a byte behind them.
constexpr std::uint64_t kFirstReadLock = 123;
constexpr std::uint64_t kLastReadLock = 127;

// The size of a file in /proc is not known before it is read.
Bytes read_proc(FileSystem& files, const std::string& path) {
  constexpr std::size_t kAtOnce = 4096;
  constexpr std::size_t kBytesMax = 1 << 20;
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) return {};
  Bytes content;
  while (content.size() < kBytesMax) {
    const std::size_t at = content.size();
    content.resize(at + kAtOnce);
    const Result<std::size_t> got = (*file)->read(at, content.data() + at, kAtOnce);
    content.resize(at + (got.ok() ? *got : 0));
    if (content.size() == at) break;
  }
  return content;
}

}  // namespace

std::string outside_readers(FileSystem& files, const std::string& shm) {
  const Result<FileStamp> stamp = files.stamp(shm);
  if (!stamp.ok()) return {};
  const std::string inode = ":" + std::to_string(stamp->inode);
  // "1: POSIX  ADVISORY  READ 4711 fe:01:131091 124 124". The locks of this process are no reads of
  // others, and it has exclusive ones, too.
  std::set<std::string> processes;
  std::istringstream lines(read_proc(files, "/proc/locks"));
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string number, kind, mode, access, process, file;
    std::uint64_t first = 0;
    if (!(words >> number >> kind >> mode >> access >> process >> file >> first)) continue;
    if (kind == "POSIX" && access == "READ" && file.ends_with(inode) && first >= kFirstReadLock &&
        first <= kLastReadLock) {
      processes.insert(process);
    }
  }
  const auto own = read_proc(files, "/proc/self/stat");
  processes.erase(own.substr(0, own.find(' ')));
  std::vector<std::string> names;
  for (const std::string& process : processes) {
    Bytes name = read_proc(files, "/proc/" + process + "/comm");
    while (!name.empty() && name.back() == '\n') name.pop_back();
    names.push_back(fmt::format("{} (process {})", name.empty() ? "a program" : name, process));
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace rqlite::snapshot
