#include "services/transactions/host.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/duration.h"
#include "common/base/random.h"
#include "storage/command/effect.h"
#include "storage/execution/slow_log.h"

namespace rqlite::transactions {
namespace {

using namespace std::chrono_literals;

constexpr auto kSweepEvery = 200ms;
constexpr std::size_t kShownSqlBytes = 200;
constexpr const char* kServesAnother = "the transaction serves another request";
// Only the first statements of a call wait for turns, so that its wait is bounded.
constexpr std::size_t kTurnsPerCall = 16;
// A user may have so many transactions for each free place. Alone, it gets 7/8 of all places, and
// the next user 7/8 of the rest.
constexpr std::size_t kOwnPerFreePlace = 7;

std::vector<Turns::Key> keys_of(BytesView request) {
  std::vector<Turns::Key> keys;
  command::RequestReader reader(command::first_request(request));
  while (!reader.flags().describes && keys.size() < kTurnsPerCall && reader.next()) {
    keys.push_back(Turns::key_of(reader));
  }
  // Calls that take their turns in the same order cannot wait for each other.
  std::ranges::sort(keys);
  return keys;
}

// Whether the call comes with the name and the limits of `user`. Its statements need not repeat
// them.
bool has_limits_of(const command::User& user, const Call& call) {
  const command::RequestReader request(command::first_request(call.request));
  return call.sender.view().acts_as(user.view()) &&
         (!request.user().is_limited() || request.user().limits == user.limits);
}

Status node_has_stopped() { return {Code::kUnavailable, "its node has stopped"}; }

Ending aborted(const Status& why) {
  return {State::kGone, "the transaction was rolled back: " + why.text()};
}

}  // namespace

struct Host::Transaction {
  enum class Phase {
    kIdle,
    kServing,        // a call that does not commit
    kServingCommit,  // the statements of a call that does
    kCommitting,     // its record is on the way to the log
  };
  using Waiting = std::vector<std::pair<Call::End, Then>>;

  Transaction(Turns::Id id_, std::string name_, const Call& first, const Clock& clock,
              RowidAllocator& allocator, MemoryPool& memory_pool)
      : id(id_),
        name(std::move(name_)),
        user(first.user),
        how(first.begin),
        began(clock.now()),
        record({.native = how.native, .script = how.script}, how.session,
               {unix_milliseconds_of(clock.wall_now()), random_from_system()}, first.sender),
        record_bytes(memory_pool),
        rowids(std::in_place, allocator) {}

  const Turns::Id id;
  const std::string name;
  const std::string user;
  const Begin how;
  const TimePoint began;

  // Guarded by the host's lock.
  Phase phase = Phase::kIdle;
  std::uint64_t calls = 0;
  std::uint64_t waits = 0;
  Waiting behind_commit;
  std::atomic<bool> is_rolled_back{false};  // while it served another call

