#include "storage/replica/propose/long_writes.h"

#include <functional>
#include <tuple>
#include <vector>

#include "common/base/check.h"
#include "common/sql/outline.h"
#include "storage/command/effect.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

using End = execution::RunAhead::End;

constexpr const char* kGivenUp = "the write was interrupted: nothing is stored";

constexpr std::size_t kLongSqlMax = 64;

// Without its values. Only of its beginning, because most writes are hashed in vain.
std::size_t hash_of_sql(BytesView request) {
  constexpr int kTextsMax = 8;
  constexpr std::size_t kTokensMax = 100;
  std::size_t hash = 0;
  command::RequestReader reader(request);
  for (int texts = 0; texts < kTextsMax && reader.next_text(); texts++)
    hash = 31 * hash + sql::hash_without_literals(reader.sql(), kTokensMax);
  return hash;
}

// Ok, or why the request does not fit.
Status fit_of(const execution::RunAhead& run, std::optional<DiskWatch>& disk) {
  if (disk) return disk->check_fit(run);
  return run.end == End::kDiskFull ? does_not_fit(false) : Status();
}

}  // namespace

// One open entry of a write.
struct LongWrites::Attempt {
  const WritePlan plan;
  const bool is_limited;  // to the statements that have finished in an earlier attempt
  // These two belong to the thread that applies entries.
  std::optional<DiskWatch> disk = std::nullopt;
  TimePoint deadline = TimePoint::max();
  std::atomic<raft::Index> index{raft::Index()};
  // Before that, a refusal could overtake the entry.
  std::atomic<bool> is_committed{false};
  std::atomic<bool> is_decided{false};
  // Guarded by the mutex of LongWrites.
  Held held = {};                                 // until the decision
  std::unique_ptr<WriteCallback> kept = nullptr;  // the write's callback, once Keep is proposed
};

class LongWrites::OpenEntry final : public WriteCallback, private OpenWrite {
 public:
  OpenEntry(LongWrites& owner, std::shared_ptr<Attempt> attempt)
      : owner_(owner), attempt_(std::move(attempt)) {}

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    if (const auto callback = owner_.take_callback(*attempt_))
      callback->applied(index, std::move(results));
  }
  void failed(const Status& why) override {
    if (std::optional<Held> held = owner_.decide(*attempt_)) {
      owner_.give_up(*std::move(held), why);
    } else if (const auto callback = owner_.take_callback(*attempt_)) {
      callback->failed(why.code() == Code::kUnknown ? why : owner_.not_stored(why));
    }
  }
  void committed() override { attempt_->is_committed = true; }
  [[nodiscard]] bool is_tentative() const override { return true; }
  [[nodiscard]] OpenWrite* as_open() override { return this; }

 private:
  void began(raft::Index index) override {
    attempt_->index = index;
    const Nanos timeout = attempt_->plan.time_limit;
    if (timeout > Nanos(0)) attempt_->deadline = later(owner_.parts_.clock.now(), timeout);
  }
  bool goes_on() override {
    Attempt& attempt = *attempt_;
    if (attempt.is_decided || (attempt.disk && !attempt.disk->has_free_space())) return false;
    return attempt.deadline == TimePoint::max() || owner_.parts_.clock.now() < attempt.deadline;
  }
  void ran(const execution::RunAhead& run) override { owner_.ran(attempt_, run); }

  LongWrites& owner_;
  const std::shared_ptr<Attempt> attempt_;
};

LongWrites::~LongWrites() {
  // The gate stays closed, or the next long write would come back here.
  if (undecided_) std::ignore = undecided_->held.hold.release();
}

void LongWrites::open(DeferredWrite write, WritePlan plan, WriteGate::Hold hold) {
  CHECK(plan.header.is_open);
  if (hold) return propose({std::move(write), std::move(hold)}, std::move(plan), std::nullopt);
  parts_.gate.take_turn(
      [this, write = std::move(write), plan = std::move(plan)](WriteGate::Hold turn) mutable {
        propose({std::move(write), std::move(turn)}, std::move(plan), std::nullopt);
      });
}

bool LongWrites::was_long(BytesView request) {
  if (!knows_long_sql_) return false;
  const std::size_t hash = hash_of_sql(request);
  MutexLock lock(mutex_);
  const bool is_known = std::erase(long_sql_, hash) > 0;
  knows_long_sql_ = !long_sql_.empty();
  return is_known;
}

void LongWrites::note_long(BytesView request) {
  const std::size_t hash = hash_of_sql(request);
  MutexLock lock(mutex_);
  if (long_sql_.size() == kLongSqlMax) long_sql_.pop_front();
  long_sql_.push_back(hash);
  knows_long_sql_ = true;
}

void LongWrites::propose(Held held, WritePlan plan, std::optional<std::size_t> runs_max) {
  CHECK(held.hold != nullptr);
  const Bytes& batch = held.write.batch;
  Bytes command =
      held.write.encode(runs_max ? command::limited_to(batch, *runs_max) : batch, plan.header);
  // Without a statement to run, it cannot be too slow.
  if (runs_max == 0) plan.time_limit = {};
  const std::shared_ptr<Attempt> attempt(new Attempt{std::move(plan), runs_max.has_value()});
  if (attempt->plan.disk) attempt->disk.emplace(parts_.measure, parts_.clock, *attempt->plan.disk);
  {
    MutexLock lock(mutex_);
    CHECK(undecided_ == nullptr);
    attempt->held = std::move(held);
    undecided_ = attempt;
  }
  parts_.propose_now(std::move(command), std::make_unique<OpenEntry>(*this, attempt));
}

