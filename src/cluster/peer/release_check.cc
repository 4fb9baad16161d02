#include "cluster/peer/release_check.h"

#include <chrono>
#include <cstddef>
#include <ranges>
#include <utility>

#include "cluster/peer/fetch_all.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/result.h"
#include "storage/command/release.h"

namespace rqlite::peer {

Status check_releases_at(net::Client& client, const std::vector<std::string>& addresses,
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
  const std::vector<net::CallResult> results =
      fetch_all(client, std::move(calls), kIdentityBytesMax, kPatience, stop_is_wanted);
  for (const auto& [address, result] : std::views::zip(addresses, results)) {
    if (!result.response.ok() || result.response->status != 200) continue;
    const std::optional<NodeIdentity> who = decode_node_identity(result.response->body);
    if (!who) continue;
    RETURN_IF_ERROR(command::check_is_previous_or_later(who->release.level_max)
                        .with_context("node " + who->node_id + " at " + address));
  }
  return {};
}

}  // namespace rqlite::peer