  // Used by the one thread that serves the call, or with the lock while the transaction is idle.
  Record record;
  MemoryPool::Share record_bytes;
  std::optional<RowidAllocator::Share> rowids;
  std::unique_ptr<Branch> branch;  // null before the first view, and from the commit on
  TimePoint idle_since = began;
  Nanos running{0};  // the time of its statements
  Call call;
  Then then;
  command::RequestResult result;
  std::vector<Turns::Key> keys;  // at which the call has yet to take a turn
  bool has_new_turn = false;
};

Host::Host(raft::RaftId self, Dependencies& dependencies, Scheduler& scheduler,
           const Limits& limits, Branch::Options branches, const Clock& clock)
    : self_(self),
      deps_(dependencies),
      scheduler_(scheduler),
      limits_(limits),
      clock_(clock),
      memory_pool_(limits.bytes_max),
      branches_(std::move(branches), memory_pool_, clock) {}

Host::~Host() = default;

void Host::call(Call call, Then then) {
  if (!call.name.empty() || !call.begin.needs_write_lock()) {
    return serve(std::move(call), std::move(then), std::nullopt);
  }
  const Turns::Id id = new_id();
  // It begins only with the lock, so waiting uses up neither its time nor a place.
  take_lock(
      id, WriteLock::Mode::kExclusive,
      [this, id, call = std::move(call), then = std::move(then)](const Status& status) mutable {
        status.ok() ? serve(std::move(call), std::move(then), id) : then(status);
      });
}

Turns::Id Host::new_id() {
  MutexLock lock(mutex_);
  return next_id_++;
}

void Host::share_lock(std::move_only_function<void(std::shared_ptr<const void>)> then) {
  const Turns::Id id = new_id();
  const auto waiter = std::make_shared<decltype(then)>(std::move(then));
  take_lock(id, WriteLock::Mode::kShared, [this, id, waiter](const Status&) {
    (*waiter)({static_cast<const void*>(this), [this, id](const void*) { release_lock(id); }});
  });
}

void Host::close() {
  std::vector<WriteLock::Waiter> waiters;
  {
    MutexLock lock(mutex_);
    is_closed_ = true;
    waiters = write_lock_.take_late(TimePoint::max());
  }
  for (const WriteLock::Waiter& each : waiters) each(node_has_stopped());
}

void Host::serve(Call call, Then then, std::optional<Turns::Id> id) {
  std::variant<Open, Result<Reply>> admitted = admit(call, then, id);
  if (auto* reply = std::get_if<Result<Reply>>(&admitted)) {
    if (id) release_lock(*id);
    return then(std::move(*reply));
  }
  const Open transaction = std::get<Open>(std::move(admitted));
  if (transaction == nullptr) return;
  keep_sweeping();
  const Begin& how = transaction->how;
  if (call.end == Call::End::kRollBack) call.request.clear();
  if (!how.reads_only) transaction->keys = keys_of(call.request);
  const bool is_revoked =
      call.begin.reads_only && !how.reads_only && call.end != Call::End::kRollBack;
  const bool has_other_limits =
      call.end != Call::End::kRollBack && !has_limits_of(transaction->record.user(), call);
  const bool may_store =
      call.end == Call::End::kCommit && !(call.request.empty() && transaction->record.only_reads());
  transaction->call = std::move(call);
  transaction->then = std::move(then);
  if (is_revoked) return abort(transaction, invalid("its user may not write any more"));
  if (has_other_limits) {
    return abort(transaction, invalid("the limits of its user have changed since it began"));
  }
  if (Status why = check(*transaction, clock_.now()); !why.ok()) return abort(transaction, why);
  if (!may_store || !how.needs_write_lock()) return take_turns(transaction);
  // One that has lost the lock queues again, or its commit would cause a conflict for the holder.
  // If it waits in vain, it may still commit.
  take_lock(transaction->id, WriteLock::Mode::kExclusive,
            [this, transaction](const Status&) { take_turns(transaction); });
}

void Host::take_lock(Turns::Id id, WriteLock::Mode mode, WriteLock::Waiter then) {
  std::optional<Status> status;
  {
    MutexLock lock(mutex_);
    if (is_closed_) {
      status = node_has_stopped();
    } else if (write_lock_.try_take(id, mode)) {
      status = Status();
    } else if (write_lock_.waiters() >= WriteLock::kWaitersMax) {
      status = {Code::kFull, fmt::format("{} transactions wait for the write lock already",
                                         write_lock_.waiters())};
    } else {
      counts_.waits++;
      write_lock_.wait(id, mode, std::exchange(then, nullptr), clock_.now());
    }
  }
  status ? then(*status) : keep_sweeping();
}

void Host::release_lock(Turns::Id id) {
  {
    MutexLock lock(mutex_);
    write_lock_.release(id);
    if (write_lock_.waiters() == 0) return;
  }
  pass_lock_on();
}

void Host::pass_lock_on() {
  while (true) {
    std::optional<WriteLock::Handover> next;
    {
      MutexLock lock(mutex_);
      next = write_lock_.hand_over();
    }
    if (!next) return;
    // Not on this stack: thousands of waiters may end one after the other.
    const auto waiter = std::make_shared<WriteLock::Waiter>(std::move(next->waiter));
    if (scheduler_.later(Nanos(0), [waiter] { (*waiter)({}); })) continue;
    (*waiter)(node_has_stopped());
    MutexLock lock(mutex_);
    write_lock_.release(next->to);
  }
}

Result<Host::Open> Host::begin(const Call& call, Turns::Id id) {
  if (open_.size() >= limits_.open_max) {
    return Status(Code::kFull, fmt::format("{} transactions are open already", open_.size()));
  }
  if (limits_.has_users) {
    const auto own = static_cast<std::size_t>(std::ranges::count_if(
        open_, [&call](const auto& each) { return each.second->user == call.user; }));
    if (own >= kOwnPerFreePlace * (limits_.open_max - open_.size())) {
      return Status(Code::kFull, fmt::format("{} transactions of this user are open already", own));
    }
  }
  auto transaction =
      std::make_shared<Transaction>(id, make_name(self_), call, clock_, rowids_, memory_pool_);
  open_.emplace(transaction->name, transaction);
  return transaction;
}

std::variant<Host::Open, Result<Reply>> Host::admit(Call& call, Then& then,
                                                    std::optional<Turns::Id> id) {
  using Phase = Transaction::Phase;
  MutexLock lock(mutex_);
  Open transaction;
  if (call.name.empty()) {
    Result<Open> begun = begin(call, id ? *id : next_id_++);
    if (!begun.ok()) return begun.error();
    transaction = std::move(*begun);
  } else if (const auto found = open_.find(call.name); found != open_.end()) {
    if (found->second->user != call.user) return no_such_transaction(Stored::kNo);
    transaction = found->second;
  } else {
    return outcomes_.reply_to(call);
  }
  const bool rolls_back = call.end == Call::End::kRollBack;
  if (transaction->phase == Phase::kCommitting ||
      (transaction->phase == Phase::kServingCommit && !rolls_back)) {
    transaction->behind_commit.emplace_back(call.end, std::move(then));
    return nullptr;
  }
  if (transaction->phase != Phase::kIdle) {
    if (!rolls_back) return invalid(kServesAnother);
    transaction->is_rolled_back = true;
    return Reply{.state = State::kRolledBack};
  }
  if (!rolls_back && call.number.value_or(transaction->calls) != transaction->calls) {
    return invalid("the transaction has served a later request than the one before this");
  }
  transaction->calls++;
  transaction->phase = call.end == Call::End::kCommit ? Phase::kServingCommit : Phase::kServing;
  return transaction;
}

void Host::take_turns(const Open& transaction) {
  std::optional<std::uint64_t> wait;
  {
    MutexLock lock(mutex_);
    for (std::vector<Turns::Key>& keys = transaction->keys; !wait && !keys.empty();
         keys.pop_back()) {
      const Turns::Answer answer = turns_.take(keys.back(), transaction->id, clock_.now());
      transaction->has_new_turn |= answer != Turns::Answer::kGoOn;
      if (answer != Turns::Answer::kWait) continue;
      wait = ++transaction->waits;
      waiting_.emplace(transaction->id, transaction);
      counts_.waits++;
    }
  }
  if (!wait) return take_view(transaction);
  const auto stop = [this, waiter = std::weak_ptr(transaction), number = *wait] {
    if (const Open still = waiter.lock()) stop_waiting(still, number);
  };
  if (!scheduler_.later(Turns::kWaitMax, stop)) stop();
}

void Host::stop_waiting(const Open& transaction, std::uint64_t wait) {
  {
    MutexLock lock(mutex_);
    if (transaction->waits != wait || waiting_.erase(transaction->id) == 0) return;
    turns_.stop_waiting(transaction->id, clock_.now());
  }
  take_turns(transaction);
}

void Host::take_view(const Open& transaction) {
  const Branch* branch = transaction->branch.get();
  const bool has_new_turn = std::exchange(transaction->has_new_turn, false);
  if (branch != nullptr &&
      !(has_new_turn && branch->view().state().index < deps_.applied_index())) {
    return run(transaction, nullptr);
  }
  // Any later view is as fresh as the first one had to be.
  const execution::Level level =
      branch == nullptr ? transaction->how.level : execution::Level::kNone;
  deps_.take_view(level, [this, transaction, caller = std::this_thread::get_id()](
                             Result<std::unique_ptr<snapshot::View>> view) {
    // Any other thread may be the one that applies entries, for which all writes wait.
    if (view.ok() && !transaction->branch && caller == std::this_thread::get_id()) {
      return begin_here(transaction, std::move(*view));
    }
    if (view.ok()) return run(transaction, std::move(*view));
    if (transaction->branch) return run(transaction, nullptr);
    end(transaction, aborted(view.error()), view.error());
  });
}

void Host::begin_here(const Open& transaction, std::unique_ptr<snapshot::View> view) {
  Transaction& it = *transaction;
  it.branch = branches_.take_if_quick(*view, it.record);
  if (!it.branch) return run(transaction, std::move(view));
  // A time limit would wake the thread that enforces it.
  const Branch::Watch unlimited{[] { return false; }};
  const Status status =
      it.branch->begin(std::move(view), it.record, it.how.reads_only, unlimited).status();
  status.ok() ? run(transaction, nullptr) : abort(transaction, status);
}

std::optional<Status> Host::run_if_short(Transaction& transaction) {
  if (transaction.call.request.empty()) return Status();
  if (transaction.running >= limits_.running_max) return std::nullopt;
  const TimePoint began = clock_.now();
  std::optional<Status> status = transaction.branch->run_if_short(
      transaction.call.request, transaction.record, *transaction.rowids, transaction.result);
  transaction.running += clock_.now() - began;
  return status;
}

void Host::run(const Open& transaction, std::unique_ptr<snapshot::View> view) {
  if (const std::optional<Status> status = view ? std::nullopt : run_if_short(*transaction)) {
    return status->ok() ? conclude(transaction) : abort(transaction, *status);
  }
  deps_.run([this, transaction, view = std::move(view)](Status status) mutable {
    Transaction& it = *transaction;
    // The client has not asked for a move, so that takes none of its statements' time.
    if (status.ok() && view) {
      status = move_to(it, std::move(view), watch_for(it, limits_.running_max));
    }
    const TimePoint moved = clock_.now();
    Nanos at_most = limits_.running_max - it.running;
    if (it.call.timeout > 0s) at_most = std::min(at_most, it.call.timeout);
    const std::stop_token gone = it.call.only_reads() ? it.call.client_gone : std::stop_token();
    if (status.ok()) {
      const Branch::Watch watch =
          watch_for(it, at_most, [&gone] { return !gone.stop_requested(); });
      status = it.branch->run(it.call.request, it.record, *it.rowids, watch, it.result);
    }
    // An interrupted read leaves earlier writes as they are, for a client that knows the name.
    if (gone.stop_requested() && status.code() == Code::kDeadline && !it.call.name.empty())
      status = {};
    it.idle_since = clock_.now();
    it.running += it.idle_since - moved;
    if (status.ok()) return conclude(transaction);
    if (!it.is_rolled_back) status = with_time_limit(status, at_most, it.call.timeout);
    const Status why = check(it, it.idle_since);
    abort(transaction, why.ok() ? status : why);
  });
}

Status Host::with_time_limit(Status status, Nanos at_most, Nanos timeout) const {
  if (status.text() != Branch::kTookTooLong) return status;
  const bool is_clients = at_most == timeout;
  return {Code::kDeadline, fmt::format("{}: the limit is {} {}", status.text(),
                                       format_duration(is_clients ? at_most : limits_.running_max),
                                       is_clients ? "(db_timeout)" : "for all of them together")};
}

void Host::dry_run(DryRunCall call, OnDryRun then) {
  const Result<Open> begun = [&] {
    MutexLock lock(mutex_);
    Result<Open> place = begin({.user = call.user}, next_id_++);
    // So it does not expire. No client learns its name.
    if (place.ok()) (*place)->phase = Transaction::Phase::kServing;
    return place;
  }();
  if (!begun.ok()) return then(begun.error());
  const OnDryRun finish = [this, name = (*begun)->name,
                           then = std::move(then)](Result<DryRunReply> reply) {
    {
      MutexLock lock(mutex_);
      open_.erase(name);
    }
    then(std::move(reply));
  };
  const auto kept = std::make_shared<const DryRunCall>(std::move(call));
  deps_.take_view(kept->level, [this, place = *begun, kept,
                                finish](Result<std::unique_ptr<snapshot::View>> view) {
    if (!view.ok()) return finish(view.error());
    deps_.run([this, place, kept, finish, view = std::move(*view)](const Status& status) mutable {
      if (!status.ok()) return finish(status);
      finish(run_dry(*place, *kept, std::move(view)));
    });
  });
}

Result<DryRunReply> Host::run_dry(const Transaction& place, const DryRunCall& call,
                                  std::unique_ptr<snapshot::View> view) {
  const Nanos at_most =
      call.timeout > 0s ? std::min(limits_.running_max, call.timeout) : limits_.running_max;
  const Branch::Watch watch = watch_for(place, at_most, call.is_wanted);
  Result<DryRunReply> reply =
      branches_.make()->dry_run(std::move(view), call.request, place.record.moment(), watch);
  if (reply.ok()) return reply;
  Status why = with_time_limit(reply.error(), at_most, call.timeout);
  if (Status of_age = check_age(place, clock_.now()); !of_age.ok()) why = std::move(of_age);
  if (is_closed_) why = node_has_stopped();
  return why.with_context("the dry run was stopped");
}

Branch::Watch Host::watch_for(const Transaction& transaction, Nanos at_most,
                              std::function<bool()> is_wanted) const {
  const TimePoint now = clock_.now();
  at_most = std::min(at_most, age_max_of(transaction) - (now - transaction.began));
  const auto is_over = [this, &transaction, deadline = later(now, at_most),
                        is_wanted = std::move(is_wanted)] {
    return is_closed_ || transaction.is_rolled_back || clock_.now() >= deadline ||
           (is_wanted && !is_wanted());
  };
  return {is_over, at_most};
}

Status Host::move_to(Transaction& transaction, std::unique_ptr<snapshot::View> view,
                     const Branch::Watch& watch) {
  std::unique_ptr<Branch> branch = branches_.take();
  const Result<bool> agrees =
      branch->begin(std::move(view), transaction.record, transaction.how.reads_only, watch);
  // Otherwise the transaction keeps the view that its client knows.
  if (agrees.ok() && *agrees) branch.swap(transaction.branch);
  if (branch) branches_.give_back(std::move(branch));
  return transaction.branch ? Status() : agrees.status();
}

void Host::conclude(const Open& transaction) {
  if (!transaction->record_bytes.resize(transaction->record.bytes())) {
    return abort(transaction, {Code::kTooLarge, kMemoryPoolFull});
  }
  const sqlite::Connection& connection = transaction->branch->connection();
  const raft::Index index = transaction->branch->view().state().index;
  command::RequestResult& result = transaction->result;
  const Call::End wanted = transaction->call.end;
  if (wanted == Call::End::kCommit && result.ok() &&
      (connection.has_deferred_violations() || connection.has_orphans())) {
    result.error = "FOREIGN KEY constraint failed";
  }
  const bool commits = wanted == Call::End::kCommit && result.ok();
  const bool is_open = wanted != Call::End::kRollBack && !connection.is_autocommit();
  Reply reply{.state = State::kOpen, .name = transaction->name, .index = index};
  Then then;
  Transaction::Waiting behind_commit;
  bool goes_on = false;
  {
    MutexLock lock(mutex_);
    goes_on = is_open && !transaction->is_rolled_back;
    if (goes_on && commits) transaction->phase = Transaction::Phase::kCommitting;
    if (goes_on && !commits) {
      reply.result = std::exchange(result, {});
      reply.savepoints = static_cast<std::uint32_t>(connection.open_savepoints());
      then = std::exchange(transaction->then, nullptr);
      behind_commit.swap(transaction->behind_commit);
      transaction->call = {};
      transaction->idle_since = clock_.now();
      transaction->phase = Transaction::Phase::kIdle;
    }
  }
  if (!goes_on) return end(transaction, {State::kRolledBack});
  for (const auto& [its_end, waiter] : behind_commit) {
    // The commit has failed and left the transaction open. A copy of it runs nothing again.
    Reply same{.state = State::kOpen, .name = reply.name, .index = index};
    same.result.error = reply.result.error;
    its_end == Call::End::kCommit ? waiter(std::move(same)) : waiter(invalid(kServesAnother));
  }
  if (!commits) return then(std::move(reply));
  // The session of a script comes from the log, where its temporary tables get their final rows.
  const bool has_changes =
      transaction->how.script ? !transaction->record.only_reads() : connection.has_written();
  // If it has only read, its view is one moment.
  if (!has_changes || transaction->record.user().may_only_read()) {
    return end(transaction, {State::kCommitted, {}, index});
  }
  if (!transaction->how.native || transaction->how.needs_write_lock()) return commit(transaction);
  take_lock(transaction->id, WriteLock::Mode::kShared,
            [this, transaction](const Status&) { commit(transaction); });
}

void Host::commit(const Open& transaction) {
  release(std::move(transaction->branch));
  auto then = [this, transaction](Result<requests::Requests::Response> response) {
    if (!response.ok()) {
      const Status& why = response.error();
      if (!command::may_be_stored(why)) return abort(transaction, why);
      return end(transaction,
                 {State::kUnknown, "the transaction may or may not be committed: " + why.text()});
    }
    const command::RequestResult& result = response->result;
    if (result.conflict) return end(transaction, learn_from(*transaction, *result.conflict));
    if (result.key == command::RequestResult::Key::kReused) {
      transaction->result.error = result.error;
      return end(transaction, {State::kRolledBack, {}, {}, result.key});
    }
    if (!result.ok()) {
      // A commit that has failed has the only result.
      const bool is_of_commit = result.error.empty();
      return abort(transaction,
                   invalid(is_of_commit ? result.statements.back().error : result.error));
    }
    transaction->result.session = result.session;
    // These are not the results of the transaction that was committed with this key.
    if (result.key == command::RequestResult::Key::kReplayed)
      transaction->result.statements.clear();
    end(transaction, {State::kCommitted, {}, response->index, result.key});
  };
  deps_.commit(transaction->record.to_request(transaction->call.key), std::move(then));
}

// Makes the same conflict less likely, and describes it.
Ending Host::learn_from(const Transaction& transaction, std::uint64_t statement) {
  const TimePoint now = clock_.now();
  std::string what = "a foreign key that it relies on";
  std::uint64_t number = 0;
  transaction.record.any([&](const command::RequestReader& reader) {
    if (number++ != statement) return false;
    what = "the result of " + execution::one_line(reader.sql(), kShownSqlBytes);
    for (const command::RowidRun& run : reader.trace().rowids) rowids_.note_taken(run.table, now);
    if (!reader.trace().rowids.empty()) return true;
    MutexLock lock(mutex_);
    turns_.note_conflict(Turns::key_of(reader), now);
    return true;
  });
  // Programs that try again know the first words.
  return {State::kConflict,
          "database is locked: nothing is stored, begin the transaction again. Another write has "
          "changed " +
              what};
}

void Host::abort(const Open& transaction, const Status& why) {
  end(transaction, transaction->is_rolled_back ? Ending{State::kRolledBack} : aborted(why));
}

void Host::end(const Open& transaction, const Ending& ending, const Status& refusal) {
  if (transaction->branch) release(std::move(transaction->branch));
  const bool may_be_stored = ending.state == State::kCommitted || ending.state == State::kUnknown;
  if (may_be_stored && transaction->rowids) transaction->rowids->keep();
  transaction->rowids.reset();
  transaction->record_bytes.release();
  std::vector<Open> next;
  Transaction::Waiting behind_commit;
  {
    MutexLock lock(mutex_);
    const TimePoint now = clock_.now();
    open_.erase(transaction->name);
    if (refusal.ok()) {
      outcomes_.add(transaction->name, transaction->user, ending, now);
      counts_.committed += ending.state == State::kCommitted ? 1 : 0;
      counts_.rolled_back += ending.state == State::kRolledBack ? 1 : 0;
      counts_.conflicts += ending.state == State::kConflict ? 1 : 0;
      counts_.aborted += ending.state == State::kGone ? 1 : 0;
      counts_.unknown += ending.state == State::kUnknown ? 1 : 0;
    }
    for (const Turns::Id id : turns_.leave(transaction->id, now)) {
      next.push_back(std::move(waiting_.extract(id).mapped()));
    }
    behind_commit.swap(transaction->behind_commit);
  }
  if (transaction->how.needs_write_lock() || transaction->how.native) release_lock(transaction->id);
  for (const Open& each : next) take_turns(each);
  for (const auto& [wanted, then] : behind_commit) then(ending.reply_to_later(wanted));
  const Then then = std::exchange(transaction->then, nullptr);
  if (!then) return;  // it has expired between two calls
  if (!refusal.ok()) return then(refusal);
  then(ending.reply(std::move(transaction->result)));
}

void Host::release(std::unique_ptr<Branch> branch) {
  if (branch->is_light()) return branches_.give_back(std::move(branch));
  deps_.run([this, heavy = std::move(branch)](const Status&) mutable {
    branches_.give_back(std::move(heavy));
  });
}

Nanos Host::age_max_of(const Transaction& transaction) const {
  return transaction.how.is_interactive ? limits_.interactive_max : limits_.age_max;
}

Status Host::check_age(const Transaction& transaction, TimePoint now) const {
  if (now - transaction.began < age_max_of(transaction)) return {};
  return {Code::kDeadline,
          fmt::format("it was open for {} ({})", format_duration(age_max_of(transaction)),
                      transaction.how.is_interactive ? "-transaction-interactive"
                                                     : "-transaction-timeout")};
}

Status Host::check(const Transaction& transaction, TimePoint now) const {
  if (is_closed_) return node_has_stopped();
  if (!transaction.how.is_interactive && now - transaction.idle_since >= limits_.idle_max) {
    return {Code::kDeadline, fmt::format("it had no request for {} (-transaction-idle)",
                                         format_duration(limits_.idle_max))};
  }
  RETURN_IF_ERROR(check_age(transaction, now));
  const char* why = transaction.branch ? transaction.branch->view().why_lost() : nullptr;
  return why == nullptr ? Status() : Status(Code::kUnavailable, why);
}

void Host::keep_sweeping() {
  if (!is_sweeping_.exchange(true)) (void)scheduler_.later(kSweepEvery, [this] { sweep(); });
}

void Host::sweep() {
  is_sweeping_ = false;
  const TimePoint now = clock_.now();
  std::vector<std::pair<Open, Status>> expired;
  std::optional<Turns::Id> sleeper;
  std::vector<WriteLock::Waiter> late;
  bool is_anything_left = false;
  {
    MutexLock lock(mutex_);
    for (const auto& [name, transaction] : open_) {
      if (transaction->phase != Transaction::Phase::kIdle) continue;
      if (Status why = check(*transaction, now); !why.ok())
        expired.emplace_back(transaction, std::move(why));
      if (write_lock_.is_awaited(transaction->id) &&
          now - transaction->idle_since >= WriteLock::kIdleMax) {
        sleeper = transaction->id;
      }
    }
    late = write_lock_.take_late(now);
    // From here on, their clients hear why.
    for (const auto& [transaction, why] : expired) {
      open_.erase(transaction->name);
      outcomes_.add(transaction->name, transaction->user, aborted(why), now);
    }
    outcomes_.tidy(now);
    turns_.tidy(now);
    is_anything_left =
        !open_.empty() || !outcomes_.empty() || !turns_.empty() || write_lock_.waiters() > 0;
  }
  for (const auto& [transaction, why] : expired) abort(transaction, why);
  if (sleeper) release_lock(*sleeper);
  if (!late.empty()) pass_lock_on();
  for (const WriteLock::Waiter& each : late) {
    each({Code::kFull, fmt::format("other transactions had the write lock for {}",
                                   format_duration(WriteLock::kWaitMax))});
  }
  is_anything_left |= rowids_.tidy(now);
  is_anything_left |= branches_.tidy();
  if (is_anything_left && !is_closed_) keep_sweeping();
}

Host::Report Host::report() {
  MutexLock lock(mutex_);
  Report report = counts_;
  report.open = open_.size();
  report.held_bytes = memory_pool_.bytes();
  const TimePoint now = clock_.now();
  for (const auto& [name, transaction] : open_) {
    report.oldest = std::max(report.oldest, now - transaction->began);
  }
  return report;
}

}  // namespace rqlite::transactions
