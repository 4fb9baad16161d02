#include "storage/raft/segment_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "raft/log_fixture.h"

namespace rqlite::raft {
namespace {

using ::testing::ElementsAre;

// Segments have 16 KiB in these tests, 12 KiB of it for records. An entry of 1,000 bytes takes
// 1,040.
class SegmentLogTest : public ::testing::Test, protected LogFixture {
 protected:
  void SetUp() override { ASSERT_TRUE(open().ok()); }

  // Checks that a clean restart finds what the model has.
  void reopen() {
    ASSERT_TRUE(open().ok());
    EXPECT_EQ(model.complaint(snapshot, found), "");
    EXPECT_EQ(recovered.torn, "");
    EXPECT_EQ(recovered.last, found.last());
  }
};

TEST_F(SegmentLogTest, BeginsWithNothing) {
  EXPECT_FALSE(recovered.hard_state);
  EXPECT_EQ(recovered.last, Index());
  EXPECT_EQ(entries(), "");
}

TEST_F(SegmentLogTest, KeepsEntriesAndState) {
  ASSERT_TRUE(vote(1, 3).ok());
  ASSERT_TRUE(append(1, 3, 1).ok());
  ASSERT_TRUE(append(4, 1, 2).ok());
  reopen();
  EXPECT_EQ(entries(), "1:1 2:1 3:1 4:2");
  EXPECT_EQ(recovered.hard_state, (HardState{Term(1), RaftId(3), Index()}));
}

TEST_F(SegmentLogTest, GoesOnAfterEachRestart) {
  for (std::uint64_t i = 1; i <= 20; i++) {
    ASSERT_TRUE(append(i, 1, i).ok());
    reopen();
  }
  EXPECT_EQ(recovered.last, Index(20));
}

TEST_F(SegmentLogTest, ARestartThatWritesNothingLeavesNoTrace) {
  ASSERT_TRUE(append(1, 3, 1).ok());
  const Bytes before = content(names().front());
  for (int i = 0; i < 5; i++) reopen();
  EXPECT_EQ(content(names().front()), before);
}

TEST_F(SegmentLogTest, KeepsTwoSegmentsForOthersHoweverLittleSpaceThereIs) {
  ASSERT_TRUE(append_each(1, 40, 1, 1000).ok());
  EXPECT_EQ(log->first_within(0), log->first_within(2 * options.segment_bytes));
  EXPECT_GT(log->first_within(0), log->first_within(3 * options.segment_bytes));
  EXPECT_LT(log->first_within(0), Index(30));
}

TEST_F(SegmentLogTest, OneAppendIsOneSync) {
  ASSERT_TRUE(append(1, 1, 1).ok());
  const std::uint64_t before = log->syncs();
  ASSERT_TRUE(
      append(HardState{Term(2), RaftId(1), Index(1)}, {entry(2, 2, 10), entry(3, 2, 2000)}).ok());
  EXPECT_EQ(log->syncs(), before + 1);
}

TEST_F(SegmentLogTest, EntriesReplaceASuffix) {
  ASSERT_TRUE(append(1, 6, 1).ok());
  ASSERT_TRUE(append(4, 1, 2).ok());
  EXPECT_EQ(read(1, 5), "1:1 2:1 3:1 4:2");
  reopen();
  EXPECT_EQ(entries(), "1:1 2:1 3:1 4:2");
  ASSERT_TRUE(append(1, 2, 3).ok());
  EXPECT_EQ(read(1, 3), "1:3 2:3");
  reopen();
  EXPECT_EQ(entries(), "1:3 2:3");
}

TEST_F(SegmentLogTest, EntriesReplaceASuffixThatBeginsSegmentsAgo) {
  ASSERT_TRUE(append_each(1, 50, 1, 1000).ok());
  ASSERT_GT(names().size(), 4u);
  ASSERT_TRUE(append(3, 2, 2).ok());
  EXPECT_EQ(read(1, 5), "1:1 2:1 3:2 4:2");
  reopen();
  EXPECT_EQ(entries(), "1:1 2:1 3:2 4:2");
  EXPECT_EQ(read(1, 5), "1:1 2:1 3:2 4:2");
}

// The replaced entries are above the snapshot's index, their replacements below it.
TEST_F(SegmentLogTest, ReplacedEntriesDoNotReturnAfterSnapshot) {
  ASSERT_TRUE(append(1, 10, 1).ok());
  ASSERT_TRUE(append(4, 2, 2).ok());
  take_snapshot(5);
  reopen();
  EXPECT_EQ(entries(), "");
  ASSERT_TRUE(append(6, 1, 2).ok());
  EXPECT_EQ(read(6, 7), "6:2");
  reopen();
  EXPECT_EQ(entries(), "6:2");
}

TEST_F(SegmentLogTest, StateOutlivesTheSegmentItWasWrittenTo) {
  ASSERT_TRUE(vote(7, 2).ok());
  for (std::uint64_t i = 1; i <= 100; i++) {
    ASSERT_TRUE(append(i, 1, 7, 1000).ok());
    take_snapshot(i);
  }
  reopen();
  EXPECT_EQ(recovered.hard_state, (HardState{Term(7), RaftId(2), Index()}));
}

TEST_F(SegmentLogTest, KeepsTheStateIfTheNextSegmentIsTornBeforeIt) {
  for (const std::size_t intact : {std::size_t{0}, record_bytes(0)}) {
    SCOPED_TRACE(intact);
    LogFixture torn;
    torn.options.recycled_max = 0;  // so that a released segment is deleted at once
    ASSERT_TRUE(torn.open().ok());
    ASSERT_TRUE(torn.vote(7, 2).ok());
    // Leaves too little free space for the next run, which therefore begins in the second segment.
    ASSERT_TRUE(torn.append(1, 1, 7, 12'016).ok());
    ASSERT_TRUE(torn.open().ok());
    ASSERT_TRUE(torn.vote(8, 3).ok());
    torn.close();
    const std::string second = torn.names().at(1);
    torn.set_content(second, torn.content(second).substr(0, kSegmentHeaderBytes + intact));

    ASSERT_TRUE(torn.open().ok());
    torn.take_snapshot(1);
    ASSERT_TRUE(torn.open().ok());
    EXPECT_EQ(torn.recovered.hard_state, (HardState{Term(7), RaftId(2), Index()}));
  }
}

TEST_F(SegmentLogTest, TakesAFixedNumberOfFiles) {
  std::size_t files_max = 0;
  for (std::uint64_t i = 1; i <= 300; i++) {
    ASSERT_TRUE(append(i, 1, 1, 1000).ok());
    if (i % 25 == 0) take_snapshot(i - 12);
    if (i % 70 == 0) reopen();
    files_max = std::max(files_max, names().size());
    // 25 entries wait for the next snapshot, in 3 or 4 segments; a spare and 2 recycled ones.
    if (i == 100) files_max = 0;
  }
  EXPECT_LE(files_max, 8u);
  reopen();
}

TEST_F(SegmentLogTest, BeginsAgainAfterASnapshot) {
  ASSERT_TRUE(vote(2, 2).ok());
  ASSERT_TRUE(append_each(1, 30, 1, 1000).ok());
  ASSERT_TRUE(install_snapshot(100, 5).ok());
  reopen();
  EXPECT_EQ(entries(), "");
  EXPECT_EQ(recovered.last, Index(100));
  EXPECT_EQ(recovered.hard_state, (HardState{Term(2), RaftId(2), Index()}));
  ASSERT_TRUE(append(101, 2, 5).ok());
  EXPECT_EQ(read(101, 103), "101:5 102:5");
  reopen();
  EXPECT_EQ(entries(), "101:5 102:5");
}

TEST_F(SegmentLogTest, ReadsAtLeastOneEntryAndThenWhatFits) {
  ASSERT_TRUE(append_each(1, 30, 1, 1000).ok());
  EXPECT_EQ(read(5, 20, 0), "5:1");
  const std::size_t two = 2 * record_bytes(1000);
  EXPECT_EQ(read(5, 20, two - 1), "5:1");
  EXPECT_EQ(read(5, 20, two), "5:1 6:1");
  EXPECT_EQ(read(5, 8, 100'000), "5:1 6:1 7:1");
  // Across the end of a segment.
  EXPECT_EQ(read(9, 15, 100'000), "9:1 10:1 11:1 12:1 13:1 14:1");
}

TEST_F(SegmentLogTest, KeepsEntriesOfEverySize) {
  std::uint64_t index = 0;
  for (std::size_t bytes = 0; bytes < 64; bytes++) ASSERT_TRUE(append(++index, 1, 1, bytes).ok());
  for (std::size_t bytes = 1000; bytes < 1050; bytes++) {
    ASSERT_TRUE(append(++index, 1, 1, bytes).ok());
  }
  reopen();
  EXPECT_EQ(recovered.last, Index(index));
}

// A run begins where the previous one ended, even in the last bytes of a segment.
TEST_F(SegmentLogTest, ContinuesAfterRestartWithAlmostFullSegment) {
  for (std::size_t bytes = 11'000; bytes < 12'200; bytes += 8) {
    LogFixture each;
    ASSERT_TRUE(each.open().ok());
    ASSERT_TRUE(each.append(1, 1, 1, bytes).ok());
    for (std::uint64_t i = 2; i < 6; i++) {
      ASSERT_TRUE(each.open().ok()) << "after entry " << i - 1 << ", the first of " << bytes;
      ASSERT_TRUE(each.append(i, 1, 1).ok());
    }
    ASSERT_TRUE(each.open().ok());
    ASSERT_EQ(each.model.complaint(each.snapshot, each.found), "") << "the first of " << bytes;
  }
}

TEST_F(SegmentLogTest, AHugeEntryGetsASegmentOfItsOwnSize) {
  ASSERT_TRUE(append(1, 1, 1).ok());
  ASSERT_TRUE(append(2, 1, 1, 100'000).ok());
  ASSERT_TRUE(append_each(3, 20, 1, 1000).ok());
  EXPECT_EQ(read(1, 4, 1 << 20), "1:1 2:1 3:1");
  EXPECT_GT(files.used_bytes(), 100'000u);
  reopen();
  EXPECT_EQ(recovered.last, Index(22));
  // The huge segment is not kept for reuse.
  take_snapshot(22);
  EXPECT_LT(files.used_bytes(), 100'000u);
  reopen();
}

TEST_F(SegmentLogTest, ManySmallEntriesOfOneAppendMayFillSegments) {
  ASSERT_TRUE(append(1, 2000, 1, 16).ok());
  reopen();
  EXPECT_EQ(recovered.last, Index(2000));
}

TEST_F(SegmentLogTest, RefusesWhatTheDiskHasNoRoomFor) {
  ASSERT_TRUE(append(1, 1, 1).ok());
  files.set_capacity(files.used_bytes());
  std::uint64_t last = 1;
  Status status;
  while ((status = append(last + 1, 1, 1, 1000)).ok()) last++;
  EXPECT_EQ(status.code(), Code::kDiskFull);
  EXPECT_GT(last, 8u);
  reopen();
  EXPECT_EQ(recovered.last, Index(last));
  EXPECT_EQ(append(last + 1, 1, 1, 1000).code(), Code::kDiskFull);
  // A huge entry is refused too, and takes up no space.
  EXPECT_EQ(append(last + 1, 1, 1, 100'000).code(), Code::kDiskFull);
  // Votes still have room.
  for (std::uint64_t term = 2; term < 30; term++) ASSERT_TRUE(vote(term, 1).ok());
  files.set_capacity(std::nullopt);
  ASSERT_TRUE(append_each(last + 1, 20, 30, 1000).ok());
  reopen();
}

TEST_F(SegmentLogTest, ReservedEntryFitsOnFullDisk) {
  for (std::uint64_t i = 1; i <= 60; i++) {
    const std::size_t bytes = i % 7 == 0 ? 50'000 : 900 + i;
    files.set_capacity(std::nullopt);
    ASSERT_TRUE(log->reserve(1, bytes).ok());
    files.set_capacity(files.used_bytes());
    ASSERT_TRUE(append(i, 1, 1, bytes).ok()) << "entry " << i;
  }
  reopen();
}

TEST_F(SegmentLogTest, RefusedEntryKeepsReservation) {
  ASSERT_TRUE(append(1, 1, 1).ok());
  ASSERT_TRUE(log->reserve(1, 20'000).ok());
  files.set_capacity(files.used_bytes() + 10'000);
  EXPECT_EQ(log->reserve(2, 40'000).code(), Code::kDiskFull);
  const std::vector<LogEntry> entries{entry(2, 1, 20'000)};
  const std::vector<EntryView> views{entries[0].view()};
  EXPECT_TRUE(log->append({}, views).ok());
}

// The spare segment that a huge entry had reserved is all there is to go on with.
TEST_F(SegmentLogTest, GoesOnAfterARestartWhenAFullDiskHoldsAHugeSpare) {
  for (std::size_t bytes = 11'800; bytes < 12'200; bytes += 8) {
    LogFixture each;
    ASSERT_TRUE(each.open().ok());
    ASSERT_TRUE(each.append(1, 1, 1, bytes).ok());
    ASSERT_TRUE(each.log->reserve(1, 20'000).ok());
    each.files.set_capacity(0);
    ASSERT_TRUE(each.open().ok());
    ASSERT_TRUE(each.vote(2, 1).ok()) << "after an entry of " << bytes;
  }
}

TEST_F(SegmentLogTest, ReleasedSegmentsMakeRoomOnAFullDisk) {
  ASSERT_TRUE(append_each(1, 30, 1, 1000).ok());
  files.set_capacity(files.used_bytes());
  std::uint64_t last = 30;
  while (append(last + 1, 1, 1, 1000).ok()) last++;
  take_snapshot(last);
  EXPECT_TRUE(append(last + 1, 1, 1, 1000).ok());
  reopen();
}

class SegmentLogGrowthTest : public SegmentLogTest {
 protected:
  void SetUp() override {
    let_segments_grow();
    SegmentLogTest::SetUp();
  }

  // Of the segments and the spare.
  std::vector<std::size_t> sizes_kib() {
    std::vector<std::size_t> sizes;
    for (const std::string& name : names()) sizes.push_back(content(name).size() >> 10);
    return sizes;
  }
};

TEST_F(SegmentLogGrowthTest, SegmentsDoubleUpToFullSize) {
  EXPECT_THAT(sizes_kib(), ElementsAre(8, 16));
  ASSERT_TRUE(append_each(1, 20, 1, 1000).ok());
  EXPECT_THAT(sizes_kib(), ElementsAre(8, 16, 32, 32));
  reopen();
  EXPECT_THAT(sizes_kib(), ElementsAre(8, 16, 32, 32));
}

TEST_F(SegmentLogGrowthTest, SmallSegmentsAreNotReused) {
  ASSERT_TRUE(append_each(1, 20, 1, 1000).ok());
  take_snapshot(20);
  EXPECT_THAT(sizes_kib(), ElementsAre(32, 32));
}

TEST_F(SegmentLogGrowthTest, LargeRoundEnlargesSpareOnce) {
  ASSERT_TRUE(log->reserve(1, 13'000).ok());
  const std::uint64_t operations = files.operations();
  for (std::size_t more = 1; more <= 10; more++) {
    ASSERT_TRUE(log->reserve(1 + more, 13'000 + more * 1000).ok());
  }
  EXPECT_EQ(files.operations(), operations);
  EXPECT_THAT(sizes_kib(), ElementsAre(8, 32));
  ASSERT_TRUE(append(1, 23, 1, 1000).ok());
  reopen();
}

TEST_F(SegmentLogGrowthTest, LogThatBeganAtFullSizeStaysThere) {
  close();
  for (const std::string& name : names()) ASSERT_TRUE(files.remove(path(name)).ok());
  options.first_segment_bytes = options.segment_bytes;
  ASSERT_TRUE(open().ok());
  options.first_segment_bytes = 8 << 10;
  reopen();
  ASSERT_TRUE(append_each(1, 30, 1, 1000).ok());
  EXPECT_THAT(sizes_kib(), ElementsAre(32, 32, 32));
}

TEST_F(SegmentLogTest, ErasureLeavesNoEarlierEntryInAnyFile) {
  const auto is_on_disk = [this](BytesView data) {
    return std::ranges::any_of(
        names(), [&](const std::string& name) { return content(name).contains(data); });
  };
  const auto append_secrets = [this](std::uint64_t first, std::uint64_t last) {
    for (std::uint64_t i = first; i <= last; i++) {
      LogEntry secret = entry(i, 1, 1000);
      secret.data.replace(100, 6, "secret");
      ASSERT_TRUE(append(std::nullopt, {secret}).ok());
    }
  };
  // Some files wait to be reused, and the spare is a reused one.
  append_secrets(1, 50);
  take_snapshot(50);
  append_secrets(51, 60);
  take_snapshot(58);
  ASSERT_TRUE(log->begin_erasure().ok());
  ASSERT_TRUE(append_each(61, 3, 1).ok());
  take_snapshot(59);
  EXPECT_EQ(log->last_to_erase(), Index(60));
  EXPECT_TRUE(is_on_disk("secret"));
  take_snapshot(60);
  EXPECT_EQ(log->last_to_erase(), std::nullopt);
  EXPECT_FALSE(is_on_disk("secret"));
  reopen();
  EXPECT_EQ(entries(), "61:1 62:1 63:1");
}

TEST_F(SegmentLogTest, ErasureOfAllEntriesKeepsTheVote) {
  ASSERT_TRUE(vote(7, 2).ok());
  ASSERT_TRUE(append(1, 3, 7).ok());
  reopen();
  ASSERT_TRUE(log->begin_erasure().ok());
  take_snapshot(3);
  EXPECT_EQ(log->last_to_erase(), std::nullopt);
  reopen();
  EXPECT_EQ(recovered.hard_state, (HardState{Term(7), RaftId(2), Index()}));
}

}  // namespace
}  // namespace rqlite::raft
