#include "cluster/membership/joiner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "cluster/peer/fetch_all.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/duration.h"
#include "common/base/log.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kBytesMax = 1 << 20;

constexpr int kRequestsMax = 10;   // to follow redirects to the leader
constexpr auto kAskAgain = 100ms;  // while the leader waits for this node to catch up
constexpr std::size_t kJoinAnswerBytesMax = 64 << 10;

using Joined = Joiner::Result::Kind;

constexpr Nanos kBeforeTheFirst = 1ms;

}  // namespace

Status check_join_addresses(net::Client& client, std::vector<std::string>& addresses,
                            std::chrono::nanoseconds patience,
                            const std::function<bool()>& stop_is_wanted) {
  const auto ask_all = [&](const std::vector<std::string>& whom, std::string_view target) {
    std::vector<net::Call> calls;
    for (const std::string& address : whom) {
      calls.push_back({.address = address, .target = std::string(target), .timeout = patience});
    }
    return peer::fetch_all(client, std::move(calls), kBytesMax, patience, stop_is_wanted);
  };
  std::vector<std::string> odd;  // answer, but not as nodes do
  std::vector<std::string> left;
  const std::vector<net::CallResult> nodes = ask_all(addresses, peer::kIdentityPath);
  for (std::size_t i = 0; i < addresses.size(); i++) {
    const bool answered = nodes[i].response.ok();
    if (answered && nodes[i].response->status == 200) continue;
    if (answered) odd.push_back(addresses[i]);
    left.push_back(addresses[i]);
  }
  const std::vector<net::CallResult> apis = ask_all(odd, "/status");
  for (std::size_t i = 0; i < odd.size(); i++) {
    // A port that expects TLS answers 400 to every request in clear.
    if (!apis[i].response.ok() || apis[i].response->status == 400) continue;
    return {Code::kInvalid,
            "join address " + odd[i] + " appears to be serving HTTP when it should be Raft"};
  }
  addresses = std::move(left);
  return {};
}

bool Joiner::pause(Nanos time) {
  return !options_.stop_is_wanted() && sleeper_.sleep(time) && !options_.stop_is_wanted();
}

Joiner::Result Joiner::join(const std::vector<std::string>& addresses) {
  for (int round = 1;; round++) {
    Result result = join_once(addresses);
    if (result.outcome != Result::Kind::kFailed) return result;
    if (round >= options_.attempts) {
      log("cluster-join", "failed to join cluster at [{}], after {} attempt(s)",
          fmt::join(addresses, " "), round);
      return {Result::Kind::kFailed, "", "failed to join cluster"};
    }
    log("cluster-join", "failed to join cluster at [{}], sleeping {} before retry",
        fmt::join(addresses, " "), format_duration(options_.interval));
    if (!pause(options_.interval)) return {Result::Kind::kStopped, "", "join operation canceled"};
  }
}

Joiner::Result Joiner::join_once(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    Result result = ask(address);
    if (result.outcome == Result::Kind::kJoined) {
      log("cluster-join", "successfully joined cluster at {}", address);
    }
    if (result.outcome != Result::Kind::kFailed) return result;
    log("cluster-join", "failed to join via node at {}: {}", address, result.text);
    if (options_.takes_part()) {
      log("cluster-join", "this node is a member already, and its cluster has a leader");
      return {Result::Kind::kJoined, address, ""};
    }
  }
  return {Result::Kind::kFailed, "", "failed to join cluster"};
}

