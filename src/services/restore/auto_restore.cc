#include "services/restore/auto_restore.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "services/archive/replay.h"
#include "services/backup/restore.h"
#include "services/backup/succession.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/store.h"
#include "storage/sqlite/files/file_check.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::restore {
namespace {

using namespace std::chrono_literals;

constexpr auto kRestoreLookEvery = 20ms;
constexpr auto kRestoreProgressEvery = 5s;

// The pause after a failure; it doubles from the minimum to the maximum.
constexpr Nanos kRestorePauseMin = 1s;
constexpr Nanos kRestorePauseMax = 1min;

// A leader that may begin without the backup first gives members that have it the time to lead.
constexpr auto kOthersMayHaveIt = 3s;

constexpr auto kOutcomeComesWithin = 1s;

constexpr const char* kDownloadFailed = "failed to download auto-restore file";

// The idempotency keys beside the downloaded backup at `path`.
Result<Bytes> read_restored_keys(FileSystem& files, const std::string& path) {
  const Result<bool> exists = files.exists(keys_path(path));
  if (!exists.ok()) return exists.error();
  return *exists ? files.read_file(keys_path(path)) : Bytes();
}

}  // namespace

AutoRestore::AutoRestore(const Context& context)
    : context_(context),
      clock_(context.clock),
      paths_(context.directory),
      pause_(std::make_shared<Pause>(clock_)),
      pause_after_failure_(kRestorePauseMin) {}

Status AutoRestore::read_config() {
  Result<backup::RestoreConfig> config =
      backup::read_restore_config(context_.restore_file, context_.files, context_.environment);
  if (!config.ok()) return config.error().with_context(kDownloadFailed);
  config_ = std::move(*config);
  return {};
}

Status AutoRestore::prepare() {
  // Of a start that did not get as far as founding a cluster.
  RETURN_IF_ERROR(context_.files.remove_all(paths_.restore()));
  return is_wanted() ? read_config() : Status();
}

bool AutoRestore::has_archive_of_other_sqlite() const {
  if (!config_) return false;
  FileSystem& files = context_.files;
  backup::StoragePool storages(config_->place, 1, context_.storage());
  const std::stop_callback on_stop(context_.stop, [&storages] { storages.cancel(); });
  history::Progress progress;
  const archive::Reader reader{
      storages.all(), name_of(config_->place),
      [&] { return backup::read_identities(files, context_.identity_file); }, progress};
  const Result<archive::Plan> plan =
      plan_restore(reader.bucket(), *config_, archive::Goal::of(*config_), "");
  if (!plan.ok() || !plan->base) return false;
  const Result<archive::BaseContent> base = read_base_content(reader, *plan);
  return base.ok() && base->start.engine.sqlite != sqlite::library_source();
}

void AutoRestore::begin_download(const std::string& cluster) {
  log("rqlited", "auto-restore requested, initiating download");
  BackupDownload::TakeOver take_over;
  if (handover_ != nullptr && handover_->is_for(config_->place)) {
    take_over = [this, cluster](backup::StoragePool& storages) {
      return handover_->take(cluster, storages, config_->timeout);
    };
  }
  download_ = std::make_unique<BackupDownload>(context_, *config_, file(), counters_.downloads,
                                               std::move(take_over));
  next_progress_ = clock_.now() + kRestoreProgressEvery;
}

std::string AutoRestore::log_progress() {
  if (clock_.now() < next_progress_) return "";
  next_progress_ = clock_.now() + kRestoreProgressEvery;
  std::string text = download_->progress();
  if (!text.empty()) log("downloader", "{}", text);
  return text;
}

