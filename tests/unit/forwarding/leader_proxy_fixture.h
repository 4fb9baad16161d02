#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/forwarding/leader_proxy.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_reply.h"
#include "peer/raft_ids.h"

namespace rqlite::forwarding {

inline constexpr std::size_t kAtOnce = 4;

// Requests stay in flight until the test ends them.
class FakeDependencies final : public LeaderProxy::Dependencies, public Scheduler {
 public:
  // A copy of a request.
  struct Sent {
    raft::RaftId to;
    std::string body;
    std::optional<command::Origin> origin;
    Nanos timeout{};
    bool new_connection = false;
    std::shared_ptr<net::Reply> reply;
    std::shared_ptr<RelayedRequest> request;
    bool is_given_up = false;
  };

  std::optional<replica::Leader> leader() override { return leader_; }
  net::CallHandle send(Sent copy) {
    sent_.push_back(std::move(copy));
    net::CallHandle handle([this, at = sent_.size() - 1] { sent_[at].is_given_up = true; });
    if (const auto next = std::exchange(during_send_, nullptr)) next();
    return handle;
  }
  bool later(Nanos delay, std::function<void()> work) override {
    if (!is_open_) return false;
    waiting_.emplace_back(delay, std::move(work));
    return true;
  }

  void leads(raft::RaftId id) { leader_ = replica::Leader{id, {}, id == kSelf}; }
  void no_node_leads() { leader_.reset(); }
  // Answers the copy that was sent last.
  void answer(std::string body) {
    const Sent last = std::move(sent_.back());
    sent_.back() = {};
    last.reply->send(net::Response::json(std::move(body)));
  }
  // The node that got the last copy reports a failure.
  void fail(Code code, std::string text = "why") { fail({.why = {code, std::move(text)}}); }
  void fail(const Failure& failure) {
    const auto request = std::move(sent_.back().request);
    sent_.back().reply = nullptr;
    request->failed(failure);
  }
  // The last copy got no response.
  void lose_connection(Code code, std::string text = "why") {
    fail({.why = {code, std::move(text)}, .lost_connection = true, .sent = code == Code::kUnknown});
  }
  // Runs the next delayed task, and returns its delay.
  Nanos run_next() {
    auto [delay, work] = std::move(waiting_.front());
    waiting_.erase(waiting_.begin());
    work();
    return delay;
  }

  bool is_open_ = true;
  std::function<void()> during_send_;  // runs during the next send()
  std::vector<Sent> sent_;
  std::vector<std::pair<Nanos, std::function<void()>>> waiting_;

 private:
  std::optional<replica::Leader> leader_;
};

class LeaderProxyTest : public testing::Test {
 protected:
  // Like a cluster: nothing is in flight any more when the proxy is destroyed.
  ~LeaderProxyTest() override {
    deps_.is_open_ = false;
    here_.clear();
    deps_.waiting_.clear();
    deps_.sent_.clear();
  }

  // A request that this node was asked to run itself.
  struct Here {
    std::string body;
    std::optional<command::Origin> origin;
    std::shared_ptr<net::Reply> reply;
    ClientRequest::OnFailure on_rejected;
  };
  class FakeRequest final : public ClientRequest {
   public:
    FakeRequest(LeaderProxyTest& test, std::string body, std::shared_ptr<net::Reply> reply)
        : test_(test), body_(std::move(body)), reply_(std::move(reply)) {}
    net::CallHandle send(const replica::Leader& to, const Copy& copy,
                         std::shared_ptr<RelayedRequest> relayed) override {
      return test_.deps_.send({to.id, body_, copy.origin, copy.timeout, copy.new_connection, reply_,
                               std::move(relayed)});
    }
    void run_here(const std::optional<command::Origin>& origin, OnFailure rejected) override {
      test_.here_.push_back({body_, origin, reply_, std::move(rejected)});
    }
    void fail(const Status& why) override { reply_->send(net::Response::text(500, why.text())); }

   private:
    LeaderProxyTest& test_;
    const std::string body_;
    const std::shared_ptr<net::Reply> reply_;
  };
  std::shared_ptr<FakeReply> forward(std::string body, const RetryPolicy::Terms& terms,
                                     RequestKind kind = RequestKind::kExecute) {
    auto reply = std::make_shared<FakeReply>();
    proxy_.forward(kind, terms, std::make_unique<FakeRequest>(*this, std::move(body), reply));
    return reply;
  }
  std::shared_ptr<FakeReply> write(std::string body, Nanos timeout = std::chrono::seconds(30)) {
    return forward(std::move(body), {.repeat = Repeat::kWrite, .timeout = timeout});
  }
  // A read whose client waits this long.
  std::shared_ptr<FakeReply> read(Nanos within = std::chrono::seconds(30)) {
    return forward("q", {.repeat = Repeat::kRead, .within = within}, RequestKind::kQuery);
  }
  std::shared_ptr<FakeReply> remove_node() {
    return forward("r", {.repeat = Repeat::kCommand}, RequestKind::kRemoveNode);
  }
  static std::string text_of(const FakeReply& reply) {
    return reply.response_ ? reply.response_->body : "no answer";
  }

  FakeClock clock_;
  FakeDependencies deps_;
  dedup::OriginNumbers numbers_{kSelf, 7};
  Counters counters_;
  LeaderProxy proxy_{
      deps_,
      deps_,
      numbers_,
      counters_,
      clock_,
      {.retry = {std::chrono::seconds(5), std::chrono::milliseconds(50)}, .at_once = kAtOnce}};
  std::vector<Here> here_;
};

}  // namespace rqlite::forwarding
