#include "storage/replica/store.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/check.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "storage/command/command.h"
#include "storage/raft/message.h"
#include "storage/replica/identity.h"
#include "storage/replica/write.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Shorter than the timeout of a node that forwards the question.
constexpr Nanos kConfirmPatience = 3s;
constexpr std::size_t kTablesShown = 10;
// How long a snapshot for another member waits for readers.
constexpr Nanos kSnapshotPatience = 10s;

}  // namespace

Consensus& Store::consensus() {
  MutexLock lock(mutex_);
  return *consensus_;
}

void Store::dry_run(WriterJob job) {
  apply_thread_->run_between([job = std::move(job)](const Result<Machine*>& machine) {
    if (!machine.ok()) return job(machine.error());
    job((*machine)->writer().for_dry_runs());
  });
}

std::size_t Store::batch_bytes_wanted() const { return machine_->batch_bytes_wanted(); }

void Store::take_view(OnView then) {
  if (auto view = applier_->view_if_idle()) return then(std::move(view));
  apply_thread_->run_between([then = std::move(then)](const Result<Machine*>& machine) {
    if (!machine.ok()) return then(machine.error());
    then((*machine)->take_view());
  });
}

Status Store::may_replace_database() {
  RETURN_IF_ERROR(proposer_->may_write());
  // Wait until the entries of an earlier run are applied.
  if (!view_.is_ready(applied_.value())) return {Code::kUnavailable, "store not ready"};
  return {};
}

void Store::replace(const std::string& path, Replacer::Target target,
                    std::unique_ptr<WriteCallback> callback) {
  if (const Status status = may_replace_database(); !status.ok()) {
    set_aside_.discard(path);
    return callback->failed(status);
  }
  replacer_.replace(path, membership().entries().size() > 1, std::move(callback), target);
}

bool Store::refuses(const Bytes& batch, WriteCallback& callback) {
  // Other nodes do not take writes anyway, and their callers look for the leader.
  if (batch.empty() || !awaits_backup() || !view_.leads().ok()) return false;
  const Status why = has_data();
  if (why.ok()) return false;
  callback.failed(why);
  return true;
}

void Store::confirm(raft::Index index, std::unique_ptr<WriteCallback> callback) {
  if (Status status = view_.leads(); !status.ok()) return callback->failed(status);
  when_applied(index, kConfirmPatience,
               [callback = std::move(callback), index](const Status& status) {
                 if (status.ok()) return callback->applied(index, {});
                 callback->failed({Code::kUnavailable, "the leader has not applied it yet"});
               });
}

void Store::found(const std::string& cluster_id,
                  const std::map<raft::RaftId, snapshot::Member>& members, bool begins,
                  bool awaits_backup, std::uint32_t level) {
  CHECK(members.contains(raft_id_));
  snapshot::SnapshotRecord record = founding_record(cluster_id, members);
  // All nodes that can read an attempt with a backup support the second level.
  record.state.level = awaits_backup ? std::max(level, command::kSecondLevel) : level;
  record.state.awaits_backup = awaits_backup;
  // Nodes with earlier releases must bootstrap with the same record. With them, raise_level() adds
  // later that the cluster is new.
  if (level >= command::kFourthLevel) {
    record.state.has_history_by_default = true;
  } else if (const Status noted = files_.replace_file(paths_.bootstrapped(), cluster_id);
             !noted.ok()) {
    warn("store", "this cluster may keep history only with the flag -history: {}", noted.text());
  }
  // The message has no sender, and the node's current term: another node may have started an
  // election already, and have this node's vote.
  begin_with(
      {record, {}, std::nullopt},
      [this, record](raft::Term now) {
        return raft::snapshot_message(
            raft::RaftId(), raft_id_, std::max(now, record.term),
            {record.index, record.term, record.conf_state, encode_snapshot_record(record)});
      },
      [this, begins](bool begun) {
        if (begun && begins) consensus().campaign();
      });
}

void Store::install(snapshot::ReceivedSnapshot received, BytesView message,
                    std::function<void(bool)> done) {
  const snapshot::SnapshotRecord& record = received.record;
  Bytes with_content = raft::with_snapshot(
      message, {record.index, record.term, record.conf_state, encode_snapshot_record(record)});
  begin_with(
      std::move(received),
      [with_content = std::move(with_content)](raft::Term) { return with_content; },
      std::move(done));
}

void Store::begin_with(snapshot::ReceivedSnapshot received, Consensus::MakeMessage make,
                       std::function<void(bool)> done) {
  const std::array files{received.file, received.incoming};
  // Both callbacks run on the Raft thread without other work in between, so concurrent snapshots
  // cannot replace each other in expect().
  auto taken = std::make_shared<bool>(false);
  consensus().step_now(
      [this, taken, received = std::move(received), make = std::move(make)](raft::Term now) {
        CHECK(!applier_->expect(received));
        *taken = true;
        return make(now);
      },
      [this, taken, files, done = std::move(done)] {
        // If the core ignored the message, it has not called restore(), and the snapshot is still
        // here.
        const bool begun = *taken && !applier_->expect(std::nullopt);
        for (const auto& each : files) {
          if (each) set_aside_.settled(each->file);
        }
        done(begun);
      });
}

