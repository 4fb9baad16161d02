#include "services/queue/spool/segment_reader.h"

#include <algorithm>

namespace rqlite::queue {

Result<std::optional<Record>> SegmentReader::find(std::uint64_t number, std::uint64_t end) {
  if (number < window_first_) *this = SegmentReader(*files_, path_, header_);
  while (!window_.seek(number)) {
    const std::uint64_t begin = std::min(window_begin_ + window_.position(), window_end_);
    const std::uint64_t size = std::max<std::uint64_t>(kWindowBytes, 2 * (window_end_ - begin));
    Result<Bytes> bytes = read_segment(*files_, path_, begin, std::min(end, begin + size));
    if (!bytes.ok()) return bytes.error();
    if (begin + bytes->size() <= window_end_) return std::optional<Record>();
    window_begin_ = begin;
    window_end_ = begin + bytes->size();
    window_first_ = number;
    window_ = RecordCursor(header_, std::move(*bytes));
  }
  return window_.find(number);
}

}  // namespace rqlite::queue
