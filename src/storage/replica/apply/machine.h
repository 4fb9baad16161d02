#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/dedup/client_sessions.h"
#include "storage/execution/group_apply.h"
#include "storage/execution/writer.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/apply/deduplicator.h"
#include "storage/replica/apply/late_commit.h"
#include "storage/replica/apply/phase.h"
#include "storage/replica/apply/space_policy.h"
#include "storage/replica/apply/writer_time.h"
#include "storage/replica/change_sink.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_proposal.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/replica/recovery/skipped_requests.h"
#include "storage/replica/write.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

// The replicated state machine: applies committed entries in order.
//
// It works in apply rounds. A round admits some entries, runs them with as few commits as possible,
// publishes the new state, and then answers their writers. Deduplicator says which requests run,
// and execution::GroupApply runs them. SpacePolicy and the Snapshotter work between two rounds.
//
// A round of queued batches may be *late*: it keeps its transaction open for further batches, as
// LateRound says. None of its entries counts as applied until it ends.
//
// An open entry (command::Header::is_open) begins its round only when the next entry is here, which
// says whether it takes effect. Until then its request may run ahead, and is undone if it does not.
//
// Each method names the phases in which it may be called, and checks that.
//
// Threads: one at a time, see Applier. Failure: kDiskFull and kUnavailable from apply() are
// temporary, and resume() continues where it stopped. Other errors are final. kSuperseded:
// everything is durable, and another release must take over.
class Machine {
 public:
  // Called when an entry or a snapshot changed the members, the cluster's level or its time zone,
  // or ended the wait for its backup, before the entry's writer is told.
  using OnMembers = std::function<void(const snapshot::AppliedState&)>;
  // Called right after the scrub step at `index` is applied.
  using OnScrubStep = std::function<void(raft::Index index, const command::ScrubStep&)>;

  struct Options {
    execution::GroupApply::Options groups = {};
    LateCommit late_commit = {};
    // Cluster levels up to this one are accepted. One above kLevelMax needs a later release, to be
    // started afterwards.
    std::uint32_t level_max = command::kLevelMax;
    std::uint32_t level_min = command::kLevelMin;  // a snapshot below it needs an earlier release
    // Called with the cluster's level, before the machine fails with kSuperseded.
    std::function<void(std::uint32_t level)> on_other_level = {};
    OnMembers on_members = {};
    // Called after each round, before clients hear of it: what they do next must find its effect
    // everywhere.
    std::function<void()> on_batch = {};
    OnScrubStep on_scrub_step = {};
    ChangeSink* changes = nullptr;            // null: this node has no change data capture
    std::size_t changes_bytes_max = 1 << 20;  // in a part of an entry's rows
    SkippedRequests skipped = {};             // only in a recovery, which makes a new cluster
    std::function<Resources()> measure = {};  // this node's resources; null: no limits
    std::uint64_t small_wal_bytes = 1 << 20;  // up to this size, make_space() ignores a WAL
    // The processor time of the calling thread so far; null: the writer's clock stands for it.
    Nanos (*thread_time)() = nullptr;
  };

  // All must outlive *this. `self` is this node; `state` is `snapshotter`'s last record.
  Machine(execution::Writer& writer, snapshot::Snapshotter& snapshotter,
          snapshot::SetAside& set_aside, AppliedIndex& applied, dedup::ClientSessions& outcomes,
          const snapshot::SnapshotRecord& state, raft::RaftId self, Options options);

  // See Deduplicator::listen(). From any thread.
  void listen(BatchListener* listener) { deduplicator_.listen(listener); }

  [[nodiscard]] Phase phase() const { return phase_; }

  // Applies `entries`, which must follow the last ones, and notifies their writers. Only with
  // `may_wait` can it end in kLateRound. Not in kHeldUp.
  Status apply(std::vector<raft::Committed> entries, bool may_wait = false);
  // In kLateRound, commits. In kHeldUp, tries again: the proposals have stayed with the machine.
  Status resume();
  // In kLateRound: when to call resume(). It becomes earlier when a reader or a follower begins to
  // wait for an applied index.
  [[nodiscard]] TimePoint commit_due();

  // Its index in kOpenEntry and kRanAhead.
  [[nodiscard]] std::optional<raft::Index> open_entry() const {
    return open_ && todo_.size() == 1 ? std::optional(open_->index) : std::nullopt;
  }
  // In kOpenEntry: runs its request until it ends or `must_stop` returns true, unless that was done
  // before. Tells the entry's proposal how it went. Any error is final.
  Status run_ahead(const std::function<bool()>& must_stop);
  // In kRanAhead. Any error is final.
  Status undo_run_ahead();
  // For a recovery, after the last entry: drops an open entry there. Between rounds.
  Status end_log();

