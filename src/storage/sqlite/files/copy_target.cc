#include "storage/sqlite/files/copy_target.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {
namespace {

namespace fs = std::filesystem;

// `directory` and the folders in it, which may be links to other disks.
std::vector<fs::path> folders_of(const fs::path& directory) {
  constexpr int kDepthMax = 3;  // links may form a cycle
  std::vector<fs::path> folders{directory};
  std::error_code error;
  fs::recursive_directory_iterator each(directory,
                                        fs::directory_options::follow_directory_symlink |
                                            fs::directory_options::skip_permission_denied,
                                        error);
  for (; !error && each != fs::recursive_directory_iterator(); each.increment(error)) {
    std::error_code is_gone;
    if (each->is_directory(is_gone)) folders.push_back(each->path());
    if (each.depth() >= kDepthMax) each.disable_recursion_pending();
  }
  return folders;
}

// As in SQLite, a relative path begins at the working directory.
Status check_copy_target(const std::string& path, const std::string& data_directory) {
  std::error_code error;
  const fs::path file = fs::absolute(path, error);
  if (error) return invalid("the path cannot be resolved: " + error.message());
  if (fs::is_symlink(file, error)) return invalid("the file is a symbolic link");
  fs::path folder = fs::canonical(file.parent_path(), error);
  if (error) {
    // No file can be created there, but SQLite lets `..` lead out of a missing folder.
    const bool goes_up = std::find(file.begin(), file.end(), "..") != file.end();
    return goes_up ? invalid("the path cannot be resolved: " + error.message()) : Status();
  }
  const std::vector<fs::path> own = folders_of(data_directory);
  // Compares files, not names: a folder may be mounted in two places.
  const auto is_folder = [&](const fs::path& each) { return fs::equivalent(each, folder, error); };
  while (std::ranges::none_of(own, is_folder)) {
    if (!folder.has_relative_path()) return {};
    folder = folder.parent_path();
  }
  return invalid("the file is in the data directory");
}

// Leaves a file that exists as it is. If none can be created, SQLite says why.
void create_private(const fs::path& path) {
  const mode_t mode = S_IRUSR | S_IWUSR | (has_group_access(path.parent_path()) ? S_IRGRP : 0);
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (file >= 0) ::close(file);
}

}  // namespace

Status prepare_copy(std::string_view sql, const std::string& database) {
  for (const std::string& path : check_text(sql).copies) {
    if (path.empty()) continue;  // an expression, in an entry of release 3d5fd2f
    RETURN_IF_ERROR(check_copy_target(path, fs::path(database).parent_path()));
    std::error_code error;
    if (fs::file_size(path, error) > 0 && !error) return invalid("output file already exists");
    // Only entries of earlier releases have other paths, which SQLite may take for a URI. A
    // database that is not on this disk belongs to another VFS, which gets the copy, too.
    if (path.starts_with('/') && fs::exists(database, error)) create_private(path);
  }
  return {};
}

}  // namespace rqlite::sqlite
