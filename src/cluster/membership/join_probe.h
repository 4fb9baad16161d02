#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/net/client.h"

namespace rqlite::membership {

// A request to join, and which nodes answer at the addresses that matter to it. Used by one thread;
// the answers come on others.
class JoinProbe {
 public:
  explicit JoinProbe(peer::JoinRequest request) : request_(std::move(request)) {}

  [[nodiscard]] const peer::JoinRequest& request() const { return request_; }

  // The node that answered at `address`, or an error. Null: there is no answer since `since`, and
  // the next ask() gets one.
  const Result<peer::NodeIdentity>* who_is_at(const std::string& address, TimePoint since = {})
      EXCLUDES(mutex_);

  // When ask() was last called.
  [[nodiscard]] TimePoint last_asked() const { return last_asked_; }

  // Asks all addresses for which who_is_at() returned null, at once. Calls `then` once, on the
  // client's thread, when each has answered or reached `timeout`; who_is_at() must not be called
  // before. `clock` must outlive the client.
  static void ask(const std::shared_ptr<JoinProbe>& probe, net::Client& client, const Clock& clock,
                  std::chrono::nanoseconds timeout, std::function<void()> then);

 private:
  struct Found {
    Result<peer::NodeIdentity> who;
    TimePoint at;
  };

  // Returns whether it is the last answer.
  bool take(const std::string& address, Result<peer::NodeIdentity> who, TimePoint at)
      EXCLUDES(mutex_);

  const peer::JoinRequest request_;
  std::set<std::string> wanted_;  // addresses for the next ask()
  TimePoint last_asked_{};

  Mutex mutex_;
  std::map<std::string, Found> found_ GUARDED_BY(mutex_);
  std::size_t unanswered_ GUARDED_BY(mutex_) = 0;
};

}  // namespace rqlite::membership