  // Drops unfinished entries, and replaces the state with another member's snapshot. Not in
  // kLateRound. Any error is final.
  Status install(const snapshot::ReceivedSnapshot& received);
  // Whether a forwarded write's outcome is known, so that a repetition needs no preflight.
  [[nodiscard]] bool has_applied(const command::Origin& origin) const {
    return deduplicator_.has_applied(origin);
  }
  // Whether the outcome of a request is known by its idempotency key.
  [[nodiscard]] bool has_applied(BytesView request) const {
    return deduplicator_.has_applied(request);
  }
  // Tells the writers of unfinished entries. The entries stay for resume() or a restart.
  void tell_not_applied_yet(const std::string& why);

  // These four only if is_between_rounds().
  [[nodiscard]] execution::Writer& writer();
  // A view of all that is applied.
  Result<std::unique_ptr<snapshot::View>> take_view();
  // See SpacePolicy::make_space(). A job, such as a dry run, may need all the space.
  Status make_space(bool for_job);
  // Does the snapshot work that is due.
  Status poll_snapshots();

  // For work between two rounds, which its caller reports, and for questions from any thread.
  [[nodiscard]] WriterTime& writer_time() { return writer_time_; }

  [[nodiscard]] TimePoint snapshots_due() const { return snapshotter_.due(); }
  [[nodiscard]] TimePoint writes_resume_at() const { return snapshotter_.writes_resume_at(); }

  [[nodiscard]] const snapshot::AppliedState& now() const { return now_; }
  // When the leader appended the last applied command, by the leader's clock; WallTime() if none
  // was applied since the start.
  [[nodiscard]] WallTime appended_at() const { return appended_at_; }
  // The same for the last command before the current term. From any thread.
  [[nodiscard]] WallTime written_before_term() const { return written_before_term_; }
  // The snapshot at the start has no later write than that at `index`. From any thread.
  void started_after_write(raft::Index snapshot, raft::Index index) {
    for (std::atomic<std::uint64_t>* const last : {&last_write_, &last_change_}) {
      std::uint64_t expected = snapshot.value();
      last->compare_exchange_strong(expected, index.value());  // unless there was a write since
    }
  }
  // The last entry with a command, and the last that could change the database; at first the
  // snapshot's index. From any thread.
  [[nodiscard]] raft::Index last_command() const { return raft::Index(last_command_); }
  [[nodiscard]] raft::Index last_write() const { return raft::Index(last_write_); }
  // The last write of the last round in which SQLite committed a page. A load and a new level
  // count, too. From any thread.
  [[nodiscard]] raft::Index last_change() const { return raft::Index(last_change_); }
  // Only for its methods that any thread may call.
  [[nodiscard]] const SpacePolicy& space() const { return space_; }
  // The sizes at the end of the last round. From any thread.
  [[nodiscard]] SpacePolicy::Extent extent() { return space_.extent(); }

 private:
  // What admit() has decided about an entry.
  struct Admission {
    bool is_command = false;  // false: the Raft core's own entry
    bool may_write = false;
    const char* refusal = nullptr;  // if set, why the entry has no effect at all
    Deduplicator::Ticket ticket;
  };

  // The apply round in progress. After a temporary error it stays for resume().
  struct Round {
    // Empty between two rounds. They must not move: decoded commands are views into them.
    std::deque<raft::Committed> entries;
    std::vector<Admission> admissions;  // one for each entry
    std::size_t statements = 0;
    std::uint64_t wal_bytes_before = 0;
    std::uint64_t wal_bytes_counted = 0;  // of those, by has_filled_wal()
    Nanos took{0};                        // without the time that it has waited
    // The processor time of its statements, without the commit after the last one.
    Nanos statements_took{0};
    // The thread's time from which that has not been counted yet, while the round runs.
    std::optional<Nanos> uncounted_since;
    // Whether its last entry has begun to run, and has not ended.
    bool is_running = false;
    WallTime appended_at{};  // of the last command, which may be that of an earlier round
    bool is_closed = false;  // its last entry must end it
    WriterTime::Work work = WriterTime::Work::kNone;  // of its last entry
    command::Task task;                               // of its last entry
    std::string refusal;                              // why the task was not done
    bool got_backup = false;                          // the task ended the wait for the backup
    // Whether any attempt of this round has committed a page.
    bool has_committed = false;
  };

  // An open entry at the front of todo_, or in the round.
  struct OpenEntry {
    raft::Index index;
    bool has_begun = false;
    // Of its run ahead.
    Nanos took{0};
    std::uint64_t wal_bytes_before = 0;
    std::uint64_t commits_before = 0;
  };

