#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/scheduler.h"
#include "services/requests/requests.h"
#include "services/transactions/branch_pool.h"
#include "services/transactions/call.h"
#include "services/transactions/dry_run.h"
#include "services/transactions/memory_pool.h"
#include "services/transactions/outcomes.h"
#include "services/transactions/rowid_allocator.h"
#include "services/transactions/turns.h"
#include "services/transactions/write_lock.h"
#include "storage/snapshot/past.h"

namespace rqlite::transactions {

// The transactions that run on this node. A transaction serves one call at a time, in these steps:
//
//   take_lock()   an immediate transaction waits for the write lock
//   take_turns()  waits for others at statements that recently caused a conflict
//   take_view()   for a new transaction, and for one that has just got a turn
//   run()         runs the call's statements on the branch
//   conclude()    replies, or has commit() put the record into the log
//   end()         releases all that the transaction has, and remembers its outcome
//
// A call that meets a commit waits for its outcome, so no reply denies a commit that is stored
// later. Only a rollback does not wait while the commit's statements run: it prevents the commit.
//
// No snapshot or thread waits for a client, and no write but those that take the WriteLock. Bounds:
// Limits, and those of WriteLock.
//
// Thread-safe. Each call gets one reply, on any thread; its callback must not block.
class Host {
 public:
  // All are called without a lock, on any thread, and call back once, on any thread.
  class Dependencies {
   public:
    virtual ~Dependencies() = default;
    // A view with all that a read of `level` would see.
    using OnView = std::function<void(Result<std::unique_ptr<snapshot::View>>)>;
    virtual void take_view(execution::Level level, OnView then) = 0;
    [[nodiscard]] virtual raft::Index applied_index() = 0;
    // Calls `work` on a thread that may block, or with the reason why there is none.
    virtual void run(std::move_only_function<void(const Status&)> work) = 0;
    // Has the leader put `request` into the log, once.
    virtual void commit(Bytes request, requests::Requests::Then then) = 0;
  };

  struct Limits {
    // The three quarters that large transactions may have fit one at the limits of Branch::Options.
    static constexpr std::uint64_t kBytesMin = 192 << 20;

    std::size_t open_max = 256;
    bool has_users = false;  // then none of them gets all places, nor do anonymous clients
    std::uint64_t bytes_max = kBytesMin;          // of all transactions: see MemoryPool
    Nanos idle_max{std::chrono::seconds(10)};     // between two calls
    Nanos age_max{std::chrono::seconds(60)};      // the older a view, the more pages are kept
    Nanos running_max{std::chrono::seconds(10)};  // of all statements: other writes wait as long
    Nanos interactive_max{std::chrono::minutes(30)};  // in place of the first two, for a person
  };

  // `dependencies` and `clock` must outlive *this, and *this all their callbacks.
  Host(raft::RaftId self, Dependencies& dependencies, Scheduler& scheduler, const Limits& limits,
       Branch::Options branches, const Clock& clock);
  ~Host();

  // Errors: kFull if too many transactions are open, or the write lock stays taken; kInvalid if the
  // transaction serves another call, or expects another number; those of a read if there is no view
  // for a new one.
  void call(Call call, Then then) EXCLUDES(mutex_);

  // Runs a request on a branch of its own, and discards that. Meanwhile it counts as an open
  // transaction. Errors: kFull as above; those of a read; kTooLarge and kDeadline at a limit.
  void dry_run(DryRunCall call, OnDryRun then) EXCLUDES(mutex_);

  // For a single write of a libSQL client: see requests::Requests::Lock. If it waits in vain, it
  // goes on without the lock.
  void share_lock(std::move_only_function<void(std::shared_ptr<const void>)> then) EXCLUDES(mutex_);

  // Stops running statements, and refuses later ones.
  void close() EXCLUDES(mutex_);

  struct Report {
    std::size_t open = 0;
    Nanos oldest{0};
    std::uint64_t held_bytes = 0;  // of the memory pool
    // Transactions that have ended, by how.
    std::uint64_t committed = 0;
    std::uint64_t rolled_back = 0;
    std::uint64_t conflicts = 0;
    std::uint64_t aborted = 0;  // by the server
    std::uint64_t unknown = 0;
    std::uint64_t waits = 0;  // for a turn, or for the write lock
  };
  [[nodiscard]] Report report() EXCLUDES(mutex_);

