#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/peer/routes.h"
#include "common/net/client.h"
#include "services/cdc/service.h"
#include "services/cdc/transmitter.h"
#include "storage/replica/members/membership.h"

namespace rqlite::cdc {

// Between nodes. POST: OtherMembers::Progress, as "index" and "settled".
inline constexpr std::string_view kDeliveredPath = "/peer/2/changes/delivered";
// GET: MissedChanges after a Position, as "after", "part" and "rows".
inline constexpr std::string_view kChangesPath = "/peer/2/changes";

// Answers these two. `service` is null on a node that captures nothing. That calls `on_uncaptured`
// whenever it hears that the leader does; the callback must not block.
void add_routes(peer::Routes& routes, Service* service, std::function<void()> on_uncaptured);

// Talks to the other members about captured changes. All hear what was delivered. Only voters and
// demoted ones are asked for missed changes, so that no absent read-only node stops the delivery.
class ChangesOfMembers final : public OtherMembers {
 public:
  // `membership` returns the current members, `make_headers` the headers of every request to one.
  // `client` must outlive it.
  ChangesOfMembers(raft::RaftId self, net::Client& client,
                   std::function<replica::Membership()> membership,
                   std::function<net::HeaderFields()> make_headers)
      : self_(self),
        client_(client),
        membership_(std::move(membership)),
        make_headers_(std::move(make_headers)) {}

  void announce(const Progress& progress) override;
  Answers ask(const Position& sent) override;
  // Ends a running ask() and makes later ones fail.
  void stop() { stopping_ = true; }

 private:
  enum class To { kAll, kVotersAndDemoted };
  // One request for each of these other members.
  std::vector<net::Call> calls(To to, const std::string& method, const std::string& target);

  const raft::RaftId self_;
  net::Client& client_;
  const std::function<replica::Membership()> membership_;
  const std::function<net::HeaderFields()> make_headers_;
  std::atomic<bool> stopping_{false};
};

}  // namespace rqlite::cdc
