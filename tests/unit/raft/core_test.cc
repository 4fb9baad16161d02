#include "storage/raft/core.h"

#include <gtest/gtest.h>

#include <memory>

#include "storage/raft/members.h"

namespace rqlite::raft {
namespace {

// The only voter of a cluster, which starts with committed entries after its snapshot.
class CoreTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kEntries = 1000;

  std::unique_ptr<Core> start(std::optional<std::uint64_t> change = std::nullopt) {
    Members members;
    members.voters = {RaftId(7)};
    Core::Options options;
    options.id = RaftId(7);
    options.tail_bytes_max = 1000;
    Core::Builder builder(options, {Index(1), Term(1), encode_members(members), {}});
    for (std::uint64_t i = 2; i < kEntries + 2; i++) {
      const EntryKind kind = i == change ? EntryKind::kChange : EntryKind::kNormal;
      builder.entry({Index(i), Term(1), kind, "an entry of some length"});
    }
    return builder.start({Term(1), RaftId(7), Index(kEntries + 1)});
  }
};

TEST_F(CoreTest, StandsForElectionWithoutReadingTheLog) {
  const std::unique_ptr<Core> core = start();
  core->campaign();
  EXPECT_EQ(core->status().role, Role::kLeader);
  EXPECT_EQ(core->status().applied, Index(1));
  EXPECT_FALSE(core->take_fetch());
}

TEST_F(CoreTest, DoesNotStandBeforeAChangeOfMembersIsApplied) {
  for (const std::uint64_t change : {std::uint64_t{2}, kEntries / 2, kEntries + 1}) {
    const std::unique_ptr<Core> core = start(change);
    core->campaign();
    EXPECT_EQ(core->status().role, Role::kFollower);
    core->applied(Index(change));
    core->campaign();
    EXPECT_EQ(core->status().role, Role::kLeader);
    EXPECT_EQ(core->status().applied, Index(change));
  }
}

}  // namespace
}  // namespace rqlite::raft
