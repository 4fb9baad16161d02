#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <functional>
#include <utility>

namespace rqlite::net {

// The event loop of a lane. The tasks of one reply run in order, and never inside post().
//
// They usually wait for the next turn of the event loop. The responses to requests that arrived
// together then leave together, and wake a waiting client once. A request that arrived alone would
// only pay an epoll_wait() for each turn, so its tasks can be held and run right after its handler.
class LaneLoop {
 public:
  [[nodiscard]] boost::asio::io_context& io() noexcept { return io_; }

  // Any thread may call this.
  template <typename Task>
  void post(const void* reply, Task task) {
    if (held_reply_ == reply) {
      if (io_.get_executor().running_in_this_thread() && !held_) {
        held_ = std::move(task);
        return;
      }
      held_reply_ = nullptr;  // later tasks must not overtake this one
    }
    boost::asio::post(io_, std::move(task));
  }

  // The lane's thread calls both, in the same turn of its loop.
  void hold(const void* reply) { held_reply_ = reply; }
  void run_held() {
    // A longer chain of tasks must let other connections have their turn.
    constexpr int kInARowMax = 3;
    for (int count = 1; held_; count++) {
      if (count == kInARowMax) held_reply_ = nullptr;
      std::exchange(held_, {})();
    }
    held_reply_ = nullptr;
  }

 private:
  std::atomic<const void*> held_reply_{nullptr};  // only compared: it may be destroyed
  std::move_only_function<void()> held_;          // touched only by the lane's thread
  boost::asio::io_context io_{1};  // last: it destroys the last replies, which post tasks
};

}  // namespace rqlite::net
