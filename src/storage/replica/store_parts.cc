// How a store passes events between its parts, and reports on them.
#include "storage/replica/store_parts.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/log.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kTablesShown = 10;
// How long a snapshot for another member waits for readers.
constexpr Nanos kSnapshotTimeout = 10s;

}  // namespace

bool Store::Parts::has_parts() {
  MutexLock lock(mutex_);
  return consensus_ != nullptr;
}

Store::Report Store::Parts::report() {
  Report report;
  report.raft = consensus_->status();
  report.stalled = !consensus_->can_write();
  report.stuck = consensus_->is_stuck();
  // Read in this order, so that last_write <= last_command <= applied.
  report.last_write = machine_->last_write();
  report.last_command = machine_->last_command();
  report.applied = applied_.value();
  report.applied_at = applied_at_;
  report.applied_term = raft::Term(applied_term_);
  report.appended_at = appended_at_;
  report.resumed = resumed_;
  report.opening_took = opening_took_;
  report.last_apply_took = applier_->last_took();
  report.proposed = proposer_->proposed();
  report.proposed_bytes = proposer_->proposed_bytes();
  report.reads = database_->reads().report();
  report.writer_settings = writer_settings_;
  for (auto& [name, value] : report.writer_settings) {
    if (name == "foreign_keys") value = writer_foreign_keys_ ? "1" : "0";
  }
  // The driver publishes its status at the end of a round, whose entries may be applied earlier.
  report.raft.commit = std::max(report.raft.commit, report.applied);
  report.raft.last = std::max(report.raft.last, report.applied);
  const snapshot::SnapshotCounters& counters = snapshotter_->counters();
  report.snapshots_taken = counters.taken;
  report.snapshots_blocked = counters.blocked;
  report.longest_snapshot_hold = std::chrono::nanoseconds(counters.longest_hold_ns);
  report.snapshots = &counters;
  report.wrote = writer_->counts();
  report.most_written = writer_->table_writes().highest(kTablesShown);
  report.readers = readers_->counts();
  report.maintenance = maintenance_->report();
  report.cluster = view_.report();
  report.damage = damage_.report();
  report.shut_down =
      options_.shuts_down_on_removal && view_.is_leaving_as_leader() && report.cluster.removed;
  report.snapshot = directory_->last_snapshot();
  return report;
}

void Store::Parts::propose(Bytes command, std::unique_ptr<WriteCallback> callback) {
  consensus_->propose(std::make_unique<WriteProposal>(std::move(command), std::move(callback)));
}

void Store::Parts::propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                                  std::unique_ptr<WriteCallback> callback, WriteGate::Hold hold) {
  consensus_->propose_change(kind, id, std::move(context),
                             std::make_unique<WriteProposal>(Bytes(), std::move(callback)),
                             std::move(hold));
}

void Store::Parts::on_snapshot(const snapshot::SnapshotRecord& record, bool replaced) {
  CHECK(has_parts());
  directory_->on_snapshot(record, replaced);
}

void Store::Parts::on_members(const snapshot::AppliedState& applied) {
  const Membership membership(applied.state.members, applied.conf_state);
  view_.set_restored(applied.state.restored);
  view_.set_awaits_backup(applied.state.awaits_backup);
  const bool has_secret = !applied.state.secret.empty();
  const bool has_news = applied.state.level > view_.level() || has_secret != view_.has_secret();
  if (applied.state.level > view_.level()) {
    log("store", "the cluster has level {}", applied.state.level);
  }
  if (readers_) readers_->set_level(applied.state.level);
  follow_time_zone(applied.state.time_zone);
  view_.set_founding_level(applied.state.founding_level);
  view_.set_level(applied.state.level);
  view_.set_has_secret(has_secret);
  // A snapshot stores both: an earlier release must refuse the directory, and this node must expect
  // the secret from its next start on.
  if (has_news && snapshotter_) {
    snapshotter_->request([](const snapshot::Snapshotter::Outcome&) {});
  }
  view_.members_changed(applied.state.cluster_id, membership, applied.index, applied.state.former);
  if (options_.on_members)
    options_.on_members(applied.state.cluster_id, applied.state.secret, membership);
  tell_news();
}

void Store::Parts::follow_time_zone(const TimeZone& zone) {
  if (zone == view_.time_zone()) return;
  view_.set_time_zone(zone);
  const OwnTimeZone& own = options_.time_zone;
  if (readers_) readers_->set_time_zone(own.for_reads(zone));
  if (!zone.has_offsets()) {
    warn("store", "'localtime' fails until -time-zone is set: {}",
         unknown_time_zone(zone.name()).text());
  } else if (own.is_chosen && own.zone.name() != zone.name()) {
    warn("store",
         "the cluster has the time zone {}, but gets {} from -time-zone if this node leads",
         zone.name(), own.zone.name());
  } else if (!zone.is_utc() || !own.zone.is_utc()) {
    log("store", "the cluster has the time zone {}", zone.name());
  }
}

