#include "storage/sqlite/files/copy_target.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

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

}  // namespace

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

Status check_copy_here(std::string_view sql, const std::string& database) {
  for (const std::string& path : check_text(sql).copies) {
    if (path.empty()) continue;  // an expression, in an entry of release 3d5fd2f
    RETURN_IF_ERROR(check_copy_target(path, fs::path(database).parent_path()));
    std::error_code error;
    if (fs::file_size(path, error) > 0 && !error) return invalid("output file already exists");
  }
  return {};
}

}  // namespace rqlite::sqlite
