#include "cluster/peer/starts.h"

#include <gtest/gtest.h>

#include <string>

#include "fakes/sim_file_system.h"

namespace rqlite::peer {
namespace {

constexpr raft::RaftId kMember(7);

StartHistory history(std::initializer_list<StartHistory::Start> starts) {
  StartHistory made;
  for (const StartHistory::Start& each : starts) made.add(each);
  return made;
}

TEST(StartHistoryTest, EncodingKeepsTheLatestStarts) {
  StartHistory many;
  for (std::uint32_t i = 0; i < 100; i++) many.add({i + 0xfffffff0, raft::Index(i * i)});
  EXPECT_EQ(many.latest.size(), StartHistory::kLatestMax);
  EXPECT_EQ(start_history_of(to_text(many)), many);
  for (const char* text : {"", "1", "1:", "1:2", "1:2-3", "1:2-3,4", "0:2-3,", "x:2-3,"}) {
    EXPECT_FALSE(start_history_of(text)) << text;
  }
}

constexpr OnlyVoter kVoter{raft::Index(3), raft::Index(9)};

TEST(StartHistoryTest, RestartsOfTheSameDirectoryFollowEachOther) {
  StartHistory node = history({{1, raft::Index(5)}});
  const SeenStart seen{node.count, 1};
  EXPECT_TRUE(has_gone_on(node, seen, kVoter));  // the same process
  for (std::uint32_t i = 2; i < 100; i++) {
    node.add({i, raft::Index(9)});
    EXPECT_TRUE(has_gone_on(node, seen, kVoter));
  }
}

TEST(StartHistoryTest, CopyOfADirectoryIsRecognizedHoweverOftenItIsStarted) {
  StartHistory copy = history({{1, raft::Index(5)}});
  const SeenStart seen{2, 2};  // of the original, which was started again
  EXPECT_FALSE(has_gone_on(copy, seen, kVoter));
  for (std::uint32_t i = 0; i < StartHistory::kLatestMax; i++) {
    copy.add({100 + i, raft::Index(9)});
    EXPECT_FALSE(has_gone_on(copy, seen, kVoter));
  }
}

// Its last start is the one that was seen.
TEST(StartHistoryTest, CopyOfARunningNodesDirectoryIsRecognizedByItsShorterLog) {
  const auto restarted_at = [](std::uint64_t end) {
    return history({{1, raft::Index(2)}, {2, raft::Index(end)}});
  };
  EXPECT_FALSE(has_gone_on(restarted_at(8), {1, 1}, kVoter));
  EXPECT_TRUE(has_gone_on(restarted_at(9), {1, 1}, kVoter));
  // There were other voters at that time.
  EXPECT_TRUE(has_gone_on(restarted_at(2), {1, 1}, kVoter));
}

class StartsTest : public ::testing::Test {
 protected:
  StartsTest() { EXPECT_TRUE(files_.make_directories("/data").ok()); }

  SimFileSystem files_;
  const std::string own_ = to_text(history({{1, raft::Index(5)}, {2, raft::Index(8)}}));
  const std::string copy_ = to_text(history({{1, raft::Index(5)}, {3, raft::Index(8)}}));
};

TEST_F(StartsTest, MemberIsRememberedOverARestart) {
  {
    Starts starts;
    EXPECT_FALSE(starts.has_begun());
    ASSERT_TRUE(starts.begin(files_, "/data/starts", "c", {1, raft::Index(1)}).ok());
    EXPECT_TRUE(starts.meet(kMember, own_, kVoter).ok());
    EXPECT_TRUE(starts.meet(kMember, "", kVoter).ok());  // an older release
    ASSERT_TRUE(starts.save("c").ok());
  }
  Starts starts;
  ASSERT_TRUE(starts.begin(files_, "/data/starts", "c", {2, raft::Index(2)}).ok());
  EXPECT_EQ(starts.own(), "2:1-1,2-2,");
  EXPECT_EQ(starts.meet(kMember, copy_, kVoter).code(), Code::kInvalid);
  EXPECT_TRUE(starts.meet(kMember, own_, kVoter).ok());
  EXPECT_TRUE(starts.meet(raft::RaftId(8), copy_, kVoter).ok());
  // There are other voters, which would notice.
  EXPECT_TRUE(starts.meet(kMember, copy_, std::nullopt).ok());
}

TEST_F(StartsTest, StartThatIsNotOnDiskIsNotAnnounced) {
  Starts starts;
  ASSERT_TRUE(starts.begin(files_, "/data/starts", "c", {1, raft::Index(1)}).ok());
  files_.freeze_after(0);
  Starts later;
  EXPECT_FALSE(later.begin(files_, "/data/starts", "c", {2, raft::Index(2)}).ok());
  EXPECT_TRUE(later.has_begun());
  EXPECT_EQ(later.own(), starts.own());
}

TEST_F(StartsTest, RecoveredClusterForgetsEarlierStarts) {
  {
    Starts starts;
    ASSERT_TRUE(
        starts.begin(files_, "/data/starts", "", {1, raft::Index(1)}).ok());  // it has yet to join
    EXPECT_TRUE(starts.meet(kMember, own_, kVoter).ok());
    ASSERT_TRUE(starts.save("").ok());
    ASSERT_TRUE(starts.save("c").ok());
  }
  Starts starts;
  ASSERT_TRUE(starts.begin(files_, "/data/starts", "recovered", {2, raft::Index(2)}).ok());
  EXPECT_EQ(starts.own(), "1:2-2,");
  EXPECT_TRUE(starts.meet(kMember, copy_, kVoter).ok());
}

TEST_F(StartsTest, MeetingCountsAsSavedOnlyOnceItIsDurable) {
  Starts starts;
  ASSERT_TRUE(starts.begin(files_, "/data/starts", "c", {1, raft::Index(1)}).ok());
  EXPECT_TRUE(starts.is_saved());
  ASSERT_TRUE(starts.meet(kMember, own_, kVoter).ok());
  ASSERT_TRUE(starts.meet(kMember, own_, kVoter).ok());  // its second stream
  EXPECT_FALSE(starts.is_saved());
  files_.fail_sync_after(0);
  EXPECT_FALSE(starts.save("c").ok());
  EXPECT_FALSE(starts.is_saved());
  ASSERT_TRUE(starts.save("c").ok());
  ASSERT_TRUE(starts.meet(kMember, own_, kVoter).ok());
  EXPECT_TRUE(starts.is_saved());
}

}  // namespace
}  // namespace rqlite::peer