void Store::Parts::look_at_time_zone() {
  const snapshot::AppliedState& now = machine_->now();
  if (!options_.time_zone.is_chosen && now.state.time_zone.is_utc()) return;
  if (view_.leads_on() && command::has_time_zone(now.state.level) && has_parts() &&
      view_.is_ready(now.index))
    time_zone_keeper_.look(now.state.time_zone);
}

void Store::Parts::propose_time_zone(const TimeZone& zone, std::function<void()> ended) {
  const TimeZone old = view_.time_zone();
  view_.set_changes_time_zone(zone.name() != old.name() || !old.has_offsets());
  // After a failure, the keeper tries again.
  proposer_->put(command::TimeZoneChange{zone},
                 on_done([this, ended = std::move(ended)](const Status& /*status*/) {
                   view_.set_changes_time_zone(false);
                   ended();
                 }));
}

void Store::Parts::tell_news() {
  const ClusterView::News news = view_.news();
  if (news.of_leader && !news.leader) {
    log("store", "Leader is now unknown");
  } else if (news.of_leader && news.leader->is_self) {
    log("store", "this node (ID={}, addr={}) is now Leader", options_.node_id,
        options_.raft_address);
  } else if (news.of_leader) {
    log("store", "node {} at {} is now Leader", news.leader->member.node_id,
        news.leader->member.raft_address);
  }
  if (news.was_removed) {
    log("store",
        "this node (ID={}, addr={}) was removed from its cluster. It keeps its data, but serves "
        "only reads of level none. To make it a new member, start it again with -join.",
        options_.node_id, options_.raft_address);
  }
}

void Store::Parts::expire_waiting() {
  if (has_parts()) consensus_->expire_proposals();
}

void Store::Parts::on_look() {
  if (!has_parts()) return;
  wal_watch_.look(snapshotter_->counters().blocked + snapshotter_->counters().missed_restarts,
                  snapshotter_->wal_bytes_for_reads());
  integrity_->repair();
  if (view_.is_leader()) replacer_->give_up_orphan(machine_->now().state.incoming);
  look_at_foreign_keys();
  look_at_time_zone();
}

void Store::Parts::look_at_foreign_keys() {
  if (!options_.connection.foreign_keys || !has_parts()) return;
  inherited_pragma_->look(command::restart_ends_foreign_keys_off(view_.level()) &&
                          writer_->has_foreign_keys_off_since(log_end_at_start_));
}

void Store::Parts::on_snapshot_wanted() {
  if (takes_wanted_snapshot_.exchange(true)) return;  // asked for again until there is one
  // Asks for the file, too, so that a slow reader of the last snapshot has to make way.
  snapshotter_->freeze(kSnapshotTimeout, snapshot::MainFileReader::kMember,
                       [this](const Result<std::unique_ptr<snapshot::FrozenMain>>&) {
                         takes_wanted_snapshot_ = false;
                       });
}

void Store::Parts::on_applied(raft::Index index) {
  if (!log_was_applied_ && index.value() >= log_end_at_start_) {
    log_was_applied_ = true;
    set_aside_.let_go_of_leftovers();
  }
  applied_at_ = clock_.wall_now();
  if (const raft::Index change = machine_->last_change(); change > last_change_) {
    last_change_ = change;
    changed_at_ = applied_at_.load();
  }
  applied_term_ = machine_->now().term.value();
  appended_at_ = machine_->appended_at();
  CHECK(has_parts());
  consensus_->applied(index);
}

void Store::Parts::on_status(const raft::Core::Status& status) {
  view_.core_changed(status);
  if (options_.on_status) options_.on_status(status);
  tell_news();
}

void Store::Parts::on_handover(raft::RaftId to) {
  const Membership membership = view_.membership();
  const Membership::Entry* entry = membership.find(to);
  if (entry == nullptr) return;
  log("store", "disk is full: asking node {} at {} to lead", entry->member.node_id,
      entry->member.raft_address);
}

void Store::Parts::on_failure(const Status& why) {
  if (failed_.exchange(true)) return;
  if (why.code() == Code::kSuperseded && options_.on_other_level) return;
  if (options_.on_failure) options_.on_failure(why);
}

}  // namespace rqlite::replica
