#pragma once

#include <cstddef>
#include <cstdint>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::history {

// History is stored in blocks, on a node and in a bucket. Numbers are little-endian.
//
//   offset  size  field
//        0     8  XXH3-64 of the rest of the header, so that a reader can safely skip the body
//        8     8  XXH3-64 of the body
//       16     4  size of the body
//       20     4  kind
//       24     8  index
//       32     8  time, in Unix milliseconds
//       40        body
//
//   kind     index                time               body
//   kStart   of the base          of the base        base.h
//   kWrites  of its last entry    its entries' latest  entry.h
//   kPages   0                    0                  for each page, 4 bytes of number and the page
//   kSeal    of a snapshot        of that snapshot   1 byte of snapshot::Lineage, 8 bytes of index:
//                                                    the blocks before have all writes up to it
inline constexpr std::size_t kBlockHeaderBytes = 40;

enum class BlockKind : std::uint8_t { kStart = 1, kWrites = 2, kPages = 3, kSeal = 4 };

struct Block {
  BlockKind kind = BlockKind::kStart;
  std::uint64_t index = 0;
  std::int64_t unix_milliseconds = 0;
  BytesView body = {};
};

Bytes encode_header(const Block& block);
Bytes encode_block(const Block& block);

struct BlockHeader {
  Block block;  // without its body
  std::uint32_t body_bytes = 0;
  std::uint64_t body_checksum = 0;

  [[nodiscard]] Result<Block> with_body(BytesView body) const;
};

// All decoders of this module fail with kFailed if their input is truncated, corrupt or of a later
// release.
Result<BlockHeader> decode_header(BytesView bytes);
// Removes the first block from `bytes`.
Result<Block> take_block(BytesView& bytes);

}  // namespace rqlite::history
