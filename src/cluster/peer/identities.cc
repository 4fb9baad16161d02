#include "cluster/peer/identities.h"

#include <chrono>
#include <cstddef>
#include <ranges>
#include <utility>

#include "cluster/peer/fetch_all.h"
#include "common/base/result.h"
#include "storage/command/release.h"

namespace rqlite::peer {

std::vector<std::optional<NodeIdentity>> identities_at(
    net::Client& client, const std::vector<std::string>& addresses,
    const std::function<bool()>& stop_is_wanted) {
  constexpr std::chrono::seconds kPatience{2};
  constexpr std::size_t kIdentityBytesMax = 64 << 10;
  std::vector<net::Call> calls;
  calls.reserve(addresses.size());
  for (const std::string& address : addresses) {
    calls.push_back({.address = address,
                     .target = std::string(kIdentityPath),
                     .timeout = kPatience,
                     .connect_timeout = kPatience});
  }
  std::vector<std::optional<NodeIdentity>> identities;
  identities.reserve(addresses.size());
  for (const net::CallResult& result :
       fetch_all(client, std::move(calls), kIdentityBytesMax, kPatience, stop_is_wanted)) {
    const bool has_answered = result.response.ok() && result.response->status == 200;
    identities.push_back(has_answered ? decode_node_identity(result.response->body) : std::nullopt);
  }
  return identities;
}

Status check_releases_at(net::Client& client, const std::vector<std::string>& addresses,
                         const std::function<bool()>& stop_is_wanted) {
  const auto identities = identities_at(client, addresses, stop_is_wanted);
  for (const auto& [address, who] : std::views::zip(addresses, identities)) {
    if (!who) continue;
    RETURN_IF_ERROR(command::check_is_previous_or_later(who->release.level_max)
                        .with_context("node " + who->node_id + " at " + address));
  }
  return {};
}

}  // namespace rqlite::peer