std::optional<LongWrites::Held> LongWrites::decide(Attempt& attempt) {
  MutexLock lock(mutex_);
  if (attempt.is_decided.exchange(true)) return std::nullopt;
  undecided_ = nullptr;
  return std::move(attempt.held);
}

void LongWrites::ran(const std::shared_ptr<Attempt>& attempt, const execution::RunAhead& run) {
  std::optional<Held> held = decide(*attempt);
  if (!held) return;
  if (run.end == End::kNotRun) return keep(attempt, *std::move(held));
  // A run near the limit counts too: with other values, the next one may be beyond it again.
  if (run.steps > attempt->plan.long_from_steps / 2)
    note_long(command::first_request(held->write.batch));
  if (const Status fit = fit_of(run, attempt->disk); !fit.ok()) {
    // A queue would send it again and again, although its other requests may fit.
    return held->write.place ? refuse(*attempt, *std::move(held), fit.text())
                             : give_up(*std::move(held), fit);
  }
  if (run.end == End::kFinished) return keep(attempt, *std::move(held));
  // A refusal would make a dead letter of an acknowledged write that another attempt may store.
  if (run.end == End::kTrouble && held->write.place) {
    return give_up(*std::move(held), {Code::kUnavailable, run.error});
  }
  if (run.end == End::kOutOfSteps || run.end == End::kTrouble) {
    return refuse(*attempt, *std::move(held), run.error);
  }
  if (parts_.clock.now() < attempt->deadline) {
    return give_up(*std::move(held), {Code::kUnavailable, kGivenUp});
  }
  WritePlan again = attempt->plan;
  again.time_limit *= 2;  // the statements may have needed nearly all of it
  again.header.seed = parts_.make_header().seed;
  propose(*std::move(held), std::move(again), attempt->is_limited ? 0 : run.statements);
}

command::Header LongWrites::next_header(const Attempt& attempt) const {
  command::Header header = parts_.make_header();
  // The writes that wait at the gate have their times already.
  header.unix_milliseconds = attempt.plan.header.unix_milliseconds;
  return header;
}

void LongWrites::keep(const std::shared_ptr<Attempt>& attempt, Held held) {
  {
    MutexLock lock(mutex_);
    attempt->kept = std::move(held.write.callback);
  }
  const command::Keep keep{attempt->index.load().value()};
  parts_.propose_now(command::encode_command(keep, next_header(*attempt)),
                     on_done([this, attempt](const Status& status) {
                       if (status.ok()) return;
                       owes_entry_ = true;
                       if (const auto callback = take_callback(*attempt)) callback->failed(status);
                     }));
}

std::unique_ptr<WriteCallback> LongWrites::take_callback(Attempt& attempt) {
  MutexLock lock(mutex_);
  return std::move(attempt.kept);
}

void LongWrites::refuse(const Attempt& attempt, Held held, BytesView why) {
  Bytes command = held.write.encode(command::refused_request(why), next_header(attempt));
  auto then = [this, callback = std::move(held.write.callback)](Result<Applied> outcome) {
    if (outcome.ok()) return callback->applied(outcome->index, std::move(outcome->results));
    owes_entry_ = true;
    callback->failed(not_stored(outcome.error()));
  };
  parts_.propose_now(std::move(command), on_outcome(std::move(then)));
}

void LongWrites::give_up(Held held, const Status& why) {
  held.hold.reset();
  owes_entry_ = true;
  propose_owed_entry();
  held.write.callback->failed(not_stored(why));
}

Status LongWrites::not_stored(const Status& why) const {
  RETURN_IF_ERROR(parts_.leads());
  return why.code() == Code::kUnknown ? Status(Code::kUnavailable, kGivenUp) : why;
}

void LongWrites::propose_owed_entry() {
  if (!owes_entry_.exchange(false) || !parts_.leads().ok()) return;
  parts_.gate.pass(command::encode_command(Bytes(), parts_.make_header()),
                   on_done([this](const Status& status) {
                     if (!status.ok()) owes_entry_ = true;
                   }));
}

bool LongWrites::cancel(const Match& match, std::move_only_function<void(const Status&)> done) {
  std::shared_ptr<Attempt> attempt;
  {
    MutexLock lock(mutex_);
    attempt = undecided_;
    if (!attempt || !attempt->is_committed) return false;
    if (!match(attempt->index, command::first_request(attempt->held.write.batch))) return false;
  }
  std::optional<Held> held = decide(*attempt);
  if (!held) return false;
  held->write.callback = on_outcome([callback = std::move(held->write.callback),
                                     done = std::move(done)](Result<Applied> outcome) mutable {
    const Status status = outcome.status();
    callback->report(std::move(outcome));
    done(status);
  });
  refuse(*attempt, *std::move(held), command::kCancelled);
  return true;
}

void LongWrites::look() {
  propose_owed_entry();
  const Status leads = parts_.leads();
  if (leads.ok()) return;
  std::shared_ptr<Attempt> attempt;
  {
    MutexLock lock(mutex_);
    attempt = undecided_;
  }
  // It may never learn the next entry, and the writes at the gate must look for the new leader.
  if (std::optional<Held> held = attempt ? decide(*attempt) : std::nullopt) {
    give_up(*std::move(held), leads);
  }
}

}  // namespace rqlite::replica
