#include "api/http/mcp/tool_reply.h"

#include <atomic>
#include <chrono>
#include <optional>
#include <utility>

#include "common/net/wrapped_reply.h"

namespace rqlite::http {
namespace {

class ToolReply final : public net::WrappedReply, public std::enable_shared_from_this<ToolReply> {
 public:
  ToolReply(std::shared_ptr<net::Reply> reply, OnRouteResponse then)
      : WrappedReply(std::move(reply)), then_(std::move(then)) {}

  // Only the first call counts.
  void answer(const mcp::RouteResponse& response) {
    if (!is_answered_.exchange(true)) then_(response);
  }

  void send(net::Response response) override { answer(mcp::RouteResponse(response)); }
  void send(std::unique_ptr<net::ResponseMaker> maker) override {
    post([self = shared_from_this(), maker = std::move(maker)] { self->send(maker->make()); });
  }
  void send_after(std::chrono::nanoseconds delay, LateResponse make) override {
    WrappedReply::send_after(delay, [weak = weak_from_this(), make = std::move(make)] {
      if (const std::shared_ptr<ToolReply> self = weak.lock()) {
        if (std::optional<net::Response> response = make()) self->send(*std::move(response));
      }
      return std::optional<net::Response>();
    });
  }
  std::unique_ptr<net::BodyStream> begin(net::Response head) override;

 private:
  const OnRouteResponse then_;
  std::atomic<bool> is_answered_{false};
};

class ToolStream final : public net::BodyStream {
 public:
  ToolStream(std::shared_ptr<ToolReply> reply, const net::Response& head)
      : reply_(std::move(reply)), response_(head), is_running_read_(!head.length) {}
  ~ToolStream() override { reply_->send(net::Response::text(502, "the response was interrupted")); }

  bool write(BytesView piece) override {
    response_.append(piece);
    if (!is_running_read_ || !response_.is_full()) return true;
    finish();
    return false;
  }
  void finish() override { reply_->answer(response_); }

 private:
  const std::shared_ptr<ToolReply> reply_;
  mcp::RouteResponse response_;
  // A body of known length is complete on the leader, and its end has the outcome of a write.
  const bool is_running_read_;
};

std::unique_ptr<net::BodyStream> ToolReply::begin(net::Response head) {
  return std::make_unique<ToolStream>(shared_from_this(), head);
}

}  // namespace

std::shared_ptr<net::Reply> make_tool_reply(std::shared_ptr<net::Reply> reply,
                                            OnRouteResponse then) {
  return std::make_shared<ToolReply>(std::move(reply), std::move(then));
}

}  // namespace rqlite::http
