#include "cluster/forwarding/retry_policy.h"

#include <algorithm>

namespace rqlite::forwarding {
namespace {

// Whether a repetition, here or at another node, may succeed.
bool may_pass(Code code) {
  switch (code) {
    case Code::kNotLeader:
    case Code::kNoLeader:
    case Code::kUnavailable:
    case Code::kUnknown:
      return true;
    case Code::kOk:
    case Code::kDeadline:  // from the leader: the statements were too slow
    case Code::kInvalid:
    case Code::kTooLarge:
    case Code::kFull:
    case Code::kDiskFull:
    case Code::kFailed:
    case Code::kSuperseded:
    case Code::kDenied:
      return false;
  }
  return false;
}

}  // namespace

bool is_for_next_leader(const Status& why, bool leads_on) {
  return why.code() == Code::kNotLeader || why.code() == Code::kNoLeader ||
         (why.code() == Code::kUnavailable && !leads_on);
}

RetryPolicy::RetryPolicy(const Terms& terms, const Options& options, TimePoint now)
    : terms_(terms),
      options_(options),
      permit_until_(later(now, terms.timeout)),
      due_(terms.repeat == Repeat::kWrite ? later(permit_until_, terms.timeout) : permit_until_),
      ends_(std::min(due_, later(now, terms.within))) {}

RetryPolicy::Step RetryPolicy::begin(const std::optional<Leader>& leader, TimePoint now) {
  is_given_up_ = false;
  if (!leader) return failed({{Code::kNoLeader, "leader not found"}}, leader, now);
  tried_ = *leader;
  if (leader->is_self) {
    if (terms_.repeat == Repeat::kOnce) return end({Code::kNotLeader, "the leader has changed"});
    return {.action = Action::kRunHere};
  }
  // After a failure, a read only gets what is left of its patience, for one copy.
  const bool is_last_chance = until_ && terms_.repeat != Repeat::kWrite;
  const Nanos left = std::max(Nanos((is_last_chance ? *until_ : due_) - now), options_.pause);
  const Nanos timeout = std::min(terms_.timeout, left);
  attempt_ends_ = later(now, timeout);
  may_resend_ = may_repeat() && !is_last_chance;
  sent_to_it_ = 0;
  return send(timeout, terms_.needs_new_connection);
}

RetryPolicy::Step RetryPolicy::send(Nanos timeout, bool new_connection) {
  sent_++;
  sent_to_it_++;
  return {.action = Action::kSend,
          .to = tried_,
          .number = sent_,
          .timeout = timeout,
          .new_connection = new_connection};
}

bool RetryPolicy::may_reconnect(const Failure& failure, TimePoint now) const {
  if (!failure.lost_connection || is_given_up_) return false;
  if (failure.sent && !may_resend_) return false;
  return sent_to_it_ <= terms_.attempts && now < std::min(attempt_ends_, ends_);
}

RetryPolicy::Step RetryPolicy::failed(const Failure& failure, const std::optional<Leader>& leader,
                                      TimePoint now) {
  const Status& why = failure.why;
  // The failure of a later copy says nothing about an earlier one.
  if (why.code() == Code::kUnknown && terms_.repeat == Repeat::kWrite && !unknown_) unknown_ = why;
  // The last copy to a leader uses a new connection, which cannot be stale.
  if (may_reconnect(failure, now)) {
    return send(attempt_ends_ - now, sent_to_it_ == terms_.attempts);
  }
  if (!until_) {
    until_ = std::min(later(now, std::min(options_.patience, terms_.timeout)), ends_);
  }
  const bool has_next_leader = leader && leader->id != tried_.id;
  Step step = end(why);
  if (may_try_again(why, has_next_leader, now)) {
    step.action = Action::kWait;
    step.delay = has_next_leader ? Nanos(0) : options_.pause;
  }
  return step;
}

bool RetryPolicy::may_try_again(const Status& why, bool has_next_leader, TimePoint now) const {
  if (now >= *until_ || terms_.repeat == Repeat::kOnce) return false;
  if (why.code() == Code::kUnknown) return may_repeat();
  // A leader whose disk is full may hand over. The next one knows the outcome of a copy that is in
  // the log.
  if (why.code() == Code::kDiskFull) return has_next_leader || unknown_;
  return may_pass(why.code());
}

RetryPolicy::Step RetryPolicy::end(const Status& why) const {
  return {.action = Action::kFail, .why = unknown_ ? *unknown_ : why};
}

bool RetryPolicy::leader_changed(raft::RaftId leader) {
  if (!may_repeat() || tried_.id == leader) return false;
  is_given_up_ = true;
  return true;
}

}  // namespace rqlite::forwarding
