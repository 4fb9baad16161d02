#pragma once

#include <cstddef>
#include <cstdint>

#include "common/base/bytes.h"

namespace rqlite::snapshot {

// SQLite's WAL ("Database File Format", 4.1). Numbers are big-endian and have four bytes.
//
//   header  32 bytes: at 8 the page size, at 16 the salt
//   frame   24 bytes: the page number, the pages in the database if the frame ends a transaction or
//           else 0, the salt, a checksum; then the page
inline constexpr std::uint64_t kWalHeaderBytes = 32;
inline constexpr std::uint64_t kFrameHeaderBytes = 24;

constexpr std::uint64_t frame_offset(std::uint64_t frames_before, std::uint64_t page_bytes) {
  return kWalHeaderBytes + frames_before * (kFrameHeaderBytes + page_bytes);
}

constexpr std::uint64_t wal_bytes(std::uint64_t frames, std::uint64_t page_bytes) {
  return frames == 0 ? 0 : frame_offset(frames, page_bytes);
}

constexpr std::uint32_t wal_number_at(BytesView bytes, std::size_t offset) {
  std::uint32_t number = 0;
  for (const char each : bytes.substr(offset, 4)) {
    number = number << 8U | static_cast<unsigned char>(each);
  }
  return number;
}

// Both are views into the bytes from which they were made.
struct WalHeader {
  explicit WalHeader(BytesView bytes)
      : page_bytes(wal_number_at(bytes, 8)), salt(bytes.substr(16, 8)) {}

  std::uint32_t page_bytes;
  BytesView salt;  // changes when the WAL restarts
};

struct FrameHeader {
  explicit FrameHeader(BytesView bytes)
      : page(wal_number_at(bytes, 0)),
        database_pages(wal_number_at(bytes, 4)),
        salt(bytes.substr(8, 8)) {}

  std::uint32_t page;
  std::uint32_t database_pages;
  BytesView salt;
};

}  // namespace rqlite::snapshot
