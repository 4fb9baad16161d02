#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "common/base/clock.h"
#include "common/net/message.h"

namespace rqlite::http {

// A request that outlives the call of its handler, with its reply and its deadline. Its headers
// stay valid for as long as this object exists.
//
// One thread uses it at a time, except for the refusals. Return to the connection's thread with
// reply()->post().
class PendingRequest {
 public:
  PendingRequest(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply)
      : node_(node),
        request_(std::move(request)),
        headers_(request_.headers->keep()),
        reply_(std::move(reply)) {
    request_.headers = headers_.get();
  }

  [[nodiscard]] LocalNode& node() const { return node_; }
  [[nodiscard]] net::Request& request() { return request_; }
  [[nodiscard]] const std::shared_ptr<net::Reply>& reply() const { return reply_; }

  // Returns the end of the parameter `timeout`. Only the first call starts it, so that all waits of
  // a request share it: for the queue, then for an election, then for the leader's response.
  TimePoint start_timeout() {
    if (!deadline_) deadline_ = later(node_.clock().now(), timeout_of(request_.parameters));
    return *deadline_;
  }
  // Nullopt before start_timeout().
  [[nodiscard]] std::optional<TimePoint> deadline() const { return deadline_; }

  // Responds with the error, in the form of the routes that run SQL. Any thread may call it while
  // the request runs.
  void refuse(const Status& why) const { reply_->send(refused(options(), why)); }
  void refuse_write(const Status& why) const { reply_->send(refused_write(options(), why)); }

 private:
  [[nodiscard]] RequestOptions options() const {
    RequestOptions options(request_.parameters, node_.counters());
    options.started = started_;
    return options;
  }

  LocalNode& node_;
  net::Request request_;
  const std::shared_ptr<const net::Headers> headers_;
  const std::shared_ptr<net::Reply> reply_;
  const TimePoint started_ = std::chrono::steady_clock::now();
  std::optional<TimePoint> deadline_;
};

using Pending = std::shared_ptr<PendingRequest>;

inline Pending make_pending(LocalNode& node, net::Request&& request,
                            std::shared_ptr<net::Reply> reply) {
  return std::make_shared<PendingRequest>(node, std::move(request), std::move(reply));
}

}  // namespace rqlite::http
