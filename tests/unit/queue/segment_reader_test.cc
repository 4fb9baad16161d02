#include "services/queue/spool/segment_reader.h"

#include <gtest/gtest.h>

#include "common/base/random.h"
#include "fakes/sim_file_system.h"

namespace rqlite::queue {
namespace {

TEST(SegmentReader, FindsWhatACursorFindsInTheWholeFile) {
  constexpr std::uint64_t kRecords = 60;
  const SegmentHeader header{.stream = {1, 1}, .first = 1};
  for (std::uint64_t seed = 1; seed <= 10; seed++) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Bytes records;
    for (std::uint64_t number = 1; number <= kRecords; number++) {
      const std::size_t size_max = number % 20 == 0 ? 3 * SegmentReader::kWindowBytes : 30'000;
      const std::size_t begin = records.size();
      append_record(records, header, {number, 0, Bytes(40 + random.next() % size_max, 'x')});
      if (random.next() % 10 == 0) records[begin + random.next() % 80] ^= 1;
    }
    records.resize(records.size() - random.next() % 16);
    SimFileSystem files;
    ASSERT_TRUE(files.replace_file("/segment", encode_header(header) + records).ok());
    SegmentReader reader(files, "/segment", header);
    RecordCursor whole(header, records);
    for (std::uint64_t i = 1; i <= 2 * kRecords; i++) {
      const std::uint64_t number = i <= kRecords ? i : 1 + random.next() % (kRecords + 1);
      const Record found = reader.find(number)->value_or(Record());
      const Record expected = whole.find(number).value_or(Record());
      ASSERT_TRUE(found.number == expected.number && found.payload == expected.payload) << number;
    }
  }
}

}  // namespace
}  // namespace rqlite::queue
