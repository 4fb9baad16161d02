#include "rqlited/voter_poll.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/peer/fetch_all.h"
#include "cluster/port/cluster.h"
#include "common/base/text.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {
namespace {

// GET: the node's phase and its commit index, in decimal, with a space between them.
constexpr std::string_view kPhasePath = "/peer/2/phase";
constexpr std::size_t kPhaseBytesMax = 4 << 10;
constexpr Nanos kPhaseTimeout = std::chrono::seconds(1);

struct PhaseReport {
  VoterPoll::Phase phase;
  raft::Index commit;
};

// Nullopt: the voter is down, unreachable, or still starting.
std::optional<PhaseReport> phase_report_in(const net::CallResult& result) {
  if (!result.response.ok()) return std::nullopt;
  // Release 0.8.0 lacks the route. A rolling upgrade must not look like the end of the cluster.
  if (result.response->status == 404) {
    return PhaseReport{VoterPoll::Phase::kServes, raft::Index(UINT64_MAX)};
  }
  std::string_view rest = result.response->body;
  const std::optional<std::uint64_t> phase = to_number(take_until(rest, ' '));
  const std::optional<std::uint64_t> commit = to_number(take_until(rest, ' '));
  if (result.response->status != 200 || !phase || !commit ||
      *phase > std::to_underlying(VoterPoll::Phase::kDrained)) {
    return std::nullopt;
  }
  return PhaseReport{static_cast<VoterPoll::Phase>(*phase), raft::Index(*commit)};
}

}  // namespace

void VoterPoll::note_leader(raft::RaftId leader) {
  if (leader != raft::RaftId()) last_leader_ = leader.value();
}

void VoterPoll::add_route(peer::Routes& routes, replica::Store& store) {
  routes.add("GET", kPhasePath, [this, &store](const net::Request&, const auto& reply) {
    reply->send(peer::content(fmt::format("{} {}", std::to_underlying(phase_.load()),
                                          store.consensus().status().commit.value())));
  });
}

Drain::OtherVoters VoterPoll::ask(port::Cluster& cluster, replica::Store& store) const {
  const raft::Index applied = store.database().applied_index();
  const replica::Membership membership = store.member().membership();
  std::vector<raft::RaftId> asked;
  std::vector<net::Call> calls;
  for (const auto& [id, entry] : membership.entries()) {
    if (!entry.votes || id == store.member().raft_id()) continue;
    asked.push_back(id);
    net::Call& call = calls.emplace_back(net::Call{.address = entry.member.raft_address,
                                                   .target = std::string(kPhasePath),
                                                   .headers = cluster.headers(),
                                                   .timeout = kPhaseTimeout,
                                                   .connect_timeout = kPhaseTimeout});
    // In a rolling restart, an idle connection may lead to a process that has ended.
    call.fresh = true;
  }
  const std::vector<net::CallResult> results = peer::fetch_all(
      cluster.client(), std::move(calls), kPhaseBytesMax, kPhaseTimeout, [] { return false; });
  Drain::OtherVoters voters{.count = asked.size()};
  for (const auto& [id, result] : std::views::zip(asked, results)) {
    const std::optional<PhaseReport> report = phase_report_in(result);
    if (!report) continue;
    voters.responding++;
    if (report->phase == Phase::kServes) voters.serving++;
    if (report->phase == Phase::kDrains) voters.draining++;
    if (id != last_leader()) continue;
    voters.last_leader_responds = true;
    voters.last_leader_serves = report->phase == Phase::kServes && report->commit >= applied;
  }
  return voters;
}

}  // namespace rqlite::rqlited
