#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/mcp/tools.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/top_list.h"
#include "common/json/json_tree.h"
#include "common/net/message.h"
#include "storage/execution/running_request.h"
#include "storage/execution/slow_log.h"

namespace rqlite::http {

class LocalNode;

// The error of a read that an operator or its sender has ended.
inline constexpr const char* kStopped = "the statement was stopped";

// Who causes the load: counts writes by user and client address, lists the requests that run, and
// logs those that take long. Each node knows its own clients, and the nodes that forward to it.
//
// Thread-safe.
class Activity {
 public:
  // The clock must outlive it.
  Activity(const Clock& clock, execution::SlowLog slow_log);

  // Counts a write. `user`: as in watch().
  void note_write(const net::Request& request, std::string_view user) EXCLUDES(mutex_);
  // Returns the reply to use for `request`: if that takes long, it is logged with its `user`, empty
  // without a login.
  [[nodiscard]] std::shared_ptr<net::Reply> watch(const net::Request& request,
                                                  std::string_view user,
                                                  std::shared_ptr<net::Reply> reply) const;

  // What the list of running requests says about one. Made before the request is handled, because
  // its body is gone afterwards. Most requests have their answer by then, and are not listed.
  class Head {
   public:
    Head(const net::Request& request, std::string_view user,
         const std::shared_ptr<net::Reply>& reply);

   private:
    friend Activity;
    std::weak_ptr<net::Reply> reply_;
    std::string user_;
    std::string client_;
    std::string key_;  // for idempotency
    bool is_forwarded_;
    const mcp::Tool* tool_ = nullptr;  // that has made the request
    std::array<char, 4096> start_;     // of the body, or of the parameter `q`
    std::size_t bytes_;
  };
  // Lists the request until it is answered.
  void list_if_running(const Head& head) EXCLUDES(mutex_);
  // The running requests and the slowest statements, as `GET /activity` shows them.
  [[nodiscard]] json::JsonTree report(
      const std::optional<execution::RunningRequest::Report>& applying = {}) EXCLUDES(mutex_);
  // Ends a running read.
  enum class Stop { kDone, kImpossible, kUnknown };
  Stop stop(std::uint64_t id) EXCLUDES(mutex_);
  // Ends the read that `user` has sent with this idempotency key. Returns whether there was one.
  bool stop_read(std::string_view user, std::string_view key) EXCLUDES(mutex_);

  // The users and addresses with most writes.
  [[nodiscard]] std::vector<TopList::Entry> writers() EXCLUDES(mutex_);
  [[nodiscard]] const execution::SlowLog& slow_log() const { return slow_log_; }

 private:
  struct Running {
    std::uint64_t id;
    std::weak_ptr<net::Reply> reply;  // expires when the request is answered
    TimePoint began;
    std::string user;
    std::string client;
    std::string key;
    bool is_forwarded;
    const mcp::Tool* tool;
    Bytes start;
  };
  void forget_answered() REQUIRES(mutex_);

  const Clock& clock_;
  const execution::SlowLog slow_log_;
  Mutex mutex_;
  TopList writes_ GUARDED_BY(mutex_);
  // It begins with the time in microseconds, so that an id from before a restart, or from another
  // node, names no other request here.
  std::uint64_t last_id_ GUARDED_BY(mutex_);
  std::vector<Running> running_ GUARDED_BY(mutex_);  // by id; some may be answered
  std::size_t sweep_at_ GUARDED_BY(mutex_) = 0;      // the size at which those are removed
};

// GET /activity: report(). POST /activity?stop=ID: ends a running read.
void activity(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// GET and POST /slow-query: shows or sets the threshold of the slow log.
void slow_query(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// The first statement in the body of a request, or in its parameter `q`, for people.
std::string first_statement(const net::Request& request);

}  // namespace rqlite::http