void Store::change_members(raft::ChangeKind kind, const MembershipChange& change, Done done) {
  Bytes context = kind == raft::ChangeKind::kRemove ? Bytes() : encode_membership_change(change);
  consensus_->propose_change(kind, change.raft_id, std::move(context),
                             std::make_unique<WriteProposal>(Bytes(), on_done(std::move(done))));
}

void Store::deliver(raft::RaftId from, Bytes message) {
  hear(from, message);
  consensus_->deliver(std::move(message));
}

void Store::hear(raft::RaftId from, BytesView message) {
  view_.heard_from(from);
  if (is_leader()) return;
  const std::optional<raft::MessageContent> content = raft::peek_message(message);
  // Only leaders send these.
  if (!content || !(content->is_append || content->is_heartbeat || content->snapshot)) return;
  const raft::Index commit = content->snapshot ? content->snapshot->index
                                               : std::max(content->commit, content->leader_commit);
  staleness_.heard(commit, applied_.value(), clock_.now());
}

void Store::snapshot(std::optional<std::uint64_t> trailing, snapshot::Snapshotter::Callback done) {
  // An apply thread that waits for disk space takes no snapshots, perhaps for a long time.
  if (Status stalled = apply_thread_->stalled(); !stalled.ok()) return done({stalled, false});
  {
    MutexLock lock(mutex_);
    trailing_ = trailing;
  }
  snapshotter_->request(
      [this, done = std::move(done)](const snapshot::Snapshotter::Outcome& outcome) {
        {
          MutexLock lock(mutex_);
          trailing_.reset();  // in case no snapshot was needed
        }
        done(outcome);
      });
}

void Store::freeze(std::chrono::nanoseconds patience, snapshot::MainFileReader reader,
                   snapshot::FreezeCallback done) {
  if (Status stalled = apply_thread_->stalled(); !stalled.ok()) return done(stalled);
  snapshotter_->freeze(patience, reader, std::move(done));
}

Store::Report Store::report() {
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
  report.reads = reads_->report();
  report.writer_settings = writer_settings_;
  for (auto& [name, value] : report.writer_settings) {
    if (name == "foreign_keys") value = writer_foreign_keys_ ? "1" : "0";
  }
  // The driver publishes its status at the end of a round, whose entries may be applied earlier.
  report.raft.commit = std::max(report.raft.commit, report.applied);
  report.raft.last = std::max(report.raft.last, report.applied);
  const snapshot::Snapshotter::Counters& counters = snapshotter_->counters();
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
  report.shut_down = options_.shuts_down_on_removal && leaves_as_leader_ && report.cluster.removed;
  MutexLock lock(mutex_);
  report.snapshot_at = last_snapshot_at_;
  report.snapshot_index = last_snapshot_.index;
  report.snapshot_term = last_snapshot_.term;
  return report;
}

WallTime Store::snapshot_written_at() const {
  return modified_at(paths_.snapshot()).value_or(clock_.wall_now());
}

void Store::on_snapshot(const snapshot::SnapshotRecord& record, bool replaced) {
  const WallTime at = snapshot_written_at();
  std::uint64_t trailing = options_.consensus.retention.entries;
  {
    MutexLock lock(mutex_);
    last_snapshot_ = record;
    last_snapshot_at_ = at;
    trailing = std::exchange(trailing_, std::nullopt).value_or(trailing);
  }
  // After a replacement, no member needs the entries that built the old database.
  consensus().snapshot_taken(record, replaced ? 0 : trailing);
}

