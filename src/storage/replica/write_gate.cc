#include "storage/replica/write_gate.h"

namespace rqlite::replica {

void WriteGate::pass(Bytes command, std::unique_ptr<WriteCallback> callback) {
  {
    MutexLock lock(mutex_);
    if (is_closed_) return waiting_.push_back({std::move(command), std::move(callback)});
    passing_++;
  }
  // Also if the destination has no memory.
  const auto leave = [](WriteGate* gate) {
    MutexLock lock(gate->mutex_);
    if (--gate->passing_ == 0 && gate->is_closed_) gate->passed_.notify_all();
  };
  const std::unique_ptr<WriteGate, decltype(leave)> passing(this, leave);
  destination_(std::move(command), std::move(callback));
}

WriteGate::Hold WriteGate::close() {
  MutexLock lock(mutex_);
  if (std::exchange(is_closed_, true)) return nullptr;
  while (passing_ > 0) passed_.wait(mutex_);
  return Hold(this);
}

void WriteGate::open() {
  for (auto taken = take_waiting(); !taken.empty(); taken = take_waiting()) {
    for (Waiting& each : taken) destination_(std::move(each.command), std::move(each.callback));
  }
}

std::deque<WriteGate::Waiting> WriteGate::take_waiting() {
  MutexLock lock(mutex_);
  is_closed_ = !waiting_.empty();
  return std::exchange(waiting_, {});
}

}  // namespace rqlite::replica
