#include "services/cdc/change_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "fakes/fake_clock.h"
#include "fakes/seeds.h"
#include "fakes/sim_file_system.h"

namespace rqlite::cdc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr raft::Index kEnd(UINT64_MAX);

std::vector<std::uint64_t> indexes_of(const std::vector<Change>& changes) {
  std::vector<std::uint64_t> indexes;
  for (const Change& each : changes) indexes.push_back(each.index.value());
  return indexes;
}

class ChangeQueueTest : public ::testing::Test {
 protected:
  void open(std::uint64_t file_bytes = 64 << 20) {
    queue_.reset();
    Result<std::unique_ptr<ChangeQueue>> opened =
        ChangeQueue::open({.directory = "/cdc", .file_bytes = file_bytes}, files_, clock_);
    ASSERT_TRUE(opened.ok()) << opened.error().text();
    queue_ = std::move(*opened);
  }
  Status add(std::uint64_t index, std::size_t bytes = 10) {
    return queue_->add({{raft::Index(index), Bytes(bytes, 'x')}}, raft::Index(index));
  }
  std::vector<std::uint64_t> read(std::uint64_t after, raft::Index to = kEnd,
                                  std::size_t count = SIZE_MAX, std::size_t bytes = SIZE_MAX) {
    Result<ChangeQueue::Reading> next = queue_->read({raft::Index(after)}, to, count, bytes);
    EXPECT_TRUE(next.ok()) << next.status().text();
    return indexes_of(next->changes);
  }
  void deliver(std::uint64_t index) {
    queue_->deliver(raft::Index(index));
    EXPECT_TRUE(queue_->forget_delivered().ok());
  }

  SimFileSystem files_;
  FakeClock clock_;
  std::unique_ptr<ChangeQueue> queue_;
};

// The parts of each entry as one change, without a last entry whose end is missing.
std::vector<Change> joined(const std::vector<Change>& parts) {
  std::vector<Change> whole;
  for (const Change& each : parts) {
    if (!whole.empty() && whole.back().continues) {
      whole.back().rows += ',' + each.rows;
      whole.back().continues = each.continues;
    } else {
      whole.push_back(each);
    }
  }
  EXPECT_TRUE(whole.empty() || !whole.front().continues);
  if (!whole.empty() && whole.back().continues) whole.pop_back();
  return whole;
}

TEST_F(ChangeQueueTest, ReturnsChangesInOrder) {
  open();
  for (const std::uint64_t index : {3, 4, 9}) ASSERT_TRUE(add(index).ok());
  EXPECT_THAT(read(0), ElementsAre(3, 4, 9));
  EXPECT_THAT(read(3), ElementsAre(4, 9));
  EXPECT_THAT(read(0, raft::Index(4)), ElementsAre(3, 4));
  EXPECT_THAT(read(0, kEnd, 1), ElementsAre(3));
  EXPECT_THAT(read(0, kEnd, SIZE_MAX, 29), ElementsAre(3, 4));
  EXPECT_THAT(read(0, kEnd, SIZE_MAX, 5), ElementsAre(3));
  EXPECT_THAT(read(9), IsEmpty());
  EXPECT_EQ(queue_->length(), 3u);
}

TEST_F(ChangeQueueTest, DeliveredChangesFreeTheirSpaceAtOnceIfThatIsShort) {
  open();
  ASSERT_TRUE(add(3, 1'000'000).ok());
  deliver(3);
  EXPECT_GT(files_.used_bytes(), 1'000'000U);
  files_.set_capacity(10'000'000);
  ASSERT_TRUE(add(4).ok());
  deliver(3);
  EXPECT_THAT(read(3), ElementsAre(4));
  deliver(4);
  EXPECT_LT(files_.used_bytes(), 1000U);
  ASSERT_TRUE(add(5).ok());
  open();
  EXPECT_THAT(read(0), ElementsAre(5));
}

TEST_F(ChangeQueueTest, DeliveredChangesAreForgotten) {
  open();
  for (const std::uint64_t index : {3, 4, 9}) ASSERT_TRUE(add(index).ok());
  deliver(4);
  EXPECT_EQ(queue_->length(), 1u);
  EXPECT_THAT(read(0), ElementsAre(9));
  open();
  EXPECT_EQ(queue_->state().delivered, raft::Index(4));
  EXPECT_THAT(read(4), ElementsAre(9));
}

TEST_F(ChangeQueueTest, ARepetitionAfterARestartIsIgnored) {
  open();
  ASSERT_TRUE(add(5).ok());
  open();
  for (const std::uint64_t index : {4, 5, 6}) ASSERT_TRUE(add(index).ok());
  EXPECT_THAT(read(0), ElementsAre(5, 6));
  EXPECT_EQ(queue_->counters().known, 2u);
}

