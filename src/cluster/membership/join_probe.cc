#include "cluster/membership/join_probe.h"

#include <optional>
#include <string>
#include <string_view>

namespace rqlite::membership {
namespace {

constexpr std::size_t kIdentityBytesMax = 64 << 10;

Result<peer::NodeIdentity> who_answered(const std::string& address, const net::CallResult& result) {
  if (!result.response.ok()) {
    std::string_view why = result.response.error().text();
    constexpr std::string_view kDialing = "dial tcp: ";
    if (why.starts_with(kDialing) && why.substr(kDialing.size()).starts_with("lookup ")) {
      why.remove_prefix(kDialing.size());
      return Status(Code::kUnavailable, "failed to resolve " + address + ": " + std::string(why));
    }
    return Status(Code::kUnavailable,
                  "node at " + address + " cannot be reached: " + result.response.error().text());
  }
  std::optional<peer::NodeIdentity> identity = peer::decode_node_identity(result.response->body);
  if (result.response->status == 200 && identity) return std::move(*identity);
  return Status(Code::kUnavailable, "node at " + address + " does not say who it is");
}

}  // namespace

const Result<peer::NodeIdentity>* JoinProbe::who_is_at(const std::string& address,
                                                       TimePoint since) {
  MutexLock lock(mutex_);
  const auto found = found_.find(address);
  if (found != found_.end() && found->second.at >= since) return &found->second.who;
  wanted_.insert(address);
  return nullptr;
}

bool JoinProbe::take(const std::string& address, Result<peer::NodeIdentity> who, TimePoint at) {
  MutexLock lock(mutex_);
  found_.insert_or_assign(address, Found{std::move(who), at});
  return --unanswered_ == 0;
}

void JoinProbe::ask(const std::shared_ptr<JoinProbe>& probe, net::Client& client,
                    const Clock& clock, std::chrono::nanoseconds timeout,
                    std::function<void()> then) {
  const std::set<std::string> addresses = std::exchange(probe->wanted_, {});
  probe->last_asked_ = clock.now();
  {
    MutexLock lock(probe->mutex_);
    probe->unanswered_ = addresses.size();
  }
  for (const std::string& address : addresses) {
    (void)client.fetch({.address = address,
                        .target = std::string(peer::kIdentityPath),
                        .timeout = timeout,
                        .reach_timeout = timeout,
                        // On a stale connection, a live node would look dead.
                        .fresh = true},
                       kIdentityBytesMax,
                       [probe, address, &clock, then](const net::CallResult& result) {
                         if (probe->take(address, who_answered(address, result), clock.now())) {
                           then();
                         }
                       });
  }
}

}  // namespace rqlite::membership
