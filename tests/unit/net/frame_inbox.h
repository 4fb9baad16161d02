#pragma once

#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "common/net/frame_stream.h"

namespace rqlite::net {

// Collects what a stream receives.
class Inbox {
 public:
  void put(Bytes frame) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    EXPECT_FALSE(closed_);
    frames_.push_back(std::move(frame));
    changed_.notify_all();
  }
  void close(const Status& why) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    EXPECT_FALSE(closed_);
    closed_ = why;
    changed_.notify_all();
  }

  // Blocks until there is a frame. Returns "closed" if none will follow.
  Bytes next() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    while (frames_.empty() && !closed_) changed_.wait(mutex_);
    if (frames_.empty()) return "closed";
    Bytes first = std::move(frames_.front());
    frames_.pop_front();
    return first;
  }
  // Blocks until the stream is closed.
  Status why_closed() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    while (!closed_) changed_.wait(mutex_);
    return *closed_;
  }
  std::size_t size() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return frames_.size();
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  std::deque<Bytes> frames_ GUARDED_BY(mutex_);
  std::optional<Status> closed_ GUARDED_BY(mutex_);
};

// A stream and what it receives.
struct End {
  std::unique_ptr<FrameStream> stream;
  std::shared_ptr<Inbox> inbox = std::make_shared<Inbox>();

  void start() const {
    stream->start([inbox = inbox](Bytes frame) { inbox->put(std::move(frame)); },
                  [inbox = inbox](const Status& why) { inbox->close(why); });
  }
};

}  // namespace rqlite::net
