#include "history_tool/node_commands.h"

#include <memory>
#include <string>

#include "history_tool/workspace.h"
#include "services/history/past_state.h"
#include "services/history/stopped_node.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::history_tool {
namespace {

Status restore_from_node(history::Source& source, const history::Catalog& catalog,
                         const Options& options, history::Progress& progress, Screen& screen) {
  // The end of time, unlike the last entry, fails if history ends with a load.
  const Result<history::Point> point =
      catalog.resolve(options.target.value_or(history::Target{WallTime::max()}));
  if (!point.ok()) return point.error();
  const Result<std::unique_ptr<Workspace>> workspace = Workspace::create(options, options.inexact);
  if (!workspace.ok()) return workspace.error();
  const std::string path = (*workspace)->database();
  auto state =
      history::PastState::open(source, *point, path + ".past", (*workspace)->replay(), progress);
  if (!state.ok()) return state.error();
  RETURN_IF_ERROR((*state)->keep_as(path));
  state->reset();
  RETURN_IF_ERROR((*workspace)->publish(progress));
  const history::WriteId last{point->index - (point->requests == 0 ? 1 : 0), point->requests};
  screen.print("restored up to write " + last.to_string());
  if (point->index > catalog.last()) {
    screen.say(
        "this is the end of the node's history. If the node crashed, its log may have later "
        "writes");
  }
  return {};
}

}  // namespace

Status run_on_node(const Options& options, history::Progress& progress, Screen& screen) {
  if (options.command == Options::Command::kVerify || options.lists_backups ||
      options.is_backup_only || !options.cluster.empty() || !options.identity.empty()) {
    return invalid(
        "verify, -backups, -backup-only, -cluster and -identity need the JSON file of "
        "-auto-backup, not a directory");
  }
  const Result<std::string> directory = absolute_path(options.source);
  if (!directory.ok()) return directory.error();
  const snapshot::DatabaseFiles paths(*directory);
  FileSystem& files = posix_file_system();
  // Before the lock, which creates a file.
  const Result<bool> is_node = files.exists(paths.snapshot());
  if (!is_node.ok()) return is_node.error();
  if (!*is_node) {
    return invalid(
        options.source +
        " is not the data directory of a node. For backups, give the JSON file of -auto-backup");
  }
  const Result<snapshot::DirectoryLock> lock = snapshot::DirectoryLock::take(paths.lock());
  if (!lock.ok()) return lock.error();
  const auto source = history::open_stopped_node(files, *directory, options.inexact);
  if (!source.ok()) return source.error();
  const Result<history::Catalog> catalog = (*source)->catalog();
  if (!catalog.ok()) return catalog.error();
  if (options.command == Options::Command::kRestore) {
    return restore_from_node(**source, *catalog, options, progress, screen);
  }
  const Result<history::Page> page = history::list_writes(*catalog, options.filter, progress);
  if (page.ok()) screen.print(*page);
  return page.status();
}

}  // namespace rqlite::history_tool