  // Enters the phase in which a method has left the entries, and returns that method's `status`.
  Status settle(Status status);
  // Runs rounds until no entry is left, or the last one must wait.
  Status run_rounds(bool may_wait);
  // Whether the command must be the first of its round.
  [[nodiscard]] bool begins_round(const command::Command& command) const;
  // Begins a round with the first entry of todo_. It takes each further entry only when the one
  // before has run, because that may defer requests, or write too many pages. A database
  // replacement, a piece of one, a level raise, a new time zone and an open entry are rounds of
  // their own. Other rounds end before an entry that must begin one, and after a scrub step or a
  // membership change, which affects the admission of later entries.
  Status begin_round();
  // Moves the next entry from todo_ to the round, and admits it. nullopt: the round ends here. Only
  // the first entry of a round can have an error. If it is open and the last one, no round begins.
  Result<std::optional<execution::GroupApply::Work>> take_entry();
  // Call when the last entry of the round has run, before its commit.
  void end_entry();
  [[nodiscard]] Nanos thread_time() const;
  // Brings Round::statements_took up to date, until the round runs again.
  void count_statements();
  [[nodiscard]] bool is_round_full();
  // Whether the next entry might not fit beside what the round has written.
  [[nodiscard]] bool has_filled_wal();
  // See SpacePolicy::wal_bytes_max().
  [[nodiscard]] std::uint64_t wal_bytes_max_before(const raft::Committed& entry) const;
  [[nodiscard]] bool wants_effects() const {
    return observer_ != nullptr && observer_->wants_effects();
  }
  // nullopt: the entry is the Raft core's own, or a membership change.
  [[nodiscard]] Result<std::optional<command::Command>> decode(const raft::Committed& entry) const;
  // Why the entry must have no effect; null if it may. todo_ begins with the next one.
  [[nodiscard]] const char* refusal_of(const command::Command& command) const;
  // Takes out the requests that must not run.
  Admission admit(command::Command& command, raft::Index index);
  // Runs the round that has begun, and finishes it unless it waits.
  Status run_round(bool may_wait);
  // The error of a round that `status` has stopped.
  [[nodiscard]] Status stopped(const Status& status) const;

  // machine_tasks.cc has the methods from here to replace_database_by().
  struct TaskTraits {
    bool begins_round = false;
    bool may_write = false;  // to the database
  };
  [[nodiscard]] static TaskTraits traits_of(const command::Task& task);
  // Does what the round's task does to files, if it has such a task.
  Status change_files();
  // Does the rest of the task, once the round's requests are applied.
  void finish_task();
  // Brings the database up to the rules of `level`, to which the round's first entry raises it.
  Status prepare_for_level(std::uint32_t level);
  Status take_piece(const command::Piece& piece);
  Status replace_database(const command::Replacement& replacement);
  // Puts the file in place, which every member has.
  Status replace_database_by(const command::Replacement& replacement);

  // Takes a snapshot of exactly the applied state, as this release must not apply more. Never ok.
  Status make_way();
  [[nodiscard]] Status superseded_at(std::uint32_t level) const;
  // Passes the changed rows of the finished round on, if somebody wants them.
  Status pass_changes();
  // Brings now_ to the end of the round, publishes it, and answers the writers.
  void finish_round(std::uint64_t wal_bytes);
  void answer_writers(std::deque<raft::Committed>& entries,
                      std::vector<execution::GroupApply::Work>& work);
  // Calls `tell` for the proposal of each unfinished entry.
  void for_each_waiting(const std::function<void(raft::Proposal&)>& tell);
  void apply_change(const raft::Committed& entry);

  execution::Writer& writer_;
  snapshot::Snapshotter& snapshotter_;
  snapshot::Observer* const observer_ = snapshotter_.observer();  // may be null
  AppliedIndex& applied_;
  snapshot::SetAside& set_aside_;
  dedup::ClientSessions& outcomes_;
  const Options options_;

  execution::GroupApply groups_;
  Deduplicator deduplicator_;
  SpacePolicy space_;
  WriterTime writer_time_;
  snapshot::IncomingDatabase incoming_;

  // What is applied.
  snapshot::AppliedState now_;
  std::atomic<std::uint64_t> last_command_;
  std::atomic<std::uint64_t> last_write_;
  std::atomic<std::uint64_t> last_change_;
  WallTime appended_at_{};
  std::atomic<WallTime> written_before_term_{};

  // What is committed, but not applied yet.
  Phase phase_ = Phase::kIdle;
  Round round_;
  LateRound late_{options_.late_commit};
  std::deque<raft::Committed> todo_;  // after the round
  std::optional<OpenEntry> open_;
  bool has_log_ended_ = false;
  command::Header last_writing_;  // of the last entry with requests. The next is probably like it
};

}  // namespace rqlite::replica
