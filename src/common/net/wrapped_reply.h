#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/net/message.h"

namespace rqlite::net {

// Passes every call on to another reply. A subclass overrides the calls that it changes.
class WrappedReply : public Reply {
 public:
  explicit WrappedReply(std::shared_ptr<Reply> reply) : reply_(std::move(reply)) {}

  void send(Response response) override { reply_->send(std::move(response)); }
  void send(std::unique_ptr<ResponseMaker> maker) override { reply_->send(std::move(maker)); }
  std::unique_ptr<BodyStream> begin(Response head) override {
    return reply_->begin(std::move(head));
  }
  void cut_body() override { reply_->cut_body(); }
  void send_events(Response head, std::shared_ptr<EventStream> events) override {
    reply_->send_events(std::move(head), std::move(events));
  }
  void upgrade(std::string protocol, std::vector<std::pair<std::string_view, std::string>> headers,
               Takeover then) override {
    reply_->upgrade(std::move(protocol), std::move(headers), std::move(then));
  }
  void post(std::move_only_function<void()> work) override { reply_->post(std::move(work)); }
  void post_long(std::move_only_function<void()> work) override {
    reply_->post_long(std::move(work));
  }
  void send_after(std::chrono::nanoseconds delay, LateResponse make) override {
    reply_->send_after(delay, std::move(make));
  }
  void on_gone(std::function<void()> gone) override { reply_->on_gone(std::move(gone)); }

 private:
  const std::shared_ptr<Reply> reply_;
};

}  // namespace rqlite::net
