#include "cluster/peer/snapshot_fetch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "cluster/peer/peer_protocol.h"
#include "peer/snapshot_fetch_fixture.h"
#include "storage/raft/members.h"

namespace rqlite::peer {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Does = SnapshotSender::Does;

// Success.

TEST_F(SnapshotFetchTest, StoreStartsFromFetchedSnapshot) {
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_EQ(main(), "the main file");
  EXPECT_THAT(kept(), IsEmpty());
  {
    MutexLock lock(to_.mutex_);
    EXPECT_EQ(to_.received_->record.index, raft::Index(100));
    EXPECT_EQ(to_.received_->file->bytes, 13U);
    EXPECT_EQ(to_.message_, announcement());
  }
  EXPECT_THAT(asked(), ElementsAre("GET /peer/2/snapshot", "POST /peer/2/snapshot/done"));
  EXPECT_EQ(fetch().report().arrived, 1U);
  EXPECT_EQ(fetch().report().failed, 0U);
  EXPECT_FALSE(fetch().report().running);
}

TEST_F(SnapshotFetchTest, RequestsNameClusterSenderAndReceiver) {
  begin(sender_);
  sender_.outcome();
  for (const PeerStandIn::Asked& each : sender_.asked()) {
    EXPECT_EQ(each.header(kClusterHeader), "mine");
    EXPECT_EQ(each.header(kFromHeader), to_text(kSelf));
    EXPECT_EQ(each.header(kToHeader), to_text(kSender));
  }
}

TEST_F(SnapshotFetchTest, ALargeFileComesInParts) {
  Bytes large;
  for (char c = 'a'; c < 'd'; c++) large += Bytes(kPartBytes, c);
  large += "end";
  sender_.holds(large);
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_TRUE(main() == large);
  EXPECT_THAT(sender_.parts(), ElementsAre("file 0 from 0", "file 0 from 4194304",
                                           "file 0 from 8388608", "file 0 from 12582912"));
  EXPECT_EQ(fetch().report().bytes, large.size() + 4 * 8);
}

TEST_F(SnapshotFetchTest, JournalIsFetched) {
  keep({"first", "second"});
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_THAT(kept(), ElementsAre("first", "second"));
  EXPECT_THAT(sender_.parts(), ElementsAre("file 1 from 0", "file 0 from 0"));
}

TEST_F(SnapshotFetchTest, DatabaseThatIsBeingLoadedComesAlong) {
  sender_.is_loading("the first part");
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  MutexLock lock(to_.mutex_);
  EXPECT_EQ(to_.main_, "the main file");
  EXPECT_EQ(to_.incoming_, "the first part");
  EXPECT_EQ(to_.received_->incoming->bytes, 14U);
}

TEST_F(SnapshotFetchTest, PartIsCompressedIfSenderAsks) {
  sender_.holds(Bytes(100'000, 'x'));
  sender_.offer_.wants_packing = true;
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_EQ(main(), Bytes(100'000, 'x'));
  EXPECT_LT(fetch().report().bytes, 1000U);
}

TEST_F(SnapshotFetchTest, PartIsCompressedIfReceiverAsks) {
  sender_.holds(Bytes(100'000, 'x'));
  options_.packs = true;
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_EQ(main(), Bytes(100'000, 'x'));
  EXPECT_LT(fetch().report().bytes, 1000U);
}

TEST_F(SnapshotFetchTest, FetchedSnapshotIsDurable) {
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  Random random(1);
  to_.files_.crash(SimFileSystem::Crash::kPower, random);
  EXPECT_EQ(*to_.files_.read_file(std::string(kAside) + "/1"), "the main file");
}

// The connection breaks.

TEST_F(SnapshotFetchTest, InterruptedPartIsResumed) {
  const Bytes large = Bytes(kPartBytes, 'a') + Bytes(kPartBytes, 'b');
  sender_.holds(large);
  sender_.on_part_ = [](std::size_t count, net::Response&) {
    return count == 1 || count == 2 ? Does::kCutsShort : Does::kSends;
  };
  begin(sender_);
  rest();
  rest();
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_TRUE(main() == large);
  EXPECT_THAT(sender_.parts(), ElementsAre("file 0 from 0", "file 0 from 4194304",
                                           "file 0 from 4194304", "file 0 from 4194304"));
}

TEST_F(SnapshotFetchTest, PartIsRetriedUntilSenderGivesUp) {
  sender_.on_part_ = [](std::size_t, net::Response&) { return Does::kCutsShort; };
  begin(sender_);
  rest();
  clock_.await_sleeper(clock_.now() + options_.try_again);
  clock_.advance(options_.patience - options_.try_again - 1ns);
  clock_.await_sleeper(clock_.now() + options_.try_again);
  clock_.advance(options_.try_again);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_EQ(sender_.parts().size(), 4U);
  EXPECT_THAT(left_aside(), IsEmpty());
  EXPECT_EQ(fetch().report().failed, 1U);
}

TEST_F(SnapshotFetchTest, RetryTimeIsPerPart) {
  sender_.holds(Bytes(3 * kPartBytes, 'a'));
  sender_.on_part_ = [](std::size_t count, net::Response&) {
    return count % 2 == 0 ? Does::kCutsShort : Does::kSends;
  };
  begin(sender_);
  for (int i = 0; i < 3; i++) {
    clock_.await_sleeper(clock_.now() + options_.try_again);
    clock_.advance(options_.patience - 1ns);
  }
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
}

// Invalid data.

TEST_F(SnapshotFetchTest, ADamagedPartIsAskedForAgain) {
  sender_.on_part_ = [](std::size_t count, net::Response& response) {
    if (count < 4) response.body[count] ^= 1;
    return Does::kSends;
  };
  begin(sender_);
  for (int i = 0; i < 4; i++) rest();
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_EQ(main(), "the main file");
}

TEST_F(SnapshotFetchTest, DamagedCompressedPartIsRequestedAgain) {
  options_.packs = true;
  sender_.on_part_ = [](std::size_t count, net::Response& response) {
    if (count == 0) response.body = "no packed part";
    if (count == 1) response.body = pack("no checksum at its end");
    if (count == 2) response.body = pack("short");
    return Does::kSends;
  };
  begin(sender_);
  for (int i = 0; i < 3; i++) rest();
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_EQ(main(), "the main file");
}

TEST_F(SnapshotFetchTest, FiveDamagedPartsFailFetch) {
  sender_.on_part_ = [](std::size_t, net::Response& response) {
    response.body.back() ^= 1;
    return Does::kSends;
  };
  begin(sender_);
  for (int i = 0; i < 4; i++) rest();
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_EQ(sender_.parts().size(), 5U);
  EXPECT_THAT(left_aside(), IsEmpty());
  EXPECT_EQ(main(), "");
}

TEST_F(SnapshotFetchTest, FileShorterThanAnnouncedIsRefused) {
  sender_.offer_.main_bytes++;
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_EQ(sender_.reason(), "a file of the snapshot is not as long as was said");
  EXPECT_THAT(sender_.parts(), ElementsAre("file 0 from 0", "file 0 from 13"));
  EXPECT_THAT(left_aside(), IsEmpty());
}

TEST_F(SnapshotFetchTest, FileLongerThanAnnouncedIsRefused) {
  sender_.offer_.main_bytes--;
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_THAT(left_aside(), IsEmpty());
}

TEST_F(SnapshotFetchTest, IncompleteJournalIsRefused) {
  keep({"first", "second"});
  sender_.offer_.record.state.journal.bytes++;
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_THAT(sender_.parts(), ElementsAre("file 1 from 0", "file 1 from 19"));
}

TEST_F(SnapshotFetchTest, JournalWithWrongChecksumIsRefused) {
  keep({"first", "second"});
  sender_.offer_.record.state.journal.checksum++;
  to_.begins_ = false;  // so that the fetch fails in any case, and the test does not wait in vain
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_EQ(sender_.reason(), "the deduplication state is corrupt");
  EXPECT_THAT(sender_.parts(), ElementsAre("file 1 from 0"));
}

TEST_F(SnapshotFetchTest, InvalidAnnouncementIsIgnored) {
  begin(sender_, "nonsense");
  EXPECT_EQ(failure_told(), "arrived=0&id=0");
  EXPECT_THAT(asked(), ElementsAre("POST /peer/2/snapshot/done"));
}

TEST_F(SnapshotFetchTest, InvalidOfferIsRefused) {
  sender_.on_offer_ = [](net::Response& response) {
    response.body = "nonsense";
    return Does::kSends;
  };
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=0");
  EXPECT_THAT(sender_.parts(), IsEmpty());
}

TEST_F(SnapshotFetchTest, ASenderThatHasNothingToOfferIsNotAskedForParts) {
  sender_.on_offer_ = [](net::Response&) { return Does::kHoldsItNoMore; };
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=0");
  EXPECT_THAT(sender_.parts(), IsEmpty());
}

TEST_F(SnapshotFetchTest, SnapshotWithoutThisMemberIsRefused) {
  sender_.offer_.record.conf_state = raft::encode_members({{kSender}, {kOther}});
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_THAT(sender_.parts(), IsEmpty());
}

TEST_F(SnapshotFetchTest, ALearnerIsInTheSnapshotToo) {
  sender_.offer_.record.conf_state = raft::encode_members({{kSender}, {kSelf}});
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
}

}  // namespace
}  // namespace rqlite::peer
