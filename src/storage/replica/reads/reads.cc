#include "storage/replica/reads/reads.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "storage/execution/query_runner.h"
#include "storage/replica/write.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Only a full disk, or a long write in the same round, holds a commit up for so long.
constexpr auto kLateCommitTimeout = 2s;

Status stale_read() { return {Code::kUnavailable, "stale read"}; }

// A read that waits until a majority has confirmed the leader.
class ConfirmedRead final : public raft::Read {
 public:
  using Then = std::function<void(const Status&, raft::Index)>;
  ConfirmedRead(Then then, const Clock& clock, TimePoint deadline)
      : then_(std::move(then)), clock_(clock), deadline_(deadline) {}
  void ready(raft::Index index) override { then_({}, index); }
  void failed(const Status& why) override { then_(why, {}); }
  [[nodiscard]] bool is_late() const override { return clock_.now() >= deadline_; }

 private:
  const Then then_;
  const Clock& clock_;
  const TimePoint deadline_;
};

}  // namespace

void Reads::query(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  switch (query.level) {
    case execution::Level::kNone:
      if (query.freshness != 0s && !is_fresh(query.freshness, query.freshness_is_strict)) {
        if (view_.is_leader()) return after_confirmation(std::move(query), std::move(sink));
        return after_late_commit(std::move(query), std::move(sink));
      }
      return run_inline(std::move(query), std::move(sink), {});
    case execution::Level::kWeak: {
      // Asked first: a lease that came afterwards could be of a term for which this node is not
      // ready.
      const bool has_lease = log_.has_lease({});
      if (const Status status = may_read_weakly(); !status.ok()) return sink->finished(status, {});
      if (!has_lease) return after_confirmation(std::move(query), std::move(sink));
      return run_inline(std::move(query), std::move(sink), {});
    }
    case execution::Level::kLinearizable:
      return linearizable(std::move(query), std::move(sink));
    case execution::Level::kStrong:
      return strong(std::move(query), std::move(sink));
  }
}

Status Reads::may_read_weakly() {
  RETURN_IF_ERROR(view_.leads());
  if (!view_.is_ready(applied_.value())) return {Code::kUnavailable, "store not ready"};
  return {};
}

void Reads::after_confirmation(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  const TimePoint deadline = later(clock_.now(), query.linearizable_timeout);
  const Waiting read = std::make_shared<Waiting::element_type>(std::move(query), std::move(sink));
  // It does not wait for the confirmed index: a leader acknowledges only what it has applied.
  auto then = [this, read](Status status, raft::Index) {
    if (read->first.level == execution::Level::kNone) {
      if (!status.ok()) status = stale_read();
    } else if (status.ok()) {
      status = may_read_weakly();  // this node may have been elected again meanwhile
    }
    status.ok() ? run_on_caller(read, {}) : read->second->finished(status, {});
  };
  gather(read, std::make_unique<ConfirmedRead>(std::move(then), clock_, deadline));
}

void Reads::after_late_commit(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  const raft::Index executed = applied_.executed();
  if (!view_.in_contact_within(query.freshness) ||
      log_.lags_by_more_than(query.freshness, executed))
    return sink->finished(stale_read(), {});
  // A waiting read ends the late round.
  const TimePoint deadline = later(clock_.now(), kLateCommitTimeout);
  const Waiting read = std::make_shared<Waiting::element_type>(std::move(query), std::move(sink));
  applied_.when(executed, deadline, [this, read](const Status& status) {
    status.ok() ? run_on_caller(read, {}) : read->second->finished(stale_read(), {});
  });
}

void Reads::linearizable(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  const TimePoint began = clock_.now();
  const TimePoint deadline = later(began, query.linearizable_timeout);
  const Waiting read = std::make_shared<Waiting::element_type>(std::move(query), std::move(sink));
  const bool leads = view_.is_leader();
  auto confirmed_read = std::make_unique<ConfirmedRead>(
      [this, read, began, deadline, leads](const Status& confirmed, raft::Index index) {
        if (leads) last_confirmation_ns_ = (clock_.now() - began).count();
        if (leads) confirmations_++;
        if (leads && !confirmed.ok()) failed_confirmations_++;
        if (!confirmed.ok()) return read->second->finished(confirmed, {});
        applied_.when_readable(index, deadline, [this, read](const Status& status) {
          if (!status.ok()) return read->second->finished(status, {});
          run_on_caller(read, {});
        });
      },
      clock_, deadline);
  gather(read, std::move(confirmed_read));
}

void Reads::gather(const Waiting& read, std::unique_ptr<raft::Read> confirmation) {
  const bool is_first = unconfirmed_.add(std::move(confirmation));
  if (is_first && !read->second->post([this] { confirm_gathered(); })) confirm_gathered();
}

