#pragma once

#include <memory>
#include <string>

#include "api/auth/credentials.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/watched_files.h"

namespace rqlite::rqlited {

// The credentials file of -auth, which may be replaced at any time. Logs a warning for each unknown
// permission.
class UsersFile {
 public:
  // `files` and `clock` must outlive this object.
  UsersFile(const std::string& path, FileSystem& files, const Clock& clock)
      : path_(path), files_(files), file_(files, clock, {path}) {}

  // Reads the file at the start. Fails if it is invalid.
  Result<std::shared_ptr<const auth::Credentials>> open();

  // After open(): returns the new credentials if the file has changed and is valid, else null. Logs
  // each change and each failure once; with `is_asked`, logs the file's state in any case.
  std::shared_ptr<const auth::Credentials> look(bool is_asked);

 private:
  Result<std::shared_ptr<const auth::Credentials>> parse(const Bytes& text);

  const std::string path_;
  FileSystem& files_;
  WatchedFiles file_;
  Status text_;  // whether the text read last is valid
  Status told_;  // the status logged last
};

}  // namespace rqlite::rqlited
