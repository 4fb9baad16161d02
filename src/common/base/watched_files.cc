#include "common/base/watched_files.h"

#include <algorithm>
#include <utility>

#include "common/base/text_encoding.h"

namespace rqlite {

using namespace std::chrono_literals;

namespace {

// The resolution of stamps is that of the system's clock at best, and whole seconds at worst.
constexpr auto kStampGrain = 2s;
// How often one call reads files that are replaced meanwhile.
constexpr int kReadTries = 3;

}  // namespace

WatchedFiles::WatchedFiles(FileSystem& files, const Clock& clock, std::vector<std::string> paths,
                           std::uint64_t bytes_max)
    : files_(files), clock_(clock), paths_(std::move(paths)), bytes_max_(bytes_max) {}

Result<std::optional<WatchedFiles::Texts>> WatchedFiles::read_if_new() {
  if (paths_.empty()) return std::exchange(last_, Texts()) ? std::nullopt : last_;
  Result<Stamps> stamps = look();
  if (!stamps.ok()) return stamps.error();
  if (known_ == *stamps) return std::optional<Texts>();
  Texts texts;
  for (int i = 0; i < kReadTries; i++) {
    const WallTime began = clock_.wall_now();
    Result<Texts> got = read();
    if (!got.ok()) return got.error();
    texts = *std::move(got);
    known_.reset();
    Result<Stamps> after = look();
    if (!after.ok()) return after.error();
    if (*after == *stamps) {
      const WallTime newest = std::ranges::max(*stamps, {}, &FileStamp::changed).changed;
      if (newest + kStampGrain < began) known_ = *stamps;
      break;
    }
    stamps = std::move(after);
  }
  if (last_ == texts) return std::optional<Texts>();
  last_ = texts;
  return std::optional<Texts>(std::move(texts));
}

Result<WatchedFiles::Stamps> WatchedFiles::look() {
  Stamps stamps;
  for (const std::string& path : paths_) {
    const Result<FileStamp> stamp = files_.stamp(path);
    if (!stamp.ok()) return stamp.error();
    if (stamp->size > bytes_max_) {
      return invalid(path + " is too large for what it should be: the limit is " +
                     std::to_string(bytes_max_ >> 20) + " MiB");
    }
    stamps.push_back(*stamp);
  }
  return stamps;
}

Result<WatchedFiles::Texts> WatchedFiles::read() {
  Texts texts;
  for (const std::string& path : paths_) {
    Result<Bytes> text = read_text_file(files_, path);
    if (!text.ok()) return text.error();
    texts.push_back(*std::move(text));
  }
  return texts;
}

}  // namespace rqlite
