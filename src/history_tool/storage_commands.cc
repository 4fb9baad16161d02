#include "history_tool/storage_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/age/keys.h"
#include "common/base/date_time.h"
#include "common/base/text_encoding.h"
#include "history_tool/workspace.h"
#include "services/archive/listing.h"
#include "services/archive/plan.h"
#include "services/archive/replay.h"
#include "services/archive/verification.h"
#include "services/backup/object_names.h"
#include "services/backup/restore.h"
#include "services/backup/storage_pool.h"
#include "storage/sqlite/files/file_check.h"

namespace rqlite::history_tool {
namespace {

class StorageCommands {
 public:
  StorageCommands(const Options& options, const archive::Reader& reader, Screen& screen)
      : options_(options), reader_(reader), bucket_(reader.bucket()), screen_(screen) {}

  Status list_writes() {
    if (!options_.cluster.empty()) RETURN_IF_ERROR(inventory().status());
    const Result<archive::Listing> listing =
        list_archived(reader_, options_.cluster, options_.filter);
    if (!listing.ok()) return listing.error();
    screen_.print(listing->page);
    for (const std::string& each : listing->gaps) screen_.say(each);
    return {};
  }

  Status list_backups() {
    const Result<archive::Bucket::Inventory> found = inventory();
    if (!found.ok()) return found.error();
    screen_.print("backup\twrite\ttime\tcluster");
    for (auto name = found->backups.rbegin(); name != found->backups.rend(); ++name) {
      const archive::Object* base = base_of(*found, *name);
      screen_.print(base == nullptr ? *name + "\t\t\t"
                                    : fmt::format("{}\t{}\t{}\t{}", *name, base->last,
                                                  format_unix_milliseconds(base->unix_milliseconds),
                                                  base->cluster));
    }
    return {};
  }

  Status restore(backup::RestoreConfig config, const Workspace& workspace) {
    // The command line alone says what to restore.
    using History = backup::RestoreConfig::History;
    if (config.time) config.time = WallTime::max();
    if (config.history == History::kOff) config.history = History::kIfListed;
    if (options_.is_backup_only) config.history = History::kOff;
    const auto goal = options_.target ? archive::Goal::of(*options_.target) : archive::Goal();
    const Result<archive::Plan> plan = plan_restore(bucket_, config, goal, options_.cluster);
    if (!plan.ok()) return plan.error();
    if (!plan->base && options_.target && !options_.is_backup_only) {
      return invalid("no writes are archived after " + plan->backup +
                     ": -backup-only restores this backup as it is");
    }
    for (const std::string& each : plan->warnings) screen_.say("warning: " + each);
    RETURN_IF_ERROR(download(plan->backup, workspace).with_context(plan->backup));
    std::string text = plan->backup + ": restored without later writes";
    if (plan->base) {
      const Result<archive::Replayed> done =
          replay(reader_, *plan, {posix_file_system(), workspace.database(), workspace.replay()});
      if (!done.ok()) return done.error();
      text = done->text(*plan);
    }
    RETURN_IF_ERROR(workspace.publish(reader_.progress));
    screen_.print(text);
    return {};
  }

  Status verify(const backup::RestoreConfig& config, const Workspace& workspace) {
    if (config.timestamp || config.time || !options_.cluster.empty() || options_.filter.since) {
      const Result<archive::Bucket::Inventory> found = inventory();
      if (!found.ok()) return found.error();
      verify_unpaired(*found, workspace);
      for (const std::string& cluster : found->clusters) verify_cluster(*found, cluster, workspace);
    } else {
      report(verify_alone(bucket_.name(), workspace));
    }
    if (failures_ > 0) return invalid(fmt::format("{} of {} checks failed", failures_, checks_));
    return checks_ > 0 ? reader_.progress.check() : invalid("there is no backup to verify");
  }

 private:
  Result<archive::Bucket::Inventory> inventory() {
    Result<archive::Bucket::Inventory> found = bucket_.inventory(options_.cluster);
    if (found.ok() && !options_.cluster.empty() && found->bases.empty() && found->orphans.empty()) {
      return invalid("the cluster " + options_.cluster + " has no archive there");
    }
    return found;
  }

  [[nodiscard]] const archive::Object* base_of(const archive::Bucket::Inventory& found,
                                               const std::string& name) const {
    const auto backup = [this](const archive::Object& each) { return bucket_.backup_of(each); };
    const auto base = std::ranges::lower_bound(found.bases, name, {}, backup);
    return base != found.bases.end() && backup(*base) == name ? &*base : nullptr;
  }

  [[nodiscard]] bool is_wanted(const std::string& name) const {
    return reader_.progress.check().ok() &&
           backup::stamp_in(name, bucket_.name()) >= options_.filter.since;
  }

  Status download(const std::string& name, const Workspace& workspace) {
    FileSystem& files = posix_file_system();
    const auto file = files.open(workspace.database(), FileSystem::Open::kCreatePrivate);
    if (!file.ok()) return file.error();
    std::uint64_t size = 0;
    const auto take = [&](BytesView piece) {
      RETURN_IF_ERROR((*file)->write(std::exchange(size, size + piece.size()), piece));
      return reader_.progress.update("downloading the backup, " + format_bytes(size), 0, 0);
    };
    RETURN_IF_ERROR(
        backup::fetch(bucket_.storage(), name, reader_.identities, take, Nanos::zero()).status());
    return sqlite::check_file(files, workspace.database(), sqlite::CheckDepth::kHeader);
  }

