#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <stop_token>
#include <utility>

#include "api/http/activity.h"
#include "api/http/request_options.h"
#include "common/net/connection_reply.h"
#include "common/net/watch_client.h"
#include "storage/execution/query.h"

namespace rqlite::http {

// The part of a read's response that does not depend on its format: when the read ends early, and
// who hears of a failure.
class ReadReply : public execution::QuerySink {
 public:
  // The read's time would say nothing about the latency of the database.
  void leave_out_of_metrics() { is_measured_ = false; }

  void leave() final {
    to_.reply->stop_switch().connect();
    gone_ = net::watch_client(*to_.reply);
  }
  void reach(BytesView sql) final {
    net::StopSwitch& stop_switch = to_.reply->stop_switch();
    if (stop_switch.is_connected()) stop_switch.set_step(sql.substr(0, kShownSqlBytesMax));
  }
  bool is_wanted() override { return !gone_.stop_requested() && !is_stopped(); }
  void cut_off() final { to_.reply->cut_body(); }
  bool post(std::move_only_function<void()> work) final {
    to_.reply->post(std::move(work));
    return true;
  }

 protected:
  // Larger results are sent while they are read.
  static constexpr std::size_t kPieceBytes = net::Outflow::kPieceBytes;

  explicit ReadReply(Recipient to) : to_(std::move(to)) {}

  [[nodiscard]] const Recipient& to() const { return to_; }
  // Whether an operator has ended the read.
  [[nodiscard]] bool is_stopped() const { return to_.reply->stop_switch().is_on(); }
  // Call it when the read has succeeded.
  void measure() const {
    if (!is_measured_) return;
    const std::chrono::duration<double> took =
        std::chrono::steady_clock::now() - to_.options.started;
    to_.options.counters->read_seconds.add(took.count());
  }
  // Answers a read that has failed as a whole. Precondition: nothing was sent yet.
  void reject(const Status& why) const {
    to_.on_rejected ? to_.on_rejected(why) : to_.reply->send(refused(to_.options, why));
  }

 private:
  static constexpr std::size_t kShownSqlBytesMax = 4096;  // in the list of running requests

  const Recipient to_;
  bool is_measured_ = true;
  std::stop_token gone_;  // of the client; empty until leave()
};

}  // namespace rqlite::http
