#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// Passes commands on, or keeps them while it is closed. They keep their order, and none is dropped.
//
// Thread-safe. Only close() blocks, for as long as other threads are passing a command on.
class WriteGate {
  struct Opener {
    void operator()(WriteGate* gate) const { gate->open(); }
  };

 public:
  using Destination = std::function<void(Bytes command, std::unique_ptr<WriteCallback> callback)>;
  // Keeps the gate closed. Its destructor passes the waiting commands on. The gate must outlive it.
  using Hold = std::unique_ptr<WriteGate, Opener>;

  // `destination` must not block.
  explicit WriteGate(Destination destination) : destination_(std::move(destination)) {}

  void pass(Bytes command, std::unique_ptr<WriteCallback> callback) EXCLUDES(mutex_);
  // When it returns, each command has reached the destination or waits. Null: it is closed already.
  [[nodiscard]] Hold close() EXCLUDES(mutex_);

 private:
  struct Waiting {
    Bytes command;
    std::unique_ptr<WriteCallback> callback;
  };

  void open() EXCLUDES(mutex_);
  // Opens the gate if no command waits.
  std::deque<Waiting> take_waiting() EXCLUDES(mutex_);

  const Destination destination_;

  Mutex mutex_;
  CondVar passed_;
  bool is_closed_ GUARDED_BY(mutex_) = false;
  std::size_t passing_ GUARDED_BY(mutex_) =
      0;  // calls of the destination, which run without the lock
  std::deque<Waiting> waiting_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
