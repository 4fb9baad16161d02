#include "cluster/membership/membership_changer.h"

#include <optional>
#include <utility>
#include <vector>

#include "common/base/pause.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;

constexpr auto kTryAgain = 20ms;

}  // namespace

Status stopping() { return {Code::kUnavailable, "shutting down"}; }

Status MembershipChanger::leads() {
  const std::optional<replica::Leader> leader = membership_log_.leader();
  if (!leader) return {Code::kNoLeader, "leader not found"};
  if (!leader->is_self) return {Code::kNotLeader, "not leader"};
  // A new leader's log may hold committed changes that are not applied here yet. A decision without
  // them could add a removed member again.
  const raft::Term term = membership_log_.raft_status().term;
  if (term == known_term_) return {};
  RETURN_IF_ERROR(confirm());
  known_term_ = term;
  return {};
}

Status MembershipChanger::confirm() {
  // Passes on the index at which the leader was confirmed.
  class Confirmation final : public raft::Read {
   public:
    explicit Confirmation(std::function<void(const Result<raft::Index>&)> to)
        : to_(std::move(to)) {}
    void ready(raft::Index index) override { to_(index); }
    void failed(const Status& why) override { to_(why); }

   private:
    const std::function<void(const Result<raft::Index>&)> to_;
  };
  const TimePoint deadline = clock_.now() + timeout_;
  const Awaited<Result<raft::Index>> confirmed(pause_);
  membership_log_.confirm(std::make_unique<Confirmation>(confirmed.taker()));
  const std::optional<Result<raft::Index>> index = confirmed.wait_until(deadline);
  if (!index) {
    if (pause_->is_stopped()) return stopping();
    return {Code::kDeadline, "no majority confirms that this node leads"};
  }
  if (!index->ok()) return index->error();
  const Awaited<Status> applied(pause_);
  membership_log_.when_applied(**index, deadline - clock_.now(), applied.taker());
  return applied.wait_until(TimePoint::max()).value_or(stopping());
}

Status MembershipChanger::change(raft::ChangeKind kind, const replica::MembershipChange& change) {
  const TimePoint deadline = clock_.now() + timeout_;
  while (true) {
    const Awaited<Status> done(pause_);
    const auto withdraw = membership_log_.change_members(kind, change, done.taker());
    const std::optional<Status> status = done.wait_until(deadline);
    if (!status) {
      // Later, the reasons for the change may no longer hold.
      const bool is_withdrawn = withdraw();
      if (pause_->is_stopped()) return stopping();
      if (is_withdrawn)
        return {Code::kUnavailable, "a long write runs: try again when it has ended"};
      known_term_ = {};  // the change may still be committed
      return {Code::kDeadline, "the change of members takes too long: is there a majority?"};
    }
    if (status->code() == Code::kUnknown) known_term_ = {};  // likewise
    // Another change is in progress.
    if (status->code() != Code::kUnavailable || clock_.now() >= deadline) return *status;
    if (!pause_->sleep(kTryAgain)) return stopping();
  }
}

Status MembershipChanger::make_known() {
  const TimePoint deadline = clock_.now() + timeout_;
  const Awaited<Status> done(pause_);
  membership_log_.put_barrier(done.taker());
  if (const std::optional<Status> status = done.wait_until(deadline)) return *status;
  if (pause_->is_stopped()) return stopping();
  return {Code::kDeadline, "the other members take too long to learn of it: is there a majority?"};
}

replica::Consensus::Matches MembershipChanger::matches(
    const replica::Membership& membership) const {
  std::vector<raft::RaftId> ids;
  for (const auto& [id, entry] : membership.entries()) ids.push_back(id);
  const Awaited<replica::Consensus::Matches> found(pause_);
  membership_log_.matches(std::move(ids), found.taker());
  return found.wait_until(TimePoint::max()).value_or(replica::Consensus::Matches());
}

}  // namespace rqlite::membership
