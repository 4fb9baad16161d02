#include "cluster/port/claims.h"

#include <gmock/gmock.h>

#include <string>

#include "cluster/peer/peer_protocol.h"
#include "cluster/peer/raft_transport.h"
#include "fakes/captured_log.h"
#include "fakes/fake_headers.h"

namespace rqlite::port {
namespace {

constexpr raft::RaftId kThisNode(1);
constexpr raft::RaftId kLost(2);

// The address that claims node "n1", after a stream to `to`, which the sender calls `name`.
std::string claimed_by(Claims& claims, raft::RaftId to, const std::string& name) {
  FakeHeaders headers;
  headers.fields = {{std::string(peer::kToHeader), peer::to_text(to)},
                    {std::string(peer::kAddressHeader), "a:1"},
                    {std::string(peer::kClusterHeader), "other"}};
  if (!name.empty()) {
    headers.fields.emplace_back(peer::kToNameHeader, peer::hash_of_name(name));
  }
  net::Request request;
  request.headers = &headers;
  claims.note(request, kThisNode, "n1");
  const auto claim = claims.take();
  EXPECT_FALSE(claims.take());
  return claim ? claim->address : "";
}

std::string claimed_by(raft::RaftId to, const std::string& name) {
  Claims claims;
  return claimed_by(claims, to, name);
}

TEST(ClaimsTest, StreamToFormerIdentityOfThisNodeIsAClaim) {
  EXPECT_EQ(claimed_by(kLost, "n1"), "a:1");
  EXPECT_EQ(claimed_by(kLost, ""), "a:1");  // from an earlier release
}

TEST(ClaimsTest, StreamToAnotherNodeOrFromBeforeARecoveryIsNoClaim) {
  EXPECT_EQ(claimed_by(kLost, "n2"), "");  // this node has taken over its address
  EXPECT_EQ(claimed_by(kThisNode, "n1"), "");
}

TEST(ClaimsTest, MembersOfTheClusterBeforeARecoveryAreNamedOnce) {
  CapturedLog log;
  Claims claims;
  for (int i = 0; i < 2; i++) EXPECT_EQ(claimed_by(claims, kThisNode, "n1"), "");
  EXPECT_THAT(log.lines(),
              ::testing::ElementsAre(::testing::HasSubstr(
                  "the node at a:1 still runs in the cluster from which this node was")));
}

}  // namespace
}  // namespace rqlite::port