  // Also checks the whole file, as a load would.
  Status download_checked(const std::string& name, const Workspace& workspace) {
    RETURN_IF_ERROR(download(name, workspace));
    RETURN_IF_ERROR(reader_.progress.update("checking the database", 0, 0));
    FileSystem& files = posix_file_system();
    const auto file = files.open(workspace.database(), FileSystem::Open::kExisting);
    if (!file.ok()) return file.error();
    // The check ends early only if the file does.
    const history::Progress::Interruptible interruptible(reader_.progress,
                                                         [&] { (void)(*file)->truncate(0); });
    return sqlite::check_file(files, workspace.database(), sqlite::CheckDepth::kIndexes, nullptr,
                              workspace.replay().connection.extensions);
  }

  Result<std::string> verify_alone(const std::string& name, const Workspace& workspace) {
    RETURN_IF_ERROR(download_checked(name, workspace).with_context(name));
    return name + ": a valid database, without archived writes";
  }

  // Backups without a base, and bases without a backup.
  void verify_unpaired(const archive::Bucket::Inventory& found, const Workspace& workspace) {
    for (const std::string& name : found.backups) {
      if (!is_wanted(name) || base_of(found, name) != nullptr) continue;
      if (const Status status = check_has_no_writes(bucket_, found, name); !status.ok()) {
        report(status);
      } else if (options_.cluster.empty()) {
        report(verify_alone(name, workspace));
      }
    }
    for (const archive::Object& orphan : found.orphans) {
      if (!is_wanted(bucket_.backup_of(orphan))) continue;
      // A failed upload leaves one, too. The replay from another backup shows whether it is needed.
      const Status missing = missing_backup(bucket_, orphan);
      if (found.bases.empty() || (orphan.stamp > found.bases.back().stamp &&
                                  orphan.cluster != found.bases.back().cluster)) {
        report(missing);
      } else {
        screen_.say("warning: " + missing.text());
      }
    }
  }

  void verify_cluster(const archive::Bucket::Inventory& found, const std::string& cluster,
                      const Workspace& workspace) {
    std::vector<archive::Object> bases = found.bases;
    std::erase_if(bases, [&](const archive::Object& each) {
      return each.cluster != cluster || !is_wanted(bucket_.backup_of(each));
    });
    verify_replays(
        reader_, found, bases, {posix_file_system(), workspace.database(), workspace.replay()},
        [&](const std::string& name) { return download_checked(name, workspace); },
        [this](const Result<std::string>& outcome) { report(outcome); });
  }

  void report(const Result<std::string>& outcome) {
    if (!reader_.progress.check().ok()) return;
    checks_++;
    if (outcome.ok()) return screen_.print(*outcome);
    failures_++;
    screen_.say(outcome.error().text());
  }

  const Options& options_;
  const archive::Reader& reader_;
  const archive::Bucket bucket_;
  Screen& screen_;
  std::uint64_t checks_ = 0;
  std::uint64_t failures_ = 0;
};

Result<std::vector<age::Identity>> read_keys(const std::string& path) {
  if (path.empty())
    return invalid("it is encrypted with age: set -identity to the file with its private key");
  const Result<Bytes> text = read_text_file(posix_file_system(), path);
  Result<std::vector<age::Identity>> keys = text.ok() ? age::parse_identities(*text) : text.error();
  if (!keys.ok()) return keys.error().with_context("cannot use " + path + " as -identity");
  return keys;
}

}  // namespace

Status run_on_storage(const Options& options, history::Progress& progress, Screen& screen) {
  FileSystem& files = posix_file_system();
  const auto config = backup::read_offline_config(options.source, files, process_environment());
  if (!config.ok()) return config.error();
  // The storage would create a directory that is missing.
  if (const auto* directory = std::get_if<backup::DirectoryConfig>(&config->place)) {
    RETURN_IF_ERROR(files.stamp(directory->dir).status());
  }
  const Result<std::vector<age::Identity>> keys = read_keys(options.identity);
  if (!keys.ok() && !options.identity.empty()) return keys.error();

  backup::StoragePool storages(config->place, archive::kParallelDownloads,
                               {files, system_clock(), process_environment()});
  const history::Progress::Interruptible interruptible(progress, [&] { storages.cancel(); });
  RETURN_IF_ERROR(progress.update("listing the storage", 0, 0));
  const archive::Reader reader{storages.all(), name_of(config->place), [&] { return keys; },
                               progress};
  StorageCommands commands(options, reader, screen);
  if (options.command == Options::Command::kList) {
    return options.lists_backups ? commands.list_backups() : commands.list_writes();
  }
  const Result<std::unique_ptr<Workspace>> workspace =
      Workspace::create(options, options.inexact || config->inexact);
  if (!workspace.ok()) return workspace.error();
  if (options.command == Options::Command::kVerify) return commands.verify(*config, **workspace);
  return commands.restore(*config, **workspace);
}

}  // namespace rqlite::history_tool
