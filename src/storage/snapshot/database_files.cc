#include "storage/snapshot/database_files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

namespace rqlite::snapshot {

bool DatabaseFiles::has(const std::string& name) {
  const DatabaseFiles names("");
  const std::string all[] = {
      names.main(),        names.raft(),     names.set_aside(),     names.restore(),
      names.scratch(),     names.put_away(), names.extensions(),    names.fresh_start(),
      names.maintenance(), names.changes(),  names.queue(),         names.queue_numbers(),
      names.history(),     names.lock(),     names.log_of_rqlite(), names.needs_auth()};
  // SQLite and this server add to some names, as in db.sqlite-wal and removed-2.
  return std::ranges::any_of(all, [&](std::string_view path) {
    const std::string_view ours = path.substr(1);
    return name == ours || (name.starts_with(ours) && name[ours.size()] == '-');
  });
}

Result<DirectoryLock> DirectoryLock::take(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return status_from_errno("open " + path, errno);
  if (::flock(fd, LOCK_EX | LOCK_NB) == 0) return DirectoryLock(fd);
  const int error = errno;
  ::close(fd);
  if (error != EWOULDBLOCK) return status_from_errno("lock " + path, error);
  return Status(Code::kUnavailable,
                "another process uses this data directory (it holds " + path + ")");
}

DirectoryLock::~DirectoryLock() {
  if (fd_ >= 0) ::close(fd_);
}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

}  // namespace rqlite::snapshot