void Reads::confirm_gathered() { log_.confirm(unconfirmed_.take()); }

// A read has no side effect, so its outcome is never unknown.
Status Reads::why_not_confirmed(const Status& why) {
  const Status status = view_.leads();
  return status.ok() ? Status(Code::kUnavailable, why.text()) : status;
}

void Reads::strong(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  const Waiting read = std::make_shared<Waiting::element_type>(std::move(query), std::move(sink));
  const bool is_first = strong_.add(read);
  if (is_first && !read->second->post([this] { put_barrier(); })) put_barrier();
}

void Reads::put_barrier() {
  std::vector<Waiting> reads = strong_.take();
  if (reads.empty()) return;
  auto applied = [this, reads = std::move(reads)](const Result<Applied>& barrier) {
    Status status = barrier.status();
    if (status.code() == Code::kUnknown) status = why_not_confirmed(status);
    if (status.ok()) strong_term_ = log_.applied_term().value();
    for (const Waiting& read : reads) {
      if (!status.ok()) {
        read->second->finished(status, {});
      } else {
        run_on_caller(read, barrier->index);
      }
    }
  };
  log_.put_barrier(on_outcome(std::move(applied)));
}

void Reads::run_in_pool(execution::Query query, std::unique_ptr<execution::QuerySink> sink,
                        raft::Index index) {
  const Waiting read = std::make_shared<Waiting::element_type>(std::move(query), std::move(sink));
  const TimePoint deadline = deadline_in(read->first.timeout);
  read->second->leave();
  readers_.submit(job_for(read, index, deadline));
}

execution::ReaderPool::Job Reads::job_for(const Waiting& read, raft::Index index,
                                          TimePoint deadline) {
  return [this, read, index, deadline](Result<execution::ReaderPool::Reader> taken) {
    const auto& [query, sink] = *read;
    if (!taken.ok()) return sink->finished(taken.error(), {});
    MemoryBudget::Share memory(readers_.budget());
    Status status;
    {
      // Return the reader before the client gets its answer and sends the next query.
      const execution::ReaderPool::Reader reader = std::move(*taken);
      execution::QueryRunner runner(reader.connection(), reader.cache(), clock_,
                                    execution::QueryRunner::Writes::kFail, readers_.slow_log());
      // Any read may turn out to be large. Only if there are too many does it matter which are.
      if (reader.try_large()) {
        reader.on_stuck([&stuck = *sink] { stuck.cut_off(); });
        status = runner.run(query, deadline, *sink, &memory);
      } else if (!runner.run_if_small(query, deadline, *sink, status)) {
        sink->begin(/*may_block=*/false);  // it holds nothing while it waits
        return readers_.submit_large(job_for(read, index, deadline));
      }
      tally_.add(runner.counts());
    }
    // The same for the memory, or that query could be refused. Rows in the sink still need it.
    if (sink->kept_bytes() == 0) memory.release();
    sink->finished(status, index);
  };
}

void Reads::run_on_caller(const Waiting& read, raft::Index index) {
  const bool posted = read->second->post(
      [this, read, index] { run_inline(std::move(read->first), std::move(read->second), index); });
  if (!posted) run_in_pool(std::move(read->first), std::move(read->second), index);
}

void Reads::run_inline(execution::Query query, std::unique_ptr<execution::QuerySink> sink,
                       raft::Index index) {
  if (std::optional<execution::ReaderPool::Reader> reader = readers_.try_take()) {
    execution::QueryRunner runner(reader->connection(), reader->cache(), clock_,
                                  execution::QueryRunner::Writes::kFail, readers_.slow_log());
    Status status;
    if (runner.run_if_short(query, deadline_in(query.timeout), *sink, status)) {
      tally_.add(runner.counts());
      reader.reset();
      return sink->finished(status, index);
    }
  }
  run_in_pool(std::move(query), std::move(sink), index);
}

Reads::Report Reads::report() const {
  return {raft::Term(strong_term_), confirmations_, failed_confirmations_,
          std::chrono::nanoseconds(last_confirmation_ns_), tally_.read()};
}

bool Reads::is_fresh(Nanos freshness, bool is_strict) {
  if (view_.is_leader()) return log_.has_lease(std::max(freshness, Nanos::zero()));
  if (!view_.in_contact_within(freshness)) return false;
  // Contact stands for fresh data only as long as the follower goes on with what it hears.
  if (!is_strict && !log_.is_stalled()) return true;
  return !log_.lags_by_more_than(freshness, applied_.readable());
}

TimePoint Reads::deadline_in(std::chrono::nanoseconds timeout) const {
  return timeout > 0s ? later(clock_.now(), timeout) : TimePoint::max();
}

}  // namespace rqlite::replica
