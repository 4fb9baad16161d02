#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/memory_budget.h"
#include "common/base/mutex.h"
#include "common/net/message.h"

namespace rqlite::net {

// The server's end of a WebSocket (RFC 6455) for text messages.
//
// A message takes memory only as its bytes arrive. A client that is slow to send the rest of one,
// or to read one, is disconnected, by the timeouts of ServerLimits.
//
// Threads: the connection's, except for stop_receiving(). Callbacks come on it, and later. The
// operations in flight own the socket.
class WebSocket {
 public:
  enum class CloseCode : std::uint16_t {
    kGoingAway = 1001,
    kProtocolError = 1002,
    kNotText = 1003,
    kPolicy = 1008,
    kTooBig = 1009,
    kTryAgain = 1013,
  };
  struct Limit {
    std::size_t bytes = 0;  // a larger message closes the socket as soon as it is announced
    std::optional<std::chrono::seconds> timeout = std::nullopt;  // for the message to begin
  };

  virtual ~WebSocket() = default;
  // Calls `then` with the next message, or with nullopt if no more will come. One call at a time.
  virtual void receive(const Limit& limit,
                       std::move_only_function<void(std::optional<Bytes>)> then) = 0;
  // Calls `then` when the message is written or dropped.
  virtual void send(Bytes text, std::move_only_function<void()> then) = 0;
  // Closes after the messages so far. Only the first call counts. `reason` may be shortened.
  virtual void close(CloseCode code, std::string_view reason) = 0;
  // Runs `work` after `delay`, even if the socket has closed.
  virtual void post_after(std::chrono::milliseconds delay,
                          std::move_only_function<void()> work) = 0;
  // Makes receive() report that no more will come. Sending still works.
  virtual void stop_receiving() = 0;
};

// Accepts the WebSockets of a server, and ends them before it stops. Must outlive the server.
//
// Thread-safe.
class WebSockets {
 public:
  struct Options {
    // They never give way to new connections, so they must leave places for these.
    std::size_t open_max = 1024;
    MemoryBudget* budget = nullptr;  // for large messages; null: no limit
  };
  explicit WebSockets(const Options& options) : options_(options) {}

  static bool is_handshake(const Request& request);
  // Answers a handshake, with the first of `subprotocols` that the client offers, if it offers any.
  // Calls `then` on the connection's thread, unless it refuses the handshake or that fails.
  void accept(const Request& request, Reply& reply, std::span<const std::string_view> subprotocols,
              std::function<void(std::shared_ptr<WebSocket>)> then) EXCLUDES(mutex_);

  // Calls WebSocket::stop_receiving() for all, and refuses further handshakes.
  void stop_receiving() EXCLUDES(mutex_);
  // Blocks until all are closed, or for `timeout`.
  void await_closed(std::chrono::nanoseconds timeout) EXCLUDES(mutex_);

 private:
  // Reserves a place, until the result is released. Null if there is none.
  std::shared_ptr<const std::uint64_t> take_place() EXCLUDES(mutex_);
  // Returns false if the server stops.
  bool enter(std::uint64_t place, const std::shared_ptr<WebSocket>& socket) EXCLUDES(mutex_);

  const Options options_;
  MemoryBudget no_limit_;

  Mutex mutex_;
  CondVar closed_;
  std::map<std::uint64_t, std::weak_ptr<WebSocket>> places_ GUARDED_BY(mutex_);
  std::uint64_t last_place_ GUARDED_BY(mutex_) = 0;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::net
