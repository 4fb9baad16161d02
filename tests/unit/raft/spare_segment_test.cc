#include "storage/raft/spare_segment.h"

#include <gtest/gtest.h>

#include <memory>

#include "fakes/sim_file_system.h"

namespace rqlite::raft {
namespace {

class SpareSegmentTest : public ::testing::Test {
 protected:
  SpareSegmentTest() { EXPECT_TRUE(files_.make_directories("/log").ok()); }

  Segment make(std::uint64_t sequence) {
    spare_.prepare(sequence, 64 << 10);
    Result<Segment> made = spare_.take();
    EXPECT_TRUE(made.ok());
    return std::move(*made);
  }
  std::size_t file_count() { return files_.list("/log")->size(); }

  SimFileSystem files_;
  InlineExecutor executor_;
  SpareSegment spare_{
      files_,
      executor_,
      {.directory = "/log", .bytes = 64 << 10, .recycled_max = 2, .bytes_min = 4096}};
};

TEST_F(SpareSegmentTest, ReleasedFileBecomesTheNextSpare) {
  spare_.recycle(make(1));
  EXPECT_EQ(file_count(), 1u);
  const Segment next = make(2);
  EXPECT_EQ(file_count(), 1u);
}

TEST_F(SpareSegmentTest, LeavesMostOfANearlyFullDiskFree) {
  spare_.recycle(make(1));
  files_.set_capacity(files_.used_bytes() + (128 << 10));
  EXPECT_EQ(make(2).bytes, 16U << 10);
  EXPECT_EQ(file_count(), 1u);
  files_.set_capacity(files_.used_bytes() + (8 << 10));
  EXPECT_EQ(make(3).bytes, 4096U);
}

TEST_F(SpareSegmentTest, FileThatIsBeingReadKeepsItsContent) {
  Segment released = make(1);
  const std::shared_ptr<File> reader = released.file;
  ASSERT_TRUE(reader->write(100, "read this").ok());
  spare_.recycle(std::move(released));
  const Segment next = make(2);
  ASSERT_TRUE(next.file->write(100, "other log").ok());
  Bytes content(9, '\0');
  ASSERT_TRUE(reader->read(100, content.data(), content.size()).ok());
  EXPECT_EQ(content, "read this");
}

}  // namespace
}  // namespace rqlite::raft
