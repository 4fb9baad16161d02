#include "services/queue/spool/spool_segment.h"

#include <gtest/gtest.h>
#include <xxhash.h>

#include "fakes/sim_file_system.h"

namespace rqlite::queue {
namespace {

constexpr SegmentHeader kSomeHeader{{7, 100}, 110, 112, 109};

Bytes three_records(const SegmentHeader& header) {
  Bytes bytes;
  append_record(bytes, header, {110, 1, "one"});
  append_record(bytes, header, {111, 2, ""});
  append_record(bytes, header, {113, 3, "eight..."});
  return bytes;
}

TEST(SpoolSegment, EitherCopyOfTheHeaderCanBeTheNewer) {
  SimFileSystem files;
  ASSERT_TRUE(files.replace_file("/segment", encode_header(kSomeHeader)).ok());
  const auto file = files.open("/segment", FileSystem::Open::kExisting);
  SegmentHeader header = kSomeHeader;
  for (const int copy : {0, 1}) {
    header.settled++;
    ASSERT_TRUE(write_header_copy(**file, header, copy).ok());
    EXPECT_EQ(*decode_header(*files.read_file("/segment")), header);
  }
}

TEST(SpoolSegment, FormatStaysTheSame) {
  const Bytes segment = encode_header(kSomeHeader) + three_records(kSomeHeader);
  EXPECT_EQ(segment.size(), 4288u);
  EXPECT_EQ(XXH3_64bits(segment.data(), segment.size()), 7726419453325082466u);
}

TEST(SpoolSegment, CursorFindsRecordsInAnyOrder) {
  RecordCursor cursor(kSomeHeader, three_records(kSomeHeader));
  EXPECT_EQ(cursor.find(111)->accepted_ms, 2);
  EXPECT_FALSE(cursor.find(112));
  EXPECT_EQ(cursor.find(113)->payload, "eight...");
  EXPECT_FALSE(cursor.seek(114));
  EXPECT_EQ(cursor.seek(0)->payload, "one");
}

TEST(SpoolSegment, RecordsOfAnotherHeaderNeverPass) {
  EXPECT_FALSE(RecordCursor(kSomeHeader, three_records({{7, 100}, 109})).seek(0));
  EXPECT_FALSE(RecordCursor(kSomeHeader, three_records({{8, 100}, 110})).seek(0));
}

TEST(SpoolSegment, NewerCopyOfATornHeaderCounts) {
  const Bytes older = encode_header({{7, 100}, 100, 104, 104});
  const Bytes newer = encode_header(kSomeHeader);
  EXPECT_EQ(*decode_header(older.substr(0, 512) + newer.substr(512)), kSomeHeader);
  EXPECT_EQ(*decode_header(newer.substr(0, 512) + older.substr(512)), kSomeHeader);
}

TEST(SpoolSegment, IntactHeaderOfALaterVersionIsAnError) {
  Bytes header = encode_header(kSomeHeader).substr(0, 48);
  header[7] = '2';
  append_number(header, std::uint64_t{XXH3_64bits(header.data(), header.size())});
  EXPECT_EQ(decode_header(header).status().code(), Code::kSuperseded);
}

TEST(SpoolSegment, FileWithoutHeaderIsKeptUnlessItIsUnused) {
  SimFileSystem files;
  ASSERT_TRUE(files.make_directories("/q").ok());
  ASSERT_TRUE(files.replace_file("/q/unused", Bytes(5000, '\0')).ok());
  ASSERT_TRUE(files.replace_file("/q/used", Bytes(5000, 'x')).ok());
  EXPECT_FALSE(*recover_header(files, "/q/unused"));
  EXPECT_FALSE(*recover_header(files, "/q/used"));
  EXPECT_EQ(*files.list("/q"), std::vector<std::string>{"used.corrupt"});
}

}  // namespace
}  // namespace rqlite::queue