void Store::on_members(const snapshot::Snapshotter::Applied& applied) {
  const Membership membership(applied.state.members, applied.conf_state);
  view_.set_awaits_backup(applied.state.awaits_backup);
  const bool has_secret = !applied.state.secret.empty();
  const bool has_news = applied.state.level > view_.level() || has_secret != view_.has_secret();
  if (applied.state.level > view_.level()) {
    log("store", "the cluster has level {}", applied.state.level);
  }
  if (readers_) readers_->set_level(applied.state.level);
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

void Store::raise_level(std::uint32_t level, const std::string& release,
                        std::unique_ptr<WriteCallback> callback) {
  // Members of the first level do not know that field.
  const bool needs_secret = level >= command::kSecondLevel && !has_secret();
  command::LevelRaise raise{level, release, needs_secret ? make_secret() : ""};
  if (level == command::kFourthLevel) {
    const Result<Bytes> bootstrapped = files_.read_file(paths_.bootstrapped());
    raise.is_new_cluster = bootstrapped.ok() && *bootstrapped == cluster_id();
  }
  proposer_->put(raise, std::move(callback));
}

std::string Store::node_id() {
  const Membership members = membership();
  const Membership::Entry* self = members.find(raft_id_);
  return self == nullptr ? options_.node_id : self->member.node_id;
}

dedup::QueueSessions::Verdict Store::verdict(std::uint64_t number) {
  dedup::QueueSessions::Verdict known = outcomes_.verdict(raft_id_, number);
  if (known.state != dedup::QueueSessions::Verdict::State::kUnknown) return known;
  // The number may be from before this node's data directory was emptied.
  return outcomes_.verdict(node_id(), number);
}

void Store::tell_news() {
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

Consensus* Store::consensus_if_open() {
  MutexLock lock(mutex_);
  return consensus_.get();
}

void Store::expire_waiting() {
  if (Consensus* consensus = consensus_if_open()) consensus->expire_proposals();
}

void Store::on_look() {
  Consensus* consensus = consensus_if_open();
  if (consensus == nullptr) return;
  wal_watch_.look(snapshotter_->counters().blocked + snapshotter_->counters().missed_restarts);
  if (is_damaged()) repair(*consensus);
  if (is_leader()) replacer_.give_up_orphan(machine_->now().state.incoming);
}

void Store::query(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  // The empty database would look like a new one.
  if (const Status status = has_data(); !status.ok()) return sink->finished(status, {});
  if (query.level != execution::Level::kNone && is_damaged()) {
    return sink->finished({Code::kUnavailable, "the database of this node is being replaced"}, {});
  }
  reads_->query(std::move(query), std::move(sink));
}

void Store::replace_damaged(std::vector<std::string> tables) {
  log("store",
      "tables that differ from those of the other members: {}. This node replaces its database",
      fmt::join(tables, ", "));
  if (options_.observer != nullptr) options_.observer->on_diverged();
  damage_.found(std::move(tables), snapshotter_->counters().exchanged);
}

void Store::repair(Consensus& consensus) {
  if (damage_.is_over(snapshotter_->counters().exchanged)) {
    log("store", "this node replaced its database with that of the other members");
  } else if (!is_leader()) {
    consensus.request_snapshot();
  }
}

Resources Store::resources() {
  Resources now{.write_timeout = options_.write_timeout,
                .steps_per_second = sqlite::steps_per_second(),
                .memory_bytes = options_.memory_bytes ? options_.memory_bytes() : 0};
  const Machine::Extent applied = machine_->extent();
  const auto size_of = [this](const std::string& path) -> std::uint64_t {
    const Result<FileStamp> stamp = files_.stamp(path);
    return stamp.ok() ? stamp->size : 0;
  };
  const std::uint64_t main_bytes = size_of(paths_.main());
  const std::uint64_t wal_bytes = size_of(paths_.wal());
  now.database_bytes = main_bytes + wal_bytes;
  now.growth = applied.growth;
  now.free_page_bytes = applied.free_page_bytes;
  now.later_wal_bytes = wal_bytes - std::min(wal_bytes, applied.wal_bytes);
  now.unsaved_bytes = applied.database_bytes - std::min(applied.database_bytes, main_bytes);
  if (const auto free = files_.free_bytes(paths_.directory); free.ok()) now.free_bytes = *free;
  if (file_bytes_max_ != UINT64_MAX) {
    now.free_bytes =
        std::min(now.free_bytes, file_bytes_max_ - std::min(file_bytes_max_, now.database_bytes));
  }
  return now;
}

void Store::on_snapshot_wanted() {
  if (takes_wanted_snapshot_.exchange(true)) return;  // asked for again until there is one
  // Asks for the file, too, so that a slow reader of the last snapshot has to make way.
  snapshotter_->freeze(kSnapshotPatience, snapshot::MainFileReader::kMember,
                       [this](const Result<std::unique_ptr<snapshot::FrozenMain>>&) {
                         takes_wanted_snapshot_ = false;
                       });
}

void Store::on_applied(raft::Index index) {
  if (!log_was_applied_ && index.value() >= log_end_at_start_) {
    log_was_applied_ = true;
    set_aside_.let_go_of_leftovers();
  }
  applied_at_ = clock_.wall_now();
  applied_term_ = machine_->now().term.value();
  appended_at_ = machine_->appended_at();
  consensus().applied(index);
}

void Store::on_status(const raft::Core::Status& status) {
  const bool leads = status.role == raft::Role::kLeader;
  if (leads && !status.transferring) leaves_as_leader_ = false;  // the removal did not happen
  view_.core_changed(status);
  if (options_.on_status) options_.on_status(status);
  tell_news();
}

void Store::on_handover(raft::RaftId to) {
  const Membership membership = view_.membership();
  const Membership::Entry* entry = membership.find(to);
  if (entry == nullptr) return;
  log("store", "disk is full: asking node {} at {} to lead", entry->member.node_id,
      entry->member.raft_address);
}

void Store::confirm(std::vector<std::unique_ptr<raft::Read>> reads) {
  consensus_->read(std::move(reads));
}

void Store::put_barrier(std::unique_ptr<WriteCallback> callback) {
  this->write({}, std::move(callback));
}

bool Store::lags_by_more_than(std::chrono::nanoseconds age) {
  return staleness_.exceeds(age, applied_.value(), clock_.now());
}

raft::Term Store::applied_term() { return machine_->now().term; }

void Store::on_failure(const Status& why) {
  if (failed_.exchange(true)) return;
  if (options_.on_failure) options_.on_failure(why);
}

}  // namespace rqlite::replica