Status AutoRestore::download(const std::string& cluster) {
  if (!config_) return {};
  // For a replay. The store sets its own folder when it opens.
  RETURN_IF_ERROR(context_.files.make_directories(paths_.restore()));
  sqlite::keep_temporary_files_in(paths_.restore());
  begin_download(cluster);
  std::optional<Status> outcome = download_->outcome();
  while (!outcome && !stop_is_wanted() && pause_->sleep(kRestoreLookEvery)) {
    log_progress();
    outcome = download_->outcome();
  }
  const bool is_first_start = download_->is_first_start();
  is_verified_ = download_->is_verified();
  download_.reset();
  if (!outcome) return {Code::kUnavailable, "the download of the backup was interrupted"};
  has_backup_ = outcome->ok();
  if (has_backup_ || outcome->code() == Code::kInvalid) return *outcome;
  // Scripts know rqlite's message, which says it twice.
  const Status why = is_first_start
                         ? *outcome
                         : outcome->with_context(kDownloadFailed).with_context(kDownloadFailed);
  if (!is_first_start && !config_->continue_on_failure) return why;
  log("rqlited", "{}, continuing with node startup anyway", why.text());
  return context_.files.remove_all(paths_.restore());
}

void AutoRestore::run(const OpenNode& node) {
  replica::Store& store = node.store;
  // A node that was just admitted may not know the state of its cluster yet.
  while (store.member().waits() && !stop_is_wanted() && pause_->sleep(kRestoreLookEvery)) continue;
  if (!store.view().awaits_backup()) {
    if (is_wanted() && !store.member().waits()) {
      log("rqlited", "auto-restore requested, but data already exists in {}, skipping",
          paths_.directory);
      if (config_) counters_.skipped++;  // another founder was faster
    }
    return remove_files();
  }
  const Result<bool> exists = context_.files.exists(file());
  has_backup_ = exists.ok() && *exists;
  if (is_wanted() && !config_) {
    if (const Status status = read_config(); !status.ok()) explain(store, status.text());
  }
  while (store.view().awaits_backup() &&
         store.member().membership().contains(store.member().raft_id()) && !stop_is_wanted()) {
    look_after_download(store);
    look_after_load(store);
    node.announce_backup(has_backup_ || load_);
    if (!pause_->sleep(kRestoreLookEvery)) break;
  }
  download_.reset();
  if (store.view().awaits_backup()) return;  // the next start continues
  if (load_) {
    // The cluster has its data shortly before the leader is told of it.
    const std::optional<Status> status = load_->wait_until(clock_.now() + kOutcomeComesWithin);
    if (status) loaded(store, *status);
  }
  // If the download may fail, another member may have decided to begin without the backup.
  if (has_backup_ && config_ && !config_->continue_on_failure) remember_origin();
  if (is_wanted() && !has_loaded_) counters_.skipped++;
  remove_files();
}

void AutoRestore::remove_files() {
  if (const Status removed = context_.files.remove_all(paths_.restore()); !removed.ok()) {
    log("store", "cannot remove the downloaded backup: {}", removed.text());
  }
}

void AutoRestore::remember_origin() {
  FileSystem& files = context_.files;
  for (const backup::Version& origin : backup::read_versions(files, origins_path(file()))) {
    const Status added = backup::add_origin(files, paths_.backup_origins(), origin);
    if (!added.ok())
      log("store", "cannot record the origin of the restored data: {}", added.text());
  }
}

void AutoRestore::explain(replica::Store& store, const std::string& why) {
  log("store", "{}: {}", replica::kAwaitsBackup, why);
  store.view().explain_wait(why);
}

void AutoRestore::look_after_download(replica::Store& store) {
  if (has_backup_ || load_ || gave_up_ || !config_) return;
  if (!context_.is_voter) return;  // it will never lead
  if (!download_) {
    if (clock_.now() < next_download_) return;
    store.view().explain_wait("this node is downloading it from " + text_of(config_->place));
    return begin_download(store.member().cluster_id());
  }
  const std::optional<Status> outcome = download_->outcome();
  if (!outcome) {
    if (const std::string text = log_progress(); !text.empty())
      store.view().explain_wait("this node is " + text);
    return;
  }
  const bool needs_operator = download_->has_found_data() && outcome->code() == Code::kInvalid;
  const bool may_begin_empty =
      download_->is_first_start() || (config_->continue_on_failure && !needs_operator);
  is_verified_ = download_->is_verified();
  download_.reset();
  if (outcome->ok()) {
    has_backup_ = true;
    return store.view().explain_wait("this node has it, and the leader loads it");
  }
  if (may_begin_empty) {
    gave_up_ = true;
    return explain(store, outcome->text() + ", continuing without it unless another node has it");
  }
  explain(store, outcome->text() + ", trying again in " + format_duration(pause_after_failure_));
  next_download_ = clock_.now() + pause_after_failure_;
  pause_after_failure_ = std::min(2 * pause_after_failure_, kRestorePauseMax);
}

