#pragma once

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/status.h"

namespace rqlite::shell {

// The `-wal` or `-journal` file whose content SQLite would apply to a database at `path`; nullopt
// if there is none.
std::optional<std::string> file_with_changes_of(const std::string& path);

// A file that gets the body of a response.
//
// The data are staged beside the target, which stays as it is until finish(). Devices, pipes, open
// descriptors such as /dev/stdout, and files in unwritable directories are written directly.
// Only its owner can read a new file, and a replaced file keeps its permissions.
// Refuses a database that is in use, or has changes in a second file.
class Download {
 public:
  explicit Download(std::string path) : path_(std::move(path)) {}
  Download(const Download&) = delete;
  ~Download();

  // Call these in their order, and finish() only after a complete response.
  Status open();
  Status write(BytesView data);
  Status finish();

  // Whether the target has lost its old content.
  [[nodiscard]] bool has_overwritten() const { return has_overwritten_; }

 private:
  using Stream = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

  Status check_not_in_use() const;
  Status overwrite(BytesView data);
  Status copy_staged();
  // Returns whether the staged file can replace the target without a change in who sees the data.
  bool adopt_permissions();
  Status sync(const Stream& stream) const;
  // For the current errno.
  Status failure(const char* action) const;

  const std::string path_;
  std::string resolved_path_;  // past symbolic links
  std::string staged_path_;
  Stream target_{nullptr, &std::fclose};  // null: it does not exist yet
  Stream staged_{nullptr, &std::fclose};  // null: the target is written directly
  bool has_overwritten_ = false;
};

}  // namespace rqlite::shell
