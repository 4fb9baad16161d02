#include "api/http/routing/after_queue.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "cluster/port/cluster.h"
#include "services/queue/write_queue.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::http {
namespace {

constexpr Nanos kBetweenChecks = std::chrono::milliseconds(100);

// One write's wait for the queue. Its state belongs to the connection's thread.
class QueueWait : public std::enable_shared_from_this<QueueWait> {
 public:
  QueueWait(SharedOperation operation, Pending pending, std::function<void()> then)
      : operation_(std::move(operation)), pending_(std::move(pending)), then_(std::move(then)) {}

  void wait() {
    last_queued_ = node_.queue()->flush();
    ticket_ = node_.queue()->when_settled(last_queued_, [self = shared_from_this()] {
      self->pending_->reply()->post([self] { self->go_on(); });
    });
    check_later();
  }

 private:
  void check_later() {
    const Nanos delay = std::min(kBetweenChecks, deadline_ - node_.clock().now());
    pending_->reply()->send_after(delay, [weak = weak_from_this()] {
      const auto self = weak.lock();
      return self ? self->check() : std::nullopt;
    });
  }

  std::optional<net::Response> check() {
    if (!waits_) return std::nullopt;
    const bool is_disk_full = node_.database().may_write().code() == Code::kDiskFull ||
                              node_.queue()->last_failure() == Code::kDiskFull;
    std::optional<net::Response> response = refusal(is_disk_full);
    if (!response) {
      check_later();
      return std::nullopt;
    }
    waits_ = false;
    node_.queue()->stop_waiting(ticket_);
    if (!is_disk_full || !only_deletes()) return response;
    pending_->reply()->post(then_);
    return std::nullopt;
  }

  bool only_deletes() {
    const std::optional<Bytes> encoded = operation_->statements(node_, pending_->request());
    return encoded && !encoded->empty() && replica::only_deletes(command::first_request(*encoded));
  }

  // If the write would have failed with an empty queue too, its client gets that error.
  std::optional<net::Response> refusal(bool is_disk_full) {
    if (is_disk_full) {
      return refused_write({pending_->request().parameters, node_.counters()},
                           {Code::kDiskFull, replica::kOnlyReserveLeft});
    }
    const Code here = node_.database().may_write().code();
    const bool is_late = node_.clock().now() >= deadline_;
    if (here == Code::kNoLeader && (is_late || !node_.cluster()->leader_proxy().expects_leader())) {
      return leader_not_found(node_.counters());
    }
    if (!is_late) return std::nullopt;
    if (node_.queue()->waits_for_dead_letters()) {
      return retry_later(
          "not executed: earlier queued writes wait until this node can write its dead letters. "
          "Free disk space, or remove them at /db/queue/failed");
    }
    return retry_later(
        "not executed: timeout while waiting for earlier queued writes of this node");
  }

  void go_on() {
    if (!std::exchange(waits_, false)) return;
    if (!node_.queue()->is_settled(last_queued_)) {
      return pending_->reply()->send(retry_later("shutting down"));
    }
    then_();
  }

  const SharedOperation operation_;
  const Pending pending_;
  const std::function<void()> then_;
  LocalNode& node_ = pending_->node();
  const TimePoint deadline_ = pending_->start_timeout();
  std::uint64_t last_queued_ = 0;
  std::uint64_t ticket_ = 0;
  bool waits_ = true;
};

}  // namespace

bool has_queued_writes_ahead(const LocalNode& node, const net::Request& request) {
  return node.is_open() && !node.queue()->is_idle() && !request.is_forwarded;
}

void await_queued_writes(SharedOperation operation, Pending pending, std::function<void()> then) {
  std::make_shared<QueueWait>(std::move(operation), std::move(pending), std::move(then))->wait();
}

}  // namespace rqlite::http
