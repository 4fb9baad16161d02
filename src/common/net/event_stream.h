#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "common/net/outgoing_body.h"

namespace rqlite::net {

// A response body that consists of events, each of which makes the earlier ones obsolete. Its
// producer never blocks: a slow client skips events instead.
//
// Bound: it holds the event that is leaving and the newest one. Many streams can share an event,
// because a connection copies only a slice at a time. Thread-safe.
class EventStream final : public OutgoingBody {
 public:
  using Event = std::shared_ptr<const Bytes>;  // never empty
  static constexpr std::size_t kSliceBytes = 4000;

  // Replaces an event that has not begun to leave. Does nothing unless is_open().
  void offer(Event event) EXCLUDES(mutex_);
  // Ends the body after the event that is leaving, and after `last` unless that is null.
  void finish(Event last = nullptr) EXCLUDES(mutex_);
  // Releases the events at once, and disconnects the client.
  void cut() EXCLUDES(mutex_);

  // False once either side has ended the stream.
  [[nodiscard]] bool is_open() EXCLUDES(mutex_);
  [[nodiscard]] bool has_unsent() EXCLUDES(mutex_);

  // The rest is for the connection. The callbacks run on the producer's thread with the lock held,
  // so none runs after close().
  struct Callbacks {
    std::function<void()> wake;  // after a take() that found nothing
    std::function<void()> disconnect;
  };
  void connect(Callbacks callbacks) EXCLUDES(mutex_);
  Taken take() override EXCLUDES(mutex_);
  void close() override EXCLUDES(mutex_);

 private:
  void put(Event event, End end) EXCLUDES(mutex_);
  void abandon() REQUIRES(mutex_);

  Mutex mutex_;
  Callbacks callbacks_ GUARDED_BY(mutex_);
  Event leaving_ GUARDED_BY(mutex_);
  std::size_t taken_bytes_ GUARDED_BY(mutex_) = 0;  // of leaving_
  Event waiting_ GUARDED_BY(mutex_);
  End end_ GUARDED_BY(mutex_) = End::kNotYet;
  bool connection_waits_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::net
