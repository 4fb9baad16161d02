#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/unique_function.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/snapshot/past.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// Applies committed entries to the machine, in steps that another class calls: the apply thread, or
// a simulation.
//
// Inline commit: a thread that has proposed a write may apply it with apply_inline(), in place of
// work(), because waking the apply thread would take longer.
//
// Batching: entries that arrive while a round is applied form the next one. A late round gets them
// one at a time, and is committed before a job, a requested snapshot or a stop.
// Bound: the driver limits the entries that are handed over but not yet applied. Full disk: work()
// retries until there is space, and the node stays up. Waiting writers fail with kUnknown, and
// stalled() returns the reason.
//
// Open entries: work() runs one ahead while it is the last entry, and stops that run when any entry
// but its Keep arrives. Jobs and snapshots wait until the run is kept or undone.
//
// Threads: work() is called by one thread, apply() and begin_install() by the Raft thread, and the
// others by any. "The Raft thread" is the one that runs the current round, which may be a
// connection's (raft/driver_thread.h). It never runs SQL.
class Applier {
 public:
  // Receives events on the thread that applies entries, unless noted otherwise. Must not block.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_applied(raft::Index index) = 0;
    // Called at least every `look_every`, unless a batch takes longer. On the apply thread.
    virtual void on_look() = 0;
    // See Applier::expire_waiting(). On any thread.
    virtual void expire_waiting() = 0;
    // On the Raft thread.
    virtual void on_status(const raft::Core::Status& status) = 0;
    // A follower needs a snapshot newer than the last one. On the Raft thread.
    virtual void on_snapshot_wanted() = 0;
    // Storage failed permanently: the node cannot continue.
    virtual void on_failure(const Status& why) = 0;
  };

  // All must outlive *this. Only the applier may use `machine` until work() has ended.
  Applier(Machine& machine, AppliedIndex& applied, const Clock& clock, Listener& listener,
          Nanos look_every);

  // Takes the next entries. Returns whether work() or apply_inline() must be called now.
  [[nodiscard]] bool apply(std::vector<raft::Committed> entries) EXCLUDES(mutex_);
  // If nothing waits but one entry that the calling thread has proposed, applies it to its end. Ask
  // has_work() afterwards.
  void apply_inline() EXCLUDES(machine_mutex_, mutex_);

  // Does what there is to do. Returns false once this was stopped or has failed: the last call.
  bool work() EXCLUDES(machine_mutex_, mutex_);
  // Whether work() must be called now.
  [[nodiscard]] bool has_work() EXCLUDES(mutex_);
  // When work() must be called next even if has_work() is false until then.
  [[nodiscard]] TimePoint due() EXCLUDES(mutex_);
  // There is something to do that only the machine or the listener knows.
  void expect_work() EXCLUDES(mutex_);

  // Fails the reads and proposals whose time is up. work() does it too, but not during a batch.
  void expire_waiting();

  // Sets the received snapshot that begin_install() may take, or clears it with nullopt. Returns
  // the previous one if begin_install() did not take it.
  std::optional<snapshot::ReceivedSnapshot> expect(
      std::optional<snapshot::ReceivedSnapshot> received) EXCLUDES(mutex_);
  // Makes work() install the expected snapshot, in place of all entries that are not applied yet.
  // A request that runs is interrupted. No entry may come until installed() has said how that
  // ended.
  Status begin_install(const raft::Snapshot& snapshot) EXCLUDES(mutex_);
  // How the installation has ended; nullopt if it has not yet.
  [[nodiscard]] std::optional<Status> installed() EXCLUDES(mutex_);

  // Runs `job` between two batches. If this is stalled or stops, calls `job` with an error instead,
  // immediately or later. The error names a full disk.
  using Job = UniqueFunction<void(const Result<Machine*>&)>;
  void run_between(Job job) EXCLUDES(mutex_);
  // A view of all that is applied, without the wake-up that a job costs. Null if the machine is in
  // use, has entries to apply, or fails: then use run_between().
  [[nodiscard]] std::unique_ptr<snapshot::View> view_if_idle() EXCLUDES(mutex_);

  // Why entries cannot be applied, for now or for good; ok if they can.
  [[nodiscard]] Status stalled() EXCLUDES(mutex_);
  [[nodiscard]] bool is_disk_full() const { return space_.is_disk_full(); }
  // How long the last batch took to apply.
  [[nodiscard]] Nanos last_took() const { return Nanos(last_took_ns_); }
  // No more entries will come, so an open entry at the end need not run.
  void expect_no_entries() EXCLUDES(mutex_);
  // Makes work() end once it has applied the remaining entries, or at once if it is stalled.
  void stop() EXCLUDES(mutex_);

 private:
  // Keeps apply_inline() from taking the machine. Returns false if it has it already.
  bool claim_machine() EXCLUDES(mutex_);
  // The rest of work().
  bool work_on_machine() EXCLUDES(machine_mutex_, mutex_);
  // Applies the entries that wait. A temporary error means that they still do.
  Status apply_waiting() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  // What the machine does between two batches.
  Status keep_house() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  Status run_open_entry() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  // Whether no entry will ever follow those that the machine has.
  [[nodiscard]] bool has_log_ended() EXCLUDES(mutex_);
  // Notes that the disk is full, and tells those who wait.
  void stall(const Status& why) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  void note_applied(TimePoint began) REQUIRES(machine_mutex_);
  // Whether begin_install() was called for a snapshot that is not installed yet.
  [[nodiscard]] bool is_asked_to_install() EXCLUDES(mutex_);
  Status install() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  // An error refuses them.
  void run_jobs(const Result<Machine*>& machine) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  // The error for a job that cannot run.
  [[nodiscard]] Status refusal() EXCLUDES(mutex_);
  // Whether entries must wait, so that a snapshot gains on them.
  [[nodiscard]] bool is_paced() const REQUIRES(mutex_);
  [[nodiscard]] bool is_stopping() EXCLUDES(mutex_);
  // Refuses further entries if this is stopping and all are applied. Returns whether it does.
  bool end_if_done() EXCLUDES(mutex_);
  // Fails everything that waits, with entries still unapplied.
  void leave(const Status& why) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  void fail(const Status& why) REQUIRES(machine_mutex_) EXCLUDES(mutex_);

  // Held by work(). apply_inline() and view_if_idle() only try to take it.
  Mutex machine_mutex_;
  Machine& machine_ GUARDED_BY(machine_mutex_);
  execution::RunningRequest& running_;
  const SpacePolicy& space_;
  AppliedIndex& applied_;
  const Clock& clock_;
  Listener& listener_;
  const Nanos look_every_;

  std::atomic<std::int64_t> last_took_ns_{0};
  std::atomic<bool> is_open_entry_lost_{false};  // written under mutex_

  Mutex mutex_;
  std::optional<snapshot::ReceivedSnapshot> expected_ GUARDED_BY(mutex_);
  std::optional<snapshot::ReceivedSnapshot> installing_ GUARDED_BY(mutex_);
  std::vector<raft::Committed> waiting_ GUARDED_BY(mutex_);
  // Why the machine did not finish its entries, which come before those.
  std::optional<Status> unfinished_ GUARDED_BY(mutex_);
  std::vector<Job> jobs_ GUARDED_BY(mutex_);
  // The machine's open entry, from when it may run until the next entry is here.
  std::optional<raft::Index> open_entry_ GUARDED_BY(mutex_);
  bool expects_entries_ GUARDED_BY(mutex_) = true;
  bool expects_work_ GUARDED_BY(mutex_) = false;
  bool needs_machine_ GUARDED_BY(mutex_) = false;  // from expect_work() to the next keep_house()
  // apply_inline() has the machine. work() does not wait for it, because the entry may take long.
  bool is_lent_ GUARDED_BY(mutex_) = false;
  bool is_claimed_ GUARDED_BY(mutex_) = false;  // work() has the machine, or is about to
  // The machine's, as of the last work().
  TimePoint machine_due_ GUARDED_BY(mutex_);
  TimePoint writes_resume_at_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  bool ended_ GUARDED_BY(mutex_) = false;
  Status stalled_ GUARDED_BY(mutex_);
  TimePoint retry_at_ GUARDED_BY(mutex_);  // while stalled
  Status failed_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
