#include "tools/csv/input_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string_view>

#include "common/base/gzip.h"

namespace rqlite::csv {
namespace {

constexpr std::string_view kGzipMark = "\x1f\x8b";
constexpr std::size_t kCopiedBytes = 1 << 20;

// A file that is gone when it is closed.
Result<std::unique_ptr<File>> temporary_file(std::string& name) {
  const char* const folder = std::getenv("TMPDIR");
  name =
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
  std::string name;
  Result<std::unique_ptr<File>> copy = temporary_file(name);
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
    if (size == 0 && !gunzip && bytes.starts_with(kGzipMark)) gunzip.emplace(append);
    const Status status = gunzip ? gunzip->add(bytes) : append(bytes);
    if (!status.ok()) return status.with_context(path);
  }
  if (std::ferror(from) != 0) return status_from_errno("read " + path, errno);
  if (gunzip && !gunzip->finish().ok()) {
    return invalid(path + ": the compressed file is not complete");
  }
  return copy;
}

Result<bool> is_gzip(File& file) {
  char start[kGzipMark.size()];
  const Result<std::size_t> got = file.read(0, start, sizeof start);
  if (!got.ok()) return got.error();
  return std::string_view(start, *got) == kGzipMark;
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
    const Result<bool> is_packed = is_gzip(**file);
    if (!is_packed.ok()) return is_packed.error();
    if (!*is_packed) return file;
  }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> from(std::fopen(path.c_str(), "re"),
                                                             &std::fclose);
  if (!from) return status_from_errno("open " + path, errno);
  return copy_of(from.get(), path, goes_on);
}

}  // namespace rqlite::csv
