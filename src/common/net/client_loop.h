#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <functional>
#include <string>

#include "common/base/mutex.h"
#include "common/base/thread.h"

namespace rqlite::net {

// The client's thread and its work queue. Shared with callbacks that may outlive the client.
class ClientLoop {
 public:
  explicit ClientLoop(std::string thread_name);
  // Precondition: close() was called.
  ~ClientLoop();
  ClientLoop(const ClientLoop&) = delete;
  ClientLoop& operator=(const ClientLoop&) = delete;

  [[nodiscard]] boost::asio::io_context& io() { return io_; }
  [[nodiscard]] bool is_this_thread() { return io_.get_executor().running_in_this_thread(); }
  // Queues `work` for the thread. Returns false, and never runs it, after close().
  bool post(std::function<void()> work) EXCLUDES(mutex_);
  [[nodiscard]] bool is_closed() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return closed_;
  }
  // Runs `last` as the thread's last work, and waits for its end. Must be called once.
  void close(std::function<void()> last) EXCLUDES(mutex_);

 private:
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  Mutex mutex_;
  bool closed_ GUARDED_BY(mutex_) = false;
  Thread thread_;
};

}  // namespace rqlite::net