TEST_F(ChangeQueueTest, FilesOfDeliveredChangesAreDeleted) {
  open(10'000);
  for (std::uint64_t index = 1; index <= 20; index++) ASSERT_TRUE(add(index, 2000).ok());
  EXPECT_EQ(files_.list("/cdc")->size(), 5u);
  EXPECT_EQ(read(0).size(), 20u);
  deliver(12);
  EXPECT_EQ(files_.list("/cdc")->size(), 2u);
  EXPECT_THAT(read(17), ElementsAre(18, 19, 20));
  open(10'000);
  EXPECT_EQ(queue_->length(), 8u);
  EXPECT_EQ(read(12).size(), 8u);
  deliver(20);
  EXPECT_EQ(files_.list("/cdc")->size(), 1u);
  EXPECT_EQ(queue_->length(), 0u);
}

TEST_F(ChangeQueueTest, RemembersWhatASnapshotBrought) {
  open();
  ASSERT_TRUE(queue_->skip(raft::Index(1)).ok());  // the founding entry
  EXPECT_THAT(queue_->state().gaps, IsEmpty());
  ASSERT_TRUE(add(5).ok());
  ASSERT_TRUE(queue_->add({}, raft::Index(7)).ok());
  ASSERT_TRUE(queue_->skip(raft::Index(20)).ok());
  ASSERT_TRUE(add(21).ok());
  const std::vector<Gap> gaps = {{raft::Index(7), raft::Index(20)}};
  EXPECT_EQ(queue_->state().gaps, gaps);
  open();
  ASSERT_TRUE(queue_->skip(raft::Index(21)).ok());  // as the store says at each start
  EXPECT_EQ(queue_->state().gaps, gaps);
  queue_->deliver(raft::Index(20));
  EXPECT_THAT(queue_->state().gaps, IsEmpty());
}

TEST_F(ChangeQueueTest, ForgetsGapsInWhichNothingIsMissing) {
  open();
  ASSERT_TRUE(queue_->skip(raft::Index(9)).ok());
  queue_->settle(raft::Index(5));
  EXPECT_THAT(queue_->state().gaps, ElementsAre(Gap{raft::Index(5), raft::Index(9)}));
  queue_->settle(raft::Index(30));
  EXPECT_THAT(queue_->state().gaps, IsEmpty());
  ASSERT_TRUE(queue_->forget_delivered().ok());
  // The leader may know more than a snapshot that comes later has.
  ASSERT_TRUE(queue_->skip(raft::Index(20)).ok());
  EXPECT_THAT(queue_->state().gaps, IsEmpty());
  open();
  EXPECT_THAT(queue_->state().gaps, IsEmpty());
  ASSERT_TRUE(queue_->skip(raft::Index(40)).ok());
  EXPECT_THAT(queue_->state().gaps, ElementsAre(Gap{raft::Index(20), raft::Index(40)}));
}

TEST_F(ChangeQueueTest, AnEntryWithManyRowsComesInParts) {
  const auto part = [](std::uint64_t index, std::uint64_t row, bool continues) {
    return replica::EntryChanges{raft::Index(index), "{\"op\":\"" + std::to_string(row) + "\"}",
                                 row, continues};
  };
  open(100);
  ASSERT_TRUE(add(4).ok());
  ASSERT_TRUE(queue_->add({part(5, 0, true), part(5, 1, true)}, raft::Index(4)).ok());
  EXPECT_THAT(read(0), ElementsAre(4)) << "the end is missing";
  // After a crash it comes again as a whole, and after an error also what is there.
  open(100);
  for (int i = 0; i < 2; i++) {
    ASSERT_TRUE(queue_->add({part(5, 0, true), part(5, 1, true)}, raft::Index(4)).ok());
    ASSERT_TRUE(queue_->sync().ok());
  }
  ASSERT_TRUE(queue_->add({part(5, 2, false), part(6, 0, false)}, raft::Index(6)).ok());
  EXPECT_THAT(read(0), ElementsAre(4, 5, 5, 5, 6));
  EXPECT_EQ(queue_->length(), 3u);
  const Position sent{raft::Index(4), raft::Index(5), 2};
  EXPECT_THAT(indexes_of(queue_->read(sent, kEnd, SIZE_MAX, SIZE_MAX)->changes), ElementsAre(5, 6));
  EXPECT_EQ(joined(queue_->missed_after({raft::Index(4)})->changes).front().rows,
            R"({"op":"0"},{"op":"1"},{"op":"2"})");
  // If a snapshot replaces the rest, the next entry takes its place.
  ASSERT_TRUE(queue_->add({part(7, 0, true)}, raft::Index(6)).ok());
  ASSERT_TRUE(queue_->skip(raft::Index(8)).ok());
  ASSERT_TRUE(add(9).ok());
  EXPECT_THAT(read(5), ElementsAre(6, 9));
  open(100);
  EXPECT_THAT(read(5), ElementsAre(6, 9));
}

TEST_F(ChangeQueueTest, AFullDiskDelaysTheSameChanges) {
  open();
  ASSERT_TRUE(add(1).ok());
  files_.set_capacity(files_.used_bytes() + 10);
  EXPECT_EQ(add(2, 1000).code(), Code::kDiskFull);
  files_.set_capacity(std::nullopt);
  ASSERT_TRUE(add(2, 1000).ok());
  open();
  EXPECT_THAT(read(0), ElementsAre(1, 2));
}

TEST_F(ChangeQueueTest, DamageIsNamed) {
  open(10'000);
  for (std::uint64_t index = 1; index <= 9; index++) ASSERT_TRUE(add(index, 2000).ok());
  std::unique_ptr<File> file = *files_.open("/cdc/changes-1", FileSystem::Open::kExisting);
  ASSERT_TRUE(file->write(3000, "damage").ok());
  const Result<ChangeQueue::Reading> next = queue_->read({}, kEnd, SIZE_MAX, SIZE_MAX);
  EXPECT_THAT(next.status().text(), HasSubstr("/cdc/changes-1 is corrupt"));
}

// After a crash, the log brings back what was not synced: nothing is missing, and nothing else is
// there.
TEST_F(ChangeQueueTest, NoChangeIsLostInACrash) {
  for (const std::uint64_t seed : seeds(200)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    SimFileSystem disk;
    std::map<std::uint64_t, Bytes> all;  // by entry; empty: it changes nothing
    std::uint64_t applied = 0;           // by the database, as of the last snapshot
    std::uint64_t delivered = 0;
    for (int life = 0; life < 6; life++) {
      auto opened = ChangeQueue::open({.directory = "/cdc", .file_bytes = 20'000}, disk, clock_);
      ASSERT_TRUE(opened.ok()) << opened.error().text();
      ChangeQueue& queue = **opened;
      ASSERT_TRUE(queue.skip(raft::Index(applied)).ok());
      ASSERT_TRUE(queue.state().gaps.empty()) << applied;
      ASSERT_LE(queue.state().delivered.value(), delivered);
      std::uint64_t index = applied;
      for (std::uint64_t steps = random.below(60); steps > 0; steps--) {
        const auto [entry, is_new] = all.try_emplace(++index);
        Bytes& rows = entry->second;
        if (is_new && random.chance(0.7)) rows.assign(1 + random.below(3000), 'x');
        if (is_new && !rows.empty() && random.chance(0.2)) rows += ",y";
        std::vector<replica::EntryChanges> changes;
        if (rows.ends_with('y')) {
          const Bytes first = rows.substr(0, rows.size() - 2);
          const raft::Index before(index - 1);
          ASSERT_TRUE(queue.add({{raft::Index(index), first, 0, true}}, before).ok());
          if (steps == 1) {  // the crash comes between its parts
            index--;
            break;
          }
          changes.push_back({raft::Index(index), "y", 1, false});
        } else if (!rows.empty()) {
          changes.push_back({raft::Index(index), rows});
        }
        ASSERT_TRUE(queue.add(changes, raft::Index(index)).ok());
        if (random.chance(0.1)) {
          ASSERT_TRUE(queue.sync().ok());
          applied = index;
        }
        if (random.chance(0.1)) {
          delivered = std::max(delivered, random.below(index + 1));
          queue.deliver(raft::Index(delivered));
          ASSERT_TRUE(queue.forget_delivered().ok());
        }
      }
      const std::uint64_t known = queue.state().delivered.value();
      Result<ChangeQueue::Reading> next =
          queue.read({raft::Index(known)}, kEnd, SIZE_MAX, SIZE_MAX);
      ASSERT_TRUE(next.ok()) << next.error().text();
      auto expected = all.upper_bound(known);
      for (const Change& change : joined(next->changes)) {
        // A crash may forget what was delivered, but not bring it back.
        while (expected != all.end() && expected->first < change.index.value() &&
               (expected->second.empty() || expected->first <= delivered)) {
          ++expected;
        }
        ASSERT_NE(expected, all.end());
        ASSERT_EQ(change.index.value(), expected->first);
        ASSERT_EQ(change.rows, expected->second);
        ++expected;
      }
      while (expected != all.end() && (expected->second.empty() || expected->first <= delivered)) {
        ++expected;
      }
      // Later ones are in the log, which is applied again.
      ASSERT_TRUE(expected == all.end() || expected->first > index);
      opened->reset();
      disk.crash(SimFileSystem::any_crash(random), random);
    }
  }
}

TEST_F(ChangeQueueTest, NoSyncSucceedsAfterAFailedOne) {
  open();
  ASSERT_TRUE(add(3).ok());
  files_.fail_sync_after(0);
  EXPECT_FALSE(queue_->sync().ok());
  EXPECT_FALSE(queue_->sync().ok());
}

// Linux takes the pages of a failed sync for written. Only a new write brings them to the disk.
TEST_F(ChangeQueueTest, FirstSyncAfterAStartCoversTheWholeLastFile) {
  open();
  for (const std::uint64_t index : {3, 4, 5}) {
    ASSERT_TRUE(add(index, 1000).ok());
    ASSERT_TRUE(queue_->sync().ok());
  }
  open();
  ASSERT_TRUE(queue_->sync().ok());
  EXPECT_EQ(files_.most_bytes_in_a_sync(), files_.read_file("/cdc/changes-1")->size());
  EXPECT_THAT(read(0), ElementsAre(3, 4, 5));
}

}  // namespace
}  // namespace rqlite::cdc
