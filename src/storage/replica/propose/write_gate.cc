#include "storage/replica/propose/write_gate.h"

#include <algorithm>
#include <new>

namespace rqlite::replica {

void WriteGate::pass(Bytes command, std::unique_ptr<WriteCallback> callback,
                     const std::optional<command::StreamPlace>& place) {
  Waiting write{std::move(command), std::move(callback), place};
  if (!enter(write)) {
    if (write.callback) write.callback->failed({Code::kUnavailable, "a later copy waits instead"});
    return;
  }
  // Also if the destination has no memory.
  const auto leave = [](WriteGate* gate) { gate->leave(); };
  const std::unique_ptr<WriteGate, decltype(leave)> passing(this, leave);
  destination_(std::move(write.command), std::move(write.callback));
}

bool WriteGate::enter(Waiting& command) {
  MutexLock lock(mutex_);
  if (!is_closed_ && waiting_.empty()) {
    passing_++;
    return true;
  }
  const auto copy =
      command.place ? std::ranges::find(waiting_, command.place, &Waiting::place) : waiting_.end();
  std::swap(command, copy == waiting_.end() ? waiting_.emplace_back() : *copy);
  return false;
}

void WriteGate::leave() {
  {
    MutexLock lock(mutex_);
    passing_--;
    if (!closes()) return;
  }
  open();
}

void WriteGate::take_turn(Turn turn) {
  {
    MutexLock lock(mutex_);
    waiting_.push_back({.turn = std::move(turn)});
    if (!closes()) return;
  }
  open();
}

bool WriteGate::closes() {
  return passing_ == 0 && !waiting_.empty() && !std::exchange(is_closed_, true);
}

void WriteGate::release() {
  {
    MutexLock lock(mutex_);
    if (std::exchange(is_giving_turn_, false)) return;
  }
  open();
}

void WriteGate::open() {
  while (std::optional<Waiting> next = take_next()) {
    if (!next->turn) {
      destination_(std::move(next->command), std::move(next->callback));
      continue;
    }
    try {
      next->turn(Hold(this));
    } catch (const std::bad_alloc&) {
      if (!is_still_held()) open();
      throw;
    }
    if (is_still_held()) return;
  }
}

bool WriteGate::is_still_held() {
  MutexLock lock(mutex_);
  return std::exchange(is_giving_turn_, false);
}

std::optional<WriteGate::Waiting> WriteGate::take_next() {
  MutexLock lock(mutex_);
  is_closed_ = !waiting_.empty();
  if (!is_closed_) return std::nullopt;
  Waiting next = std::move(waiting_.front());
  waiting_.pop_front();
  is_giving_turn_ = static_cast<bool>(next.turn);
  return next;
}

}  // namespace rqlite::replica
