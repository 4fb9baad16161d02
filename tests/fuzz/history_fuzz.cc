// The decoders of history accept or refuse any bytes, also behind a valid checksum.

#include <zstd.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "common/base/check.h"
#include "common/base/date_time.h"
#include "services/history/listing.h"
#include "storage/sqlite/changes/taken_ids.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  using namespace rqlite::history;
  BytesView input(reinterpret_cast<const char*>(data), size);
  (void)parse_range(input);
  if (const Result<WallTime> time = parse_time(input); time.ok()) {
    const Result<WallTime> again =
        parse_time(format_unix_milliseconds(unix_milliseconds_of(*time)));
    CHECK(!again.ok() || *again == *time);  // a zone can lead beyond the supported years
  }
  (void)decode_base({.kind = BlockKind::kStart, .body = input});
  (void)Seal::decode({.kind = BlockKind::kSeal, .body = input});
  (void)sqlite::TakenIds::decode(input, 0, [](std::string_view, std::span<const sqlite::IdRun>) {});

  Bytes frame(ZSTD_compressBound(size), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), data, size, 1));
  Bytes plain;
  if (const auto entries = decode_writes({BlockKind::kWrites, 7, 0, frame}, plain); entries.ok()) {
    Page page;
    for (const Entry& each : *entries) add_writes(each, {}, page);
  }
  (void)take_block(input);
  return 0;
}