 private:
  struct Transaction;
  using Open = std::shared_ptr<Transaction>;

  // `id` is set for a new transaction that has the write lock.
  void serve(Call call, Then then, std::optional<Turns::Id> id) EXCLUDES(mutex_);
  Result<Open> begin(const Call& call, Turns::Id id) REQUIRES(mutex_);
  // Makes the call the one that its transaction serves, or returns its reply. Null: the call waits
  // for the outcome of a commit.
  std::variant<Open, Result<Reply>> admit(Call& call, Then& then, std::optional<Turns::Id> id)
      EXCLUDES(mutex_);

  void take_lock(Turns::Id id, WriteLock::Mode mode, WriteLock::Waiter then) EXCLUDES(mutex_);
  void release_lock(Turns::Id id) EXCLUDES(mutex_);
  void pass_lock_on() EXCLUDES(mutex_);
  [[nodiscard]] Turns::Id new_id() EXCLUDES(mutex_);
  void take_turns(const Open& transaction) EXCLUDES(mutex_);
  void stop_waiting(const Open& transaction, std::uint64_t wait) EXCLUDES(mutex_);
  void take_view(const Open& transaction);
  // Like run() with a transaction's first view, but stays on this thread as long as that is quick.
  void begin_here(const Open& transaction, std::unique_ptr<snapshot::View> view);
  // Runs statements that take less time than waking another thread. Nullopt: they have not run.
  std::optional<Status> run_if_short(Transaction& transaction);
  // With a view, the transaction moves to it first.
  void run(const Open& transaction, std::unique_ptr<snapshot::View> view);
  // For statements that begin now.
  [[nodiscard]] Branch::Watch watch_for(const Transaction& transaction, Nanos at_most,
                                        std::function<bool()> is_wanted = nullptr) const;
  // Makes an error say which time limit was `at_most`, if that has caused it.
  [[nodiscard]] Status with_time_limit(Status status, Nanos at_most, Nanos timeout) const;
  Result<DryRunReply> run_dry(const Transaction& place, const DryRunCall& call,
                              std::unique_ptr<snapshot::View> view);
  Status move_to(Transaction& transaction, std::unique_ptr<snapshot::View> view,
                 const Branch::Watch& watch);
  void conclude(const Open& transaction) EXCLUDES(mutex_);
  void commit(const Open& transaction);
  Ending learn_from(const Transaction& transaction, std::uint64_t statement) EXCLUDES(mutex_);
  void abort(const Open& transaction, const Status& why);
  // `refusal`, unless ok, is the reply.
  void end(const Open& transaction, const Ending& ending, const Status& refusal = {})
      EXCLUDES(mutex_);
  void release(std::unique_ptr<Branch> branch);

  [[nodiscard]] Nanos age_max_of(const Transaction& transaction) const;
  [[nodiscard]] Status check_age(const Transaction& transaction, TimePoint now) const;
  // Why the transaction must end now; ok if it need not.
  [[nodiscard]] Status check(const Transaction& transaction, TimePoint now) const;
  // Ends what has expired, as long as there is anything that can.
  void keep_sweeping() EXCLUDES(mutex_);
  void sweep() EXCLUDES(mutex_);

  const raft::RaftId self_;
  Dependencies& deps_;
  Scheduler& scheduler_;
  const Limits limits_;
  const Clock& clock_;
  MemoryPool memory_pool_;
  BranchPool branches_;
  RowidAllocator rowids_;
  std::atomic<bool> is_closed_{false};
  std::atomic<bool> is_sweeping_{false};

  Mutex mutex_;
  std::map<std::string, Open> open_ GUARDED_BY(mutex_);   // by name
  std::map<Turns::Id, Open> waiting_ GUARDED_BY(mutex_);  // for a turn
  Turns::Id next_id_ GUARDED_BY(mutex_) = 0;
  Turns turns_ GUARDED_BY(mutex_);
  WriteLock write_lock_ GUARDED_BY(mutex_);
  Outcomes outcomes_ GUARDED_BY(mutex_);
  Report counts_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::transactions
