#include "history_tool/workspace.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "common/base/file_system.h"
#include "common/json/config.h"
#include "history_tool/version.h"
#include "storage/sqlite/files/extension_folder.h"
#include "storage/sqlite/files/free_pages.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::history_tool {
namespace {

// SQLite would apply the journal of an earlier database to the new one.
Status check_is_new(const std::string& output) {
  for (const char* suffix : {"", "-wal", "-journal"}) {
    const Result<bool> exists = posix_file_system().exists(output + suffix);
    if (!exists.ok()) return exists.error();
    if (*exists) return invalid(output + suffix + " exists: remove it, or choose another name");
  }
  return {};
}

}  // namespace

Result<std::string> absolute_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  if (error) return status_from_errno("cannot resolve \"" + path + "\"", error.value());
  return absolute.string();
}

Result<std::unique_ptr<Workspace>> Workspace::create(const Options& options, bool is_inexact) {
  const bool has_output = !options.output.empty();
  std::string temporary = process_environment()("TMPDIR").value_or("");
  if (temporary.empty()) temporary = "/var/tmp";
  const Result<std::string> path = absolute_path(has_output ? options.output : temporary);
  if (!path.ok()) return path.error();
  if (has_output) RETURN_IF_ERROR(check_is_new(*path));
  const std::string parent = has_output ? parent_directory(*path) : *path;
  std::string folder = parent + "/rqlite-history-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr)
    return status_from_errno("cannot write to " + parent, errno);
  std::unique_ptr<Workspace> made(new Workspace(folder, has_output ? *path : ""));

  sqlite::keep_temporary_files_in(folder);
  FileSystem& files = posix_file_system();
  const Result<sqlite::Extensions> extensions =
      sqlite::fill_extension_folder(files, options.extensions, folder + "/extensions");
  if (!extensions.ok()) return extensions.error();
  const sqlite::ConnectionSettings connection{.extensions = *extensions};
  const Result<history::Engine> engine = history::Engine::of(kRelease, connection, files);
  if (!engine.ok()) return engine.error();
  made->replay_ = {connection, *engine, is_inexact};
  return made;
}

Workspace::~Workspace() {
  (void)posix_file_system().remove_all(folder_);  // its name tells the user what it is
}

Status Workspace::publish(const history::Progress& progress) const {
  FileSystem& files = posix_file_system();
  const std::string from = database();
  const Result<std::unique_ptr<File>> file = files.open(from, FileSystem::Open::kExisting);
  if (!file.ok()) return file.error();
  RETURN_IF_ERROR(sqlite::clear_free_content(**file));
  RETURN_IF_ERROR((*file)->sync_data());
  RETURN_IF_ERROR(progress.check());
  RETURN_IF_ERROR(check_is_new(output_));
  // Both fail if the name is taken. Some file systems have only one of them.
  if (::link(from.c_str(), output_.c_str()) != 0 &&
      ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, output_.c_str(), RENAME_NOREPLACE) != 0) {
    return status_from_errno("cannot create " + output_, errno);
  }
  return files.sync_directory(parent_directory(output_));
}

}  // namespace rqlite::history_tool
