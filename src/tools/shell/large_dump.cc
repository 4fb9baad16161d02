#include "tools/shell/large_dump.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string_view>

#include "common/base/text_encoding.h"
#include "storage/sqlite/text/shell_dump.h"

namespace rqlite::shell {
namespace {

// Maps the file, because it may be larger than the memory.
Status with_text_of(const std::string& path, const std::function<Status(std::string_view)>& use) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return status_from_errno("open " + path, errno);
  const auto size = static_cast<std::size_t>(::lseek(file, 0, SEEK_END));
  void* const text = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file, 0);
  const int error = errno;
  ::close(file);
  if (text == MAP_FAILED) return status_from_errno("read " + path, error);
  Status status = use({static_cast<const char*>(text), size});
  ::munmap(text, size);
  return status;
}

Status check_dump(std::string_view sql) {
  if (!sqlite::is_dump(sql))
    return invalid("it does not begin with BEGIN TRANSACTION, as a dump does");
  // SQLite would silently stop there.
  if (sql.contains('\0')) return invalid("it has a NUL byte, which no SQL text can hold");
  return check_utf8(sql);
}

}  // namespace

Result<std::unique_ptr<File>> database_from_dump(const std::string& path, const std::string& setup,
                                                 const std::function<bool()>& is_interrupted) {
  // On a small machine, /tmp is often in memory.
  const char* const folder = std::getenv("TMPDIR");
  std::string database = std::string(folder == nullptr || *folder == '\0' ? "/var/tmp" : folder) +
                         "/rqlite-restore-XXXXXX";
  const int created = ::mkstemp(database.data());
  if (created < 0) return status_from_errno("create " + database, errno);
  ::close(created);
  const Status built = with_text_of(path, [&](std::string_view sql) {
    RETURN_IF_ERROR(check_dump(sql));
    return sqlite::run_dump(sql, database, setup, {.budget = {}, .is_ended = is_interrupted});
  });
  FileSystem& files = posix_file_system();
  Result<std::unique_ptr<File>> file = files.open(database, FileSystem::Open::kReadOnly);
  RETURN_IF_ERROR(files.remove(database));
  RETURN_IF_ERROR(built);
  return file;
}

}  // namespace rqlite::shell