Joiner::Result Joiner::ask(const std::string& address) {
  if (const Status fits = options_.check_node(address); !fits.ok())
    return {Result::Kind::kFailed, address, fits.text()};
  std::string at = address;
  bool asks_again = false;
  for (int requests = 1; !options_.stop_is_wanted(); requests++) {
    peer::JoinRequest request = make_request_();
    request.asks_again = asks_again;
    net::HeaderFields headers = options_.login;
    if (!request.cluster_id.empty()) {
      std::ranges::move(options_.member_headers(), std::back_inserter(headers));
    }
    const net::CallResult result =
        std::move(peer::fetch_all(client_,
                                  {{.address = at,
                                    .method = "POST",
                                    .target = std::string(peer::kJoinPath),
                                    .headers = std::move(headers),
                                    .body = encode(request),
                                    .timeout = options_.timeout}},
                                  kJoinAnswerBytesMax, options_.patience, options_.stop_is_wanted)
                      .front());
    if (options_.stop_is_wanted()) break;
    if (!result.response.ok())
      return {Result::Kind::kFailed, address, result.response.error().text()};
    const std::string text = peer::message_in(result.response->body);
    const auto cluster = net::find_field(result.response->headers, peer::kClusterHeader);
    if (cluster && !cluster->empty()) {
      options_.heard_of(std::string(*cluster), result.response->status < 300);
    }
    switch (result.response->status) {
      case 200:
        return {Result::Kind::kJoined, address, ""};
      case 202:
        // Accepted, and catching up, however long that takes.
        requests = 0;
        asks_again = true;
        (void)pause(kAskAgain);
        continue;
      case 421:
        if (text.empty()) return {Result::Kind::kFailed, address, "no leader"};
        if (requests >= kRequestsMax)
          return {Result::Kind::kFailed, address, "max redirects exceeded"};
        at = text;
        continue;
      case 410:
        // Only this node's own cluster can say so. A node without a cluster has nothing to lose: it
        // was removed before it had any data.
        if (cluster.value_or("").empty() ||
            (!request.cluster_id.empty() && cluster != request.cluster_id)) {
          return {Result::Kind::kFailed, address, "another cluster says: " + text};
        }
        return {Result::Kind::kRemoved, address, text};
      case 401:
        return {Result::Kind::kFailed, address,
                text + (options_.is_named ? "" : " (did you forget to set -join-as?)")};
      default:
        return {Result::Kind::kFailed, address, text};
    }
  }
  return {Result::Kind::kStopped, address, "join operation canceled"};
}

Status BootLoop::run() {
  const TimePoint deadline = later(deps_.clock.now(), options_.timeout);
  for (Nanos wait = kBeforeTheFirst;; wait = wait_time()) {
    if (!deps_.sleeper.sleep(wait)) return {Code::kUnavailable, "boot canceled"};
    if (const std::optional<Status> end = pass()) return *end;
    if (deps_.clock.now() >= deadline) return {Code::kUnavailable, "boot timeout"};
  }
}

Nanos BootLoop::wait_time() {
  const auto spread = static_cast<std::uint64_t>((options_.wait_max - options_.wait_min).count());
  return options_.wait_min + Nanos(random_.below(spread + 1));
}

std::optional<Status> BootLoop::pass() {
  if (deps_.is_done()) {
    log("cluster-bootstrap", "boot operation marked done");
    return Status();
  }
  const Result<std::vector<std::string>> addresses = deps_.find_addresses();
  if (!addresses.ok()) {
    log("cluster-bootstrap", "provider lookup failed {}", addresses.error().text());
    return std::nullopt;
  }
  if (addresses->empty()) return std::nullopt;
  const Joiner::Result joined = deps_.join(*addresses);
  switch (joined.outcome) {
    case Joined::kJoined:
      log("cluster-bootstrap", "succeeded directly joining cluster via node at {} as {}",
          joined.address, options_.wants_vote ? "VOTER" : "NON_VOTER");
      return Status();
    case Joined::kRemoved:
      return invalid("failed to join cluster: " + joined.text);
    case Joined::kFailed:
    case Joined::kStopped:  // the next sleep ends at once
      break;
  }
  if (joined.outcome == Joined::kFailed && deps_.found) deps_.found(*addresses);
  return std::nullopt;
}

}  // namespace rqlite::membership
