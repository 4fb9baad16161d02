#include "services/history/block.h"

#include <xxhash.h>

namespace rqlite::history {
namespace {

std::uint64_t block_checksum(BytesView bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

Status truncated_block() { return {Code::kFailed, "a block of history is truncated"}; }
Status corrupt_block() { return {Code::kFailed, "a block of history has a wrong checksum"}; }

}  // namespace

Bytes encode_header(const Block& block) {
  CHECK(block.body.size() <= UINT32_MAX);
  Bytes fields;
  append_number(fields, block_checksum(block.body));
  append_number(fields, static_cast<std::uint32_t>(block.body.size()));
  append_number(fields, static_cast<std::uint32_t>(block.kind));
  append_number(fields, block.index);
  append_number(fields, block.unix_milliseconds);
  Bytes header;
  append_number(header, block_checksum(fields));
  return header + fields;
}

Bytes encode_block(const Block& block) { return encode_header(block) + Bytes(block.body); }

Result<BlockHeader> decode_header(BytesView bytes) {
  if (bytes.size() < kBlockHeaderBytes) return truncated_block();
  const char* at = bytes.data();
  if (load_number<std::uint64_t>(at) != block_checksum(bytes.substr(8, kBlockHeaderBytes - 8))) {
    return corrupt_block();
  }
  const auto kind = load_number<std::uint32_t>(at + 20);
  if (kind == 0 || kind > static_cast<std::uint32_t>(BlockKind::kSeal)) {
    return Status(Code::kFailed, "a later release has written this block of history");
  }
  return BlockHeader{.block = {static_cast<BlockKind>(kind), load_number<std::uint64_t>(at + 24),
                               load_number<std::int64_t>(at + 32)},
                     .body_bytes = load_number<std::uint32_t>(at + 16),
                     .body_checksum = load_number<std::uint64_t>(at + 8)};
}

Result<Block> BlockHeader::with_body(BytesView body) const {
  if (body.size() != body_bytes) return truncated_block();
  if (block_checksum(body) != body_checksum) return corrupt_block();
  return Block{block.kind, block.index, block.unix_milliseconds, body};
}

Result<Block> take_block(BytesView& bytes) {
  const Result<BlockHeader> header = decode_header(bytes);
  if (!header.ok()) return header.error();
  Result<Block> block = header->with_body(bytes.substr(kBlockHeaderBytes, header->body_bytes));
  if (block.ok()) bytes.remove_prefix(kBlockHeaderBytes + header->body_bytes);
  return block;
}

}  // namespace rqlite::history
