#include "services/restore/automatic_backups.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "services/backup/succession.h"
#include "services/history/recorder.h"
#include "services/restore/store_copy.h"
#include "storage/replica/consensus.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/store.h"

namespace rqlite::restore {
namespace {

constexpr Nanos kPollBackupEvery = std::chrono::milliseconds(20);
// How long a stop waits for `keep`, once its writes are archived.
constexpr Nanos kPruningTimeout = std::chrono::seconds(2);

// The last entry that another node may have acknowledged as the leader. A follower learns of a
// commit later than the client does.
raft::Index last_acknowledged_by_others(replica::Store& store) {
  const raft::Core::Status status = store.consensus().status();
  const std::uint64_t own_start = store.view().term_start().value();
  const bool led_last = own_start > 0 && status.vote == store.member().raft_id() &&
                        (store.member().is_leader() || !store.member().has_leader());
  return led_last ? raft::Index(own_start - 1) : store.consensus().last_command();
}

// The private key is read only if it is needed, so that it can be deleted after a restore.
Status add_keys(const Context& context, backup::BackupConfig& config) {
  Result<backup::Encryption> encryption = backup::Encryption::parse(context.recipients);
  if (!encryption.ok()) return encryption.error();
  config.encryption = std::move(*encryption);
  if (!config.verify || context.identity_file.empty()) return {};
  Result<std::vector<age::Identity>> identities =
      backup::read_identities(context.files, context.identity_file);
  if (!identities.ok()) return identities.error();
  if (!config.encryption.recipients.empty() && !config.encryption.is_for_any(*identities)) {
    return invalid("wrong key: no private key in " + context.identity_file +
                   " belongs to a key of -auto-backup-recipient");
  }
  config.identities = std::move(*identities);
  return {};
}

// Whether the files are those of a container that gets its data from its own backups at each start.
// rqlite lacks continue_if_missing, so a node with its files never depends on a handover.
bool needs_handover(const Context& context, const backup::BackupConfig& config) {
  if (context.restore_file.empty() || !config.backup_at_stop) return false;
  // A start that needs this file reports its errors.
  const Result<backup::RestoreConfig> restore =
      backup::read_restore_config(context.restore_file, context.files, context.environment);
  return restore.ok() && text_of(restore->place) == text_of(config.place) &&
         restore->continue_if_missing;
}

}  // namespace

AutomaticBackups::AutomaticBackups(const Context& context)
    : context_(context), clock_(context.clock) {}

Status AutomaticBackups::prepare() {
  if (context_.backup_file.empty()) return {};
  Result<backup::BackupConfig> config =
      backup::read_backup_config(context_.backup_file, context_.files, context_.environment);
  const Status status = config.ok() ? add_keys(context_, *config) : config.error();
  if (!status.ok()) return status.with_context("failed to start auto-backups");
  if (config->history > Nanos::zero() && !context_.has_history) {
    return invalid(
        "failed to start auto-backups: the key history cannot be combined with -history 0");
  }
  has_handover_ = config->handover ? *config->handover : needs_handover(context_, *config);
  config_ = std::move(*config);
  return {};
}

std::unique_ptr<HandoverService> AutomaticBackups::make_handover(raft::RaftId member) const {
  if (!config_ || !has_handover_) return nullptr;
  return std::make_unique<HandoverService>(
      *config_,
      archive::NodeNames{
          "", peer::to_text(member), context_.database, {config_->replaces}, config_->timestamp},
      context_);
}

void AutomaticBackups::start(const OpenNode& node, std::function<backup::Owner()> owner) {
  if (!config_) return;
  replica::Store& store = node.store;
  store_ = &store;
  archive_pause_ = std::make_shared<Pause>(clock_);
  database_ = std::make_unique<StoreCopy>(node, clock_, archive_pause_);
  if (config_->history > Nanos::zero()) start_archive(node);
  const backup::BackupService::Dependencies dependencies{
      context_.storage(peer::to_text(store.member().raft_id())),
      backup::read_versions(context_.files, store.paths().backup_origins()),
      [&store] { return store.directory().scratch_path(); },
      store.paths().backup_forks(),
      archive_.get(),
      std::move(owner),
      backup::read_versions(context_.files, store.paths().recovered_from()),
      context_.database,
      store.paths().raft() + "/backup-stored"};
  StoreCopy::OnCopy on_copy;
  if (archive_) {
    on_copy = [this](const snapshot::SnapshotRecord& record, Bytes keys) {
      archive_->on_copy(record.index.value(), record.state.session, std::move(keys));
    };
  }
  pause_ = std::make_shared<Pause>(clock_);
  auto started = std::make_shared<backup::BackupService>(
      *config_, std::make_unique<StoreCopy>(node, clock_, pause_, on_copy), dependencies);
  MutexLock lock(mutex_);
  service_ = std::move(started);
}

void AutomaticBackups::start_archive(const OpenNode& node) {
  replica::Store& store = node.store;
  history::Recorder& recorder = node.recorder;
  archive_ = std::make_unique<archive::ArchiveService>(
      *config_, archive::ArchiveService::Dependencies{
                    *database_,
                    recorder,
                    [&recorder] { return recorder.report().apply_time; },
                    {store.database().connection_settings(), recorder.engine()},
                    context_.storage(peer::to_text(store.member().raft_id()))});
}

FinalUpload* AutomaticBackups::begin_stop() {
  if (!service() || !config_->backup_at_stop) {
    interrupt_backups();
    return nullptr;
  }
  last_acknowledged_ = last_acknowledged_by_others(*store_);
  return this;
}

bool AutomaticBackups::has_acknowledged_writes() {
  return store_->database().applied_index() >=
         std::min(last_acknowledged_, store_->consensus().last_command());
}

Status AutomaticBackups::complete(TimePoint deadline) {
  if (archive_) return archive_writes(deadline);
  return service()->back_up_last(database_->version().index, deadline);
}

Status AutomaticBackups::archive_writes(TimePoint deadline) {
  if (!config_ || (config_->history == Nanos::zero() && !has_handover_)) return {};
  // A load may itself be what ends the start.
  Pause pause(clock_);
  const TimePoint started_by = std::min(deadline, later(clock_.now(), std::chrono::seconds(5)));
  while (!service() && clock_.now() < started_by) (void)pause.sleep(std::chrono::milliseconds(20));
  const auto running = service();
  if (!running) return {Code::kUnavailable, "the node is still starting"};
  if (!archive_) return running->back_up_last(database_->version().index, deadline);
  if (database_->has_nothing_new() || running->report().last_index >= database_->version().index) {
    return {};
  }
  Status status = archive_->flush(deadline);
  // Twice, because the first wait may end with a backup that another caller has asked for earlier.
  for (int attempt = 0; attempt < 2; attempt++) {
    if (status.ok() || !archive_->wants_backup() || !database_->leads() || clock_.now() >= deadline)
      break;
    running->serve_archive();
    // The writes need not wait for the pruning that follows the backup.
    while (archive_->wants_backup() && clock_.now() < deadline &&
           !running->await_served(std::min(deadline, later(clock_.now(), kPollBackupEvery)))) {
    }
    status = archive_->flush(deadline);
  }
  return status;
}

void AutomaticBackups::finish_pruning() {
  if (const auto running = service()) running->await_served(later(clock_.now(), kPruningTimeout));
}

void AutomaticBackups::interrupt_backups() {
  if (pause_) pause_->stop();
  if (const auto running = service()) running->interrupt();
}

void AutomaticBackups::stop() {
  interrupt_backups();
  if (archive_ && !archive_pause_->is_stopped()) {
    archive_pause_->stop();
    archive_->stop();
  }
  if (const auto running = service()) running->stop();
}

std::shared_ptr<backup::BackupService> AutomaticBackups::service() const {
  MutexLock lock(mutex_);
  return service_;
}

std::optional<AutomaticBackups::Report> AutomaticBackups::report() const {
  const auto running = service();
  if (!running) return std::nullopt;
  return Report{running->config(), running->report(), running->verification(),
                archive_ ? std::optional(archive_->report()) : std::nullopt};
}

}  // namespace rqlite::restore
