#include "common/net/event_stream.h"

#include <utility>

namespace rqlite::net {

void EventStream::offer(Event event) { put(std::move(event), End::kNotYet); }

void EventStream::finish(Event last) { put(std::move(last), End::kFinished); }

void EventStream::put(Event event, End end) {
  const MutexLock lock(mutex_);
  if (end_ != End::kNotYet) return;
  waiting_ = std::move(event);
  end_ = end;
  if (std::exchange(connection_waits_, false) && callbacks_.wake) callbacks_.wake();
}

void EventStream::cut() {
  const MutexLock lock(mutex_);
  if (callbacks_.disconnect) callbacks_.disconnect();
  abandon();
}

bool EventStream::is_open() {
  const MutexLock lock(mutex_);
  return end_ == End::kNotYet;
}

bool EventStream::has_unsent() {
  const MutexLock lock(mutex_);
  return leaving_ || waiting_;
}

void EventStream::connect(Callbacks callbacks) {
  const MutexLock lock(mutex_);
  callbacks_ = std::move(callbacks);
}

EventStream::Taken EventStream::take() {
  const MutexLock lock(mutex_);
  if (!leaving_) {
    leaving_ = std::exchange(waiting_, nullptr);
    taken_bytes_ = 0;
  }
  connection_waits_ = !leaving_;
  if (!leaving_) return {{}, end_};
  Bytes slice = leaving_->substr(taken_bytes_, kSliceBytes);
  taken_bytes_ += slice.size();
  if (taken_bytes_ == leaving_->size()) leaving_ = nullptr;
  return {std::move(slice), leaving_ || waiting_ ? End::kNotYet : end_};
}

void EventStream::close() {
  const MutexLock lock(mutex_);
  abandon();
}

void EventStream::abandon() {
  end_ = End::kAbandoned;
  leaving_ = waiting_ = nullptr;
  callbacks_ = {};
}

}  // namespace rqlite::net
