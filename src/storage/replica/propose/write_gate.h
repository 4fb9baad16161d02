#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "storage/command/command.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// Passes commands on, except while an undo, a long write or a change of members holds it. Commands
// and holders stay in order.
//
// Thread-safe; nothing blocks.
class WriteGate {
  struct Opener {
    void operator()(WriteGate* gate) const { gate->release(); }
  };

 public:
  using Destination = std::function<void(Bytes command, std::unique_ptr<WriteCallback> callback)>;
  // Keeps the gate closed. Its destructor lets those go on that wait. The gate must outlive it.
  using Hold = std::unique_ptr<WriteGate, Opener>;
  using Turn = std::move_only_function<void(Hold)>;

  // `destination` must not block.
  explicit WriteGate(Destination destination) : destination_(std::move(destination)) {}

  // A queue repeats a batch that gets no answer. So a command with a `place` takes the position of
  // a waiting one with the same place, which fails.
  void pass(Bytes command, std::unique_ptr<WriteCallback> callback,
            const std::optional<command::StreamPlace>& place = std::nullopt) EXCLUDES(mutex_);
  // Calls `turn`, on any thread, once all earlier commands have reached the destination and all
  // earlier holds have ended. It must not block.
  void take_turn(Turn turn) EXCLUDES(mutex_);

 private:
  // A command, or a turn.
  struct Waiting {
    Bytes command = {};
    std::unique_ptr<WriteCallback> callback = nullptr;
    std::optional<command::StreamPlace> place = std::nullopt;
    Turn turn = {};
  };

  // Returns whether the caller may call the destination. If not, `command` waits, and is replaced
  // by the one that it has displaced, if any.
  bool enter(Waiting& command) EXCLUDES(mutex_);
  void leave() EXCLUDES(mutex_);
  // Whether the caller has closed the gate for those who wait, and must call open().
  bool closes() REQUIRES(mutex_);
  void release() EXCLUDES(mutex_);
  void open() EXCLUDES(mutex_);
  // Call after a turn has returned.
  bool is_still_held() EXCLUDES(mutex_);
  // Opens the gate if no command or holder waits.
  std::optional<Waiting> take_next() EXCLUDES(mutex_);

  const Destination destination_;

  Mutex mutex_;
  bool is_closed_ GUARDED_BY(mutex_) = false;
  // A turn is being called, and has its hold. If it ends that at once, its caller goes on with the
  // next: thousands of writes that fail in a row must not nest.
  bool is_giving_turn_ GUARDED_BY(mutex_) = false;
  // Calls of the destination, which run without the lock.
  std::size_t passing_ GUARDED_BY(mutex_) = 0;
  std::deque<Waiting> waiting_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
