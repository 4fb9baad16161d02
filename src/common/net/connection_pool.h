#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/net/client.h"
#include "common/net/socket.h"

namespace rqlite::net {

// An outgoing connection.
struct Link {
  std::unique_ptr<Socket> socket;
  std::string between;               // "127.0.0.1:41234->127.0.0.1:4002": our end, and the peer's
  boost::beast::flat_buffer buffer;  // bytes read but not yet parsed
};

// Idle connections by address, and statistics about all connections.
//
// Guarantees: a connection from take() was open a moment ago, and had nothing to read. Bounds: on
// the idle connections per address, and on their idle time. take() prefers the newest; the oldest
// is closed first. Threads: only that of `io`, which must outlive the pool; report() is
// thread-safe.
class ConnectionPool {
 public:
  struct Limits {
    std::size_t idle_max;  // per address
    std::chrono::nanoseconds idle_time_max;
  };
  ConnectionPool(boost::asio::io_context& io, Limits limits);

  // Returns an open connection or null. Closes the dead ones that it finds.
  std::unique_ptr<Link> take(const std::string& address);
  // Stores a connection that can serve another request. Its buffer must be empty.
  void keep(const std::string& address, std::unique_ptr<Link> link);
  // Closes all idle connections.
  void clear();

  void count_dial(const std::string& address, bool succeeded);
  // Counts a call with Call::fresh.
  void count_fresh(const std::string& address);
  // Counts a call that timed out.
  void count_timeout(const std::string& address, bool sending);
  // A connection was closed or handed over.
  void count_end(const std::string& address);
  [[nodiscard]] std::vector<ClientReport> report() const EXCLUDES(mutex_);

 private:
  struct Idle {
    std::unique_ptr<Link> link;
    TimePoint since;
  };
  using Counts = std::map<std::string, ClientReport>;

  // Closes the connection that was idle longest.
  void drop_oldest(const std::string& address, std::deque<Idle>& idle);
  static void close(std::unique_ptr<Link> link);
  // Runs sweep() at `when`, which closes connections that were idle too long.
  void sweep_later(TimePoint when);
  void sweep();
  template <typename Change>
  void count(const std::string& address, Change change) EXCLUDES(mutex_);

  const Limits limits_;
  std::map<std::string, std::deque<Idle>> idle_;  // the oldest first; no deque is empty
  boost::asio::steady_timer sweep_;
  bool sweeping_ = false;

  mutable Mutex mutex_;
  Counts counts_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::net