void AutoRestore::look_after_load(replica::Store& store) {
  if (load_) {
    const std::optional<Status> status = load_->wait_until(clock_.now() + kRestoreLookEvery);
    if (!status) return;
    load_.reset();
    return loaded(store, *status);
  }
  if (!store.member().is_leader()) {
    leads_since_.reset();
    if (is_wanted() && store.member().has_leader() && !std::exchange(told_of_leader_, true)) {
      log("store", "different node became leader, not performing auto-restore for now");
    }
    return;
  }
  if (!leads_since_) {
    leads_since_ = clock_.now();
    if (!has_backup_ && !config_) {
      explain(store,
              "this leader was started without -auto-restore, and hands over to a member that has "
              "the backup. If there is none, load the backup with /db/load");
    }
  }
  if (clock_.now() < next_load_) return;
  if (has_backup_) {
    const Status status = store.directory().may_replace_database();
    return status.ok() ? begin_load(store) : store.view().explain_wait(status.text());
  }
  if (gave_up_ && clock_.now() >= *leads_since_ + kOthersMayHaveIt) {
    load_.emplace(pause_);
    store.directory().begin_empty(replica::on_done(load_->taker()));
  }
}

void AutoRestore::begin_load(replica::Store& store) {
  remember_origin();
  FileSystem& files = context_.files;
  Result<Bytes> keys = read_restored_keys(files, file());
  if (!keys.ok()) return loaded(store, keys.error());
  const std::string path = store.directory().scratch_path();
  // The load takes away its file, even if it fails. Where a file cannot have two names, this node
  // must then download the backup again.
  Status status = files.link(file(), path);
  if (!status.ok()) {
    has_backup_ = false;
    status = files.rename(file(), path);
  }
  if (!status.ok()) return loaded(store, status);
  store.view().explain_wait("this node is loading it");
  load_.emplace(pause_);
  // The check of a large file takes a while, most of it for the indexes. A verified backup is
  // exactly what a member had, and scrubs check those there.
  const auto depth = is_verified_ ? sqlite::CheckDepth::kPages : sqlite::CheckDepth::kIndexes;
  const Result<Bytes> origin = files.read_file(origins_path(file()));
  store.database().on_reader(
      [&store, path, depth, origin, keys = std::move(*keys),
       tell = load_->taker()](const Result<execution::ReaderPool::Reader>& reader) {
        if (!reader.ok()) return tell(reader.error());
        store.directory().restore(path, depth, origin.ok() ? *origin : "", keys,
                                  replica::on_done(tell));
      });
}

void AutoRestore::loaded(replica::Store& store, const Status& status) {
  if (status.ok()) {
    has_loaded_ = true;
    if (gave_up_) {
      log("store", "the cluster begins with an empty database");
    } else {
      counters_.done++;
      log("store", "node auto-restored successfully from {}", file());
    }
    return;
  }
  if (!store.view().awaits_backup()) return;  // a client has loaded another database
  counters_.failed++;
  explain(store, "failed to auto-restore from " + file() + ": " + status.text());
  if (status.code() == Code::kInvalid) {
    has_backup_ = false;  // the storage may have a better one later
    remove_files();
  }
  next_load_ = next_download_ = clock_.now() + pause_after_failure_;
  pause_after_failure_ = std::min(2 * pause_after_failure_, kRestorePauseMax);
}

}  // namespace rqlite::restore
