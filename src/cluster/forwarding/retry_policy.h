#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "storage/raft/types.h"
#include "storage/replica/members/cluster_view.h"

namespace rqlite::forwarding {

// How often a request may be sent.
enum class Repeat : std::uint8_t {
  kWrite,    // as often as needed: the state machine applies only the first copy
  kRead,     // likewise
  kCommand,  // until the leader may have received it
  kOnce,     // likewise, but only to the present leader
};

// Why a request, or one copy of it, got no response.
struct Failure {
  // kUnknown: the request may have been executed.
  Status why;
  // The connection ended without a response. `sent`: some of the request had left this node.
  bool lost_connection = false;
  bool sent = false;
};

// Whether a request that this node began as the leader has failed only because it hands over or no
// longer leads. Then it is not in the log, and the next leader may take it. `leads_on`: as
// replica::ClusterMember says after the failure.
bool is_for_next_leader(const Status& why, bool leads_on);

// Decides what happens next to one client request that the leader must answer: it is sent to the
// leader, handled by this node if it leads, delayed, or failed.
//
// A request moves on to the next leader. At one leader, it is repeated at once after a lost
// connection, because a leader that has restarted leaves dead connections behind.
//
// Pure: callers pass in the time and the leader. Not thread-safe.
class RetryPolicy {
 public:
  using Leader = replica::Leader;

  struct Options {
    // How long to look for another leader after the first failure, and how often.
    Nanos patience{std::chrono::seconds(5)};
    Nanos pause{std::chrono::milliseconds(50)};
  };
  struct Terms {
    Repeat repeat = Repeat::kWrite;
    // For each response, and for connecting. A write whose response was lost gets the same time
    // again, to learn its outcome.
    Nanos timeout{std::chrono::seconds(30)};
    // The request is not repeated once it is this old.
    Nanos within = Nanos::max();
    // Attempts at one leader over kept connections. One over a new connection follows.
    int attempts = 1;
    bool needs_new_connection = false;
  };

  enum class Action : std::uint8_t { kSend, kRunHere, kWait, kFail };
  struct Step {
    Action action = Action::kFail;
    Leader to = {};               // kSend
    int number = 0;               // kSend: of this copy, from 1
    Nanos timeout{};              // kSend: of this copy
    bool new_connection = false;  // kSend
    Nanos delay{};                // kWait: until begin() is due
    Status why = {};              // kWait and kFail: what to tell the client if nothing else comes
  };

  RetryPolicy(const Terms& terms, const Options& options, TimePoint now);

  // The first step, and the one after kWait.
  Step begin(const std::optional<Leader>& leader, TimePoint now);
  // The step after a failure.
  Step failed(const Failure& failure, const std::optional<Leader>& leader, TimePoint now);
  // The last step: the client gets no other response than this failure.
  [[nodiscard]] Step end(const Status& why) const;

  // The leader is now `leader`. Returns true if the copy that was sent last is to be given up. Only
  // the node that received a request that must not be repeated knows its outcome.
  bool leader_changed(raft::RaftId leader);
  // The copy that was sent last is given up: it is not repeated at the same leader.
  void give_up() { is_given_up_ = true; }
  [[nodiscard]] bool is_given_up() const { return is_given_up_; }
  // Number of copies sent so far.
  [[nodiscard]] int sent() const { return sent_; }

  // Whether an earlier copy may have been executed.
  [[nodiscard]] bool is_in_doubt() const { return unknown_.has_value(); }

  // The request waits for a permit while there is a leader: the search for one begins anew.
  void restart_patience() { until_.reset(); }
  // Until when it may wait for a permit.
  [[nodiscard]] TimePoint permit_deadline() const { return std::min(permit_until_, ends_); }

 private:
  [[nodiscard]] bool may_repeat() const {
    return terms_.repeat == Repeat::kWrite || terms_.repeat == Repeat::kRead;
  }
  [[nodiscard]] bool may_reconnect(const Failure& failure, TimePoint now) const;
  [[nodiscard]] bool may_try_again(const Status& why, bool has_next_leader, TimePoint now) const;
  Step send(Nanos timeout, bool new_connection);

  const Terms terms_;
  const Options options_;
  const TimePoint permit_until_;
  const TimePoint due_;   // deadline of the response
  const TimePoint ends_;  // no repetition after this
  int sent_ = 0;

  Leader tried_;                    // the last one
  int sent_to_it_ = 0;              // copies, in this attempt
  TimePoint attempt_ends_;          // of all copies to it
  bool may_resend_ = false;         // to it, even if it may have received the request
  bool is_given_up_ = false;        // the copy that it has
  std::optional<Status> unknown_;   // the first unknown outcome of a write
  std::optional<TimePoint> until_;  // no repetition after this; set by the first failure
};

}  // namespace rqlite::forwarding
