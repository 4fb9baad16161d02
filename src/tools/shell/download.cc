#include "tools/shell/download.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "common/base/file_system.h"
#include "common/base/random.h"

namespace rqlite::shell {
namespace {

// Where the symbolic links at `name` lead, even if nothing is there. Stops in /proc, whose links
// stand for open descriptors.
std::string past_links(const std::string& name) {
  constexpr int kLinksMax = 40;
  std::error_code error;
  std::filesystem::path path = std::filesystem::path(".") / name;
  for (int i = 0; i < kLinksMax; i++) {
    const std::filesystem::path link = std::filesystem::read_symlink(path, error);
    if (error) break;
    const std::filesystem::path directory = std::filesystem::canonical(path.parent_path(), error);
    if (directory.native().starts_with("/proc/")) break;
    path = path.parent_path() / link;
  }
  return path;
}

std::FILE* open_stream(const std::string& path, int flags, mode_t mode = 0) {
  const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, mode);
  return descriptor < 0 ? nullptr : fdopen(descriptor, (flags & O_RDWR) != 0 ? "w+" : "w");
}

}  // namespace

std::optional<std::string> file_with_changes_of(const std::string& path) {
  constexpr off_t kWalHeaderBytes = 32;
  constexpr std::string_view kJournalMagic = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7";
  // SQLite keeps these files beside the target of a link.
  std::error_code error;
  const std::string database = std::filesystem::is_symlink(path, error) ? past_links(path) : path;
  struct stat file{};
  const std::string wal = database + "-wal";
  if (stat(wal.c_str(), &file) == 0 && file.st_size > kWalHeaderBytes) return wal;
  const std::string journal = database + "-journal";
  if (stat(journal.c_str(), &file) != 0 || file.st_size == 0) return std::nullopt;
  const auto opened = posix_file_system().open(journal, FileSystem::Open::kReadOnly);
  std::string start(kJournalMagic.size(), '\0');
  const bool is_known = opened.ok() && (*opened)->read(0, start.data(), start.size()).ok();
  if (is_known && start != kJournalMagic) return std::nullopt;
  return journal;
}

Download::~Download() {
  if (staged_) (void)::unlink(staged_path_.c_str());
}

Status Download::open() {
  target_.reset(open_stream(path_, O_WRONLY));
  if (!target_ && errno != ENOENT) return failure("open");
  resolved_path_ = past_links(path_);
  struct stat target{};
  if (target_ && (lstat(resolved_path_.c_str(), &target) != 0 || !S_ISREG(target.st_mode))) {
    return {};
  }
  RETURN_IF_ERROR(check_not_in_use());
  staged_path_ = fmt::format("{}/.rqlite-partial-{:016x}", parent_directory(resolved_path_),
                             random_from_system());
  staged_.reset(open_stream(staged_path_, O_RDWR | O_CREAT | O_EXCL, 0600));
  if (staged_) return {};
  const bool is_unwritable = errno == EACCES || errno == EPERM || errno == EROFS;
  return target_ && is_unwritable ? Status() : failure("open");
}

Status Download::write(BytesView data) {
  if (!staged_) return overwrite(data);
  if (std::fwrite(data.data(), 1, data.size(), staged_.get()) == data.size()) return {};
  return failure("write");
}

Status Download::finish() {
  if (staged_) {
    const bool may_rename = !target_ || adopt_permissions();
    RETURN_IF_ERROR(sync(staged_));
    RETURN_IF_ERROR(check_not_in_use());  // a program may have opened it during the download
    if (may_rename && std::rename(staged_path_.c_str(), resolved_path_.c_str()) == 0) {
      staged_.reset();
      // A directory may be writable but not readable. A crash then leaves one of two whole files.
      (void)posix_file_system().sync_directory(parent_directory(resolved_path_));
      return {};
    }
    if (!target_) return failure("write");
    // The target must remain the same file, for example because it is mounted into a container.
    RETURN_IF_ERROR(copy_staged());
  }
  RETURN_IF_ERROR(overwrite(""));  // there may have been no data
  return sync(target_);
}

Status Download::check_not_in_use() const {
  // In WAL mode, a connection holds a lock until it closes, also while its `-wal` file is empty.
  struct flock lock{};
  lock.l_type = F_WRLCK;
  if (target_ && fcntl(fileno(target_.get()), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK) {
    return invalid(path_ +
                   " is in use by another program. End that program, or choose another name");
  }
  const std::optional<std::string> changes = file_with_changes_of(path_);
  if (!changes) return {};
  return invalid(
      fmt::format("SQLite would apply the old changes in {} to the new {}. Choose another name, "
                  "or first merge them with: sqlite3 '{}' 'PRAGMA quick_check'",
                  *changes, path_, path_));
}

Status Download::overwrite(BytesView data) {
  // EINVAL: it is a device or a pipe.
  if (!has_overwritten_ && ftruncate(fileno(target_.get()), 0) != 0 && errno != EINVAL) {
    return failure("write");
  }
  has_overwritten_ = true;
  if (std::fwrite(data.data(), 1, data.size(), target_.get()) == data.size()) return {};
  return failure("write");
}

Status Download::copy_staged() {
  std::array<char, 64 << 10> buffer;
  for (off_t offset = 0;;) {
    const ssize_t got = pread(fileno(staged_.get()), buffer.data(), buffer.size(), offset);
    if (got == 0) return {};
    const Status status =
        got < 0 ? failure("copy to") : overwrite({buffer.data(), static_cast<std::size_t>(got)});
    if (!status.ok()) {
      staged_.reset();  // keeps the only whole file
      return {status.code(), status.text() + ". The complete data are in " + staged_path_};
    }
    offset += got;
  }
}

bool Download::adopt_permissions() {
  const auto has_acl = [](int file) {
    return fgetxattr(file, "system.posix_acl_access", nullptr, 0) > 0;
  };
  const int from = fileno(target_.get());
  const int to = fileno(staged_.get());
  struct stat old{};
  return fstat(from, &old) == 0 && old.st_nlink <= 1 && !has_acl(from) && !has_acl(to) &&
         fchown(to, old.st_uid, old.st_gid) == 0 && fchmod(to, old.st_mode & 0777) == 0;
}

Status Download::sync(const Stream& stream) const {
  if (std::fflush(stream.get()) != 0) return failure("write");
  // EINVAL: it is a device or a pipe.
  return fsync(fileno(stream.get())) == 0 || errno == EINVAL ? Status() : failure("write");
}

Status Download::failure(const char* action) const {
  const int error = errno;
  return status_from_errno(fmt::format("{} {}", action, path_), error);
}

}  // namespace rqlite::shell
