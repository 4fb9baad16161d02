#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <string_view>

#include "base/mutex.h"
#include "net/socket.h"

namespace rqlite::net {

// Lets any thread send the response to a connection's current request while the connection's own
// thread only waits for it. Waking that thread would take longer than sending the response.
//
// Only for a request that is alone on the thread. The responses to several leave together, so that
// the next requests arrive together and share a sync.
class DirectAnswer {
 public:
  // How many connections of a thread have asked for permission since one got it. They share this.
  using Asked = std::atomic<int>;
  explicit DirectAnswer(Asked& asked) : asked_(&asked) {}
  // The connection moves to another thread. Precondition: the permission is withdrawn.
  void share_with(Asked& asked) { asked_ = &asked; }

  // On the connection's thread: from now on any thread may use the socket for one response, until
  // withdraw(). Returns false if another connection has asked before.
  [[nodiscard]] bool allow() EXCLUDES(mutex_);
  // Returns whether a whole response was sent since allow().
  bool withdraw() EXCLUDES(mutex_);

  // From any thread.
  [[nodiscard]] bool is_allowed() EXCLUDES(mutex_);
  // Sends what is possible at once, and ends the permission. Returns the number of bytes sent;
  // nullopt if sending is not allowed. The connection's thread must send the rest, if any.
  std::optional<std::size_t> send(Socket& socket, std::string_view response) EXCLUDES(mutex_);

 private:
  enum class State { kForbidden, kAllowed, kSent };

  Asked* asked_;  // other threads use it only with the permission
  Mutex mutex_;   // held while another thread uses the socket
  State state_ GUARDED_BY(mutex_) = State::kForbidden;
};

}  // namespace rqlite::net
