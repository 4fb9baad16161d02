#include "tools/csv/input_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "common/base/gzip.h"

namespace rqlite::csv {
namespace {

constexpr std::size_t kCopiedBytes = 1 << 20;

// A file that is gone when it is closed.
Result<std::unique_ptr<File>> temporary_file() {
  const char* const folder = std::getenv("TMPDIR");
  std::string name =
      std::string(folder == nullptr || *folder == '\0' ? "/tmp" : folder) + "/rqlite-import-XXXXXX";
  const int descriptor = mkstemp(name.data());
  if (descriptor < 0) return status_from_errno("create " + name, errno);
  close(descriptor);
  Result<std::unique_ptr<File>> file = posix_file_system().open(name, FileSystem::Open::kExisting);
  RETURN_IF_ERROR(posix_file_system().remove(name));
  return file;
}

// Copies `from` as it is, or unpacked.
Result<std::unique_ptr<File>> copy_of(std::FILE* from, const std::string& path,
                                      const std::function<Status()>& goes_on) {
  Result<std::unique_ptr<File>> copy = temporary_file();
  if (!copy.ok()) return copy.error();
  std::uint64_t size = 0;
  const auto append = [&](BytesView bytes) {
    RETURN_IF_ERROR(goes_on());
    const Status status = (*copy)->write(size, bytes);
    size += bytes.size();
    return status;
  };
  std::optional<Gunzip> gunzip;
  Bytes piece(kCopiedBytes, '\0');
  while (const std::size_t got = std::fread(piece.data(), 1, piece.size(), from)) {
    const BytesView bytes(piece.data(), got);
    if (size == 0 && !gunzip && is_gzip(bytes)) gunzip.emplace(append);
    RETURN_IF_ERROR((gunzip ? gunzip->add(bytes) : append(bytes)).with_context(path));
  }
  if (std::ferror(from) != 0) return status_from_errno("read " + path, errno);
  if (gunzip && !gunzip->finish().ok()) {
    return invalid(path + ": the compressed file is not complete");
  }
  return copy;
}

}  // namespace

Result<std::unique_ptr<File>> open_input(const std::string& path,
                                         const std::function<Status()>& goes_on) {
  const Result<FileSystem::Kind> kind = posix_file_system().kind(path);
  const bool is_pipe = kind.ok() && *kind == FileSystem::Kind::kOther;
  if (!is_pipe) {
    Result<std::unique_ptr<File>> file =
        posix_file_system().open(path, FileSystem::Open::kReadOnly);
    if (!file.ok()) return file;
    char start[2];
    const Result<std::size_t> got = (*file)->read(0, start, sizeof start);
    if (!got.ok()) return got.error();
    if (!is_gzip({start, *got})) return file;
  }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> from(std::fopen(path.c_str(), "re"),
                                                             &std::fclose);
  if (!from) return status_from_errno("open " + path, errno);
  return copy_of(from.get(), path, goes_on);
}

}  // namespace rqlite::csv
