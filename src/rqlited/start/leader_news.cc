#include "rqlited/start/leader_news.h"

#include <chrono>
#include <cstddef>
#include <utility>

#include "cluster/peer/fetch_all.h"
#include "cluster/peer/peer_protocol.h"

namespace rqlite::rqlited {
namespace {

constexpr std::chrono::seconds kNewsWithin{2};
constexpr std::size_t kNewsBytesMax = 64 << 10;

LeaderNews news_in(const net::CallResult& result) {
  if (!result.response.ok()) return LeaderNews::kNothing;
  const net::ClientResponse& response = *result.response;
  if (response.status == 200) return LeaderNews::kLeader;
  switch (peer::failure_of(response.status, response.headers, response.body).code()) {
    case Code::kNotLeader:
      return LeaderNews::kLeader;
    case Code::kNoLeader:
      return LeaderNews::kNone;
    default:
      return LeaderNews::kNothing;
  }
}

}  // namespace

std::vector<LeaderNews> ask_for_leader(net::Client& client,
                                       const std::vector<std::string>& addresses,
                                       const std::string& cluster_id,
                                       const std::function<bool()>& stop_is_wanted) {
  std::vector<net::Call> calls;
  for (const std::string& address : addresses) {
    // Only a leader answers this; the others say why they do not.
    calls.push_back({.address = address,
                     .target = std::string(peer::kAppliedPath) + "?index=0",
                     .headers = {{std::string(peer::kClusterHeader), cluster_id}},
                     .timeout = kNewsWithin,
                     .connect_timeout = kNewsWithin});
  }
  std::vector<LeaderNews> news;
  for (const net::CallResult& each :
       peer::fetch_all(client, std::move(calls), kNewsBytesMax, kNewsWithin, stop_is_wanted)) {
    news.push_back(news_in(each));
  }
  return news;
}

}  // namespace rqlite::rqlited
