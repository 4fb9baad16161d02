#include "rqlited/start/auth_mark.h"

#include <fmt/format.h>

#include <string>

#include "common/base/log.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {
namespace {

// Other steps of the start say why a directory cannot be read.
bool is_there(const std::string& mark, FileSystem& files) {
  const Result<bool> exists = files.exists(mark);
  return exists.ok() && *exists;
}

}  // namespace

Status check_auth_is_kept(const Options& options, FileSystem& files) {
  if (options.has_auth() || options.data_directory.empty()) return {};
  const std::string mark = snapshot::DatabaseFiles(options.data_directory).needs_auth();
  if (!is_there(mark, files)) return {};
  return invalid(
      fmt::format("this node has asked for credentials before, and would now let everybody in: "
                  "start it with -auth or -auth-jwt-key-file again. To run without, delete {}",
                  mark));
}

void remember_auth(const Options& options, FileSystem& files) {
  const std::string mark = snapshot::DatabaseFiles(options.data_directory).needs_auth();
  if (!options.has_auth() || is_there(mark, files)) return;
  if (const Status status = files.replace_file(mark, ""); !status.ok())
    warn("rqlited", "a start without credentials would go unnoticed: {}", status.text());
}

}  // namespace rqlite::rqlited
