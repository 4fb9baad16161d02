#include "storage/replica/reads/applied_index.h"

#include <algorithm>
#include <utility>

namespace rqlite::replica {
namespace {

Status node_stops() { return {Code::kUnavailable, "shutting down"}; }

}  // namespace

void AppliedIndex::when(raft::Index index, TimePoint deadline, Callback done) {
  add(index, {deadline, std::move(done)});
}

void AppliedIndex::when_or_stopping(raft::Index index, TimePoint deadline, Callback done) {
  add(index, {deadline, std::move(done), /*ends_at_stop=*/true});
}

void AppliedIndex::when_readable(raft::Index index, TimePoint deadline, Callback done) {
  add(index, {.deadline = deadline, .done = std::move(done), .is_read = true});
}

void AppliedIndex::when_readable_or_stopping(raft::Index index, TimePoint deadline, Callback done) {
  add(index,
      {.deadline = deadline, .done = std::move(done), .ends_at_stop = true, .is_read = true});
}

void AppliedIndex::add(raft::Index index, Waiter waiter) {
  Status status;
  {
    MutexLock lock(mutex_);
    if (index > value_ && !(waiter.is_read && index == open_)) {
      status = is_stopping_ && waiter.ends_at_stop ? node_stops() : closed_;
      if (status.ok()) {
        waiters_.emplace(index, std::move(waiter));
        return;
      }
    }
  }
  waiter.done(status);
}

void AppliedIndex::note_open(raft::Index index) {
  {
    MutexLock lock(mutex_);
    open_ = index;
  }
  const auto reads_there = [index](raft::Index at, const Waiter& each) {
    return each.is_read && at == index;
  };
  for (auto& [at, done] : take(reads_there)) done({});
}

void AppliedIndex::note_executed(raft::Index index) {
  MutexLock lock(mutex_);
  executed_ = index;
}

void AppliedIndex::advance(raft::Index index) {
  std::vector<Callback> reached;
  {
    MutexLock lock(mutex_);
    value_ = index;
    const auto end = waiters_.upper_bound(index);
    for (auto each = waiters_.begin(); each != end; ++each) {
      reached.push_back(std::move(each->second.done));
    }
    waiters_.erase(waiters_.begin(), end);
  }
  for (Callback& done : reached) done({});
}

std::vector<std::pair<raft::Index, AppliedIndex::Callback>> AppliedIndex::take(
    const std::function<bool(raft::Index, const Waiter&)>& ends) {
  std::vector<std::pair<raft::Index, Callback>> taken;
  MutexLock lock(mutex_);
  for (auto each = waiters_.begin(); each != waiters_.end();) {
    if (!ends(each->first, each->second)) {
      ++each;
      continue;
    }
    taken.emplace_back(each->first, std::move(each->second.done));
    each = waiters_.erase(each);
  }
  return taken;
}

void AppliedIndex::expire(TimePoint now) {
  for (auto& [index, done] :
       take([now](raft::Index, const Waiter& each) { return each.deadline <= now; })) {
    done({Code::kDeadline, "index " + index.to_string() + ": timeout waiting for fsm"});
  }
}

void AppliedIndex::begin_stop() {
  {
    MutexLock lock(mutex_);
    is_stopping_ = true;
  }
  const auto ends = [](raft::Index, const Waiter& each) { return each.ends_at_stop; };
  for (auto& [index, done] : take(ends)) done(node_stops());
}

void AppliedIndex::close(const Status& why) {
  std::multimap<raft::Index, Waiter> waiters;
  {
    MutexLock lock(mutex_);
    closed_ = why;
    waiters = std::exchange(waiters_, {});
  }
  for (auto& [index, waiter] : waiters) waiter.done(why);
}

raft::Index AppliedIndex::value() {
  MutexLock lock(mutex_);
  return value_;
}

raft::Index AppliedIndex::readable() {
  MutexLock lock(mutex_);
  return std::max(value_, open_);
}

raft::Index AppliedIndex::executed() {
  MutexLock lock(mutex_);
  return std::max(value_, executed_);
}

bool AppliedIndex::anybody_waits(raft::Index index) {
  MutexLock lock(mutex_);
  // A live query has no deadline. It always waits for the next write, and must not hurry each one.
  return std::any_of(waiters_.begin(), waiters_.upper_bound(index),
                     [](const auto& each) { return each.second.deadline != TimePoint::max(); });
}

}  // namespace rqlite::replica
