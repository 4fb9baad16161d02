// Whatever bytes a segment of the spool has, reading it ends, and finds the intact records around
// them. Whatever a record has, it becomes a request that every member can read.

#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "services/queue/letters/dead_letter.h"
#include "services/queue/spool/spool_segment.h"
#include "services/queue/spool/spooled_request.h"
#include "storage/command/request.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  using namespace rqlite::queue;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  (void)decode_header(input);

  const SegmentHeader header{{1, 10}, 10};
  Bytes segment;
  append_record(segment, header, {10, 0, input});
  segment += input.substr(0, size / 8 * 8);
  append_record(segment, header, {11, 0, "last"});
  RecordCursor cursor(header, segment);
  CHECK(cursor.find(11).has_value());
  const std::optional<Record> record = cursor.find(10);
  CHECK(record && record->payload == input);

  (void)decode_dead_letter(*record);
  Request request = spooled_request(10, record);
  CHECK(command::is_one_request(request.encoded));
  CHECK(command::is_one_request(make_dead_letter(take_failed(header.stream, request)).encoded));
  return 0;
}
