#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/time_zone.h"
#include "services/history/block.h"
#include "storage/command/command.h"
#include "storage/execution/request_effect.h"

namespace rqlite::history {

// A log entry of which at least one request has run. History has no others.
struct Entry {
  command::Header header;                         // with its index
  std::vector<BytesView> requests;                // command/request.h; empty if it has not run
  std::vector<execution::RequestEffect> effects;  // one for each request
  TimeZone time_zone = {};                        // in which it has run; not set if that was UTC
};

// Gets entries in order, and returns whether it wants more. Their bytes last only for the call.
using EntryVisitor = std::function<Result<bool>(const Entry&)>;

// The names in RequestEffect::tables.
std::vector<std::string> tables_of(const execution::RequestEffect& effect);

// Collects consecutive entries for one block of the kind kWrites. Its body is a Zstandard frame of
// varints and bytes:
//
//   entry    index and time (zigzag), each less that of the entry before; 8 bytes of seed; level;
//            flags, of which 1 is foreign_keys; with flag 2, growth (zigzag); with flag 4, the
//            budget's rewritten bytes; with flag 8, its database bytes; its steps, disk and
//            memory; with flag 32, which needs level 9, the size and bytes of the time zone of this
//            and all later entries of the block, or 0 for UTC; the number of requests
//   request  0 if it has not run. Otherwise 1 + its size; its bytes; error; rows; last_rowid less
//            that of the request before (zigzag); the size and bytes of `tables`; those of `ids`.
//            With flag 16, which needs level 5: dropped_rows; is_void; the size and bytes of
//            `message`
class WritesBlock {
 public:
  // Only copies bytes.
  void add(const command::Header& header, std::span<const BytesView> requests,
           std::span<const execution::RequestEffect> effects, const TimeZone& zone = {});
  [[nodiscard]] bool empty() const { return plain_.empty(); }
  [[nodiscard]] std::size_t plain_bytes() const { return plain_.size(); }
  [[nodiscard]] bool is_full() const { return plain_.size() >= kFullBytes; }

  // The compressed block with its header. Precondition: !empty().
  [[nodiscard]] Result<Bytes> encode() const;

 private:
  static constexpr std::size_t kFullBytes = 256 << 10;

  Bytes plain_;
  std::uint64_t index_ = 0;
  std::int64_t time_ = 0;
  std::int64_t latest_time_ = INT64_MIN;
  std::int64_t rowid_ = 0;
  TimeZone zone_;
};

// The entries of such a block. Their requests are views into `plain`, which it fills.
Result<std::vector<Entry>> decode_writes(const Block& block, Bytes& plain);

}  // namespace rqlite::history
