#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "common/age/keys.h"
#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::age {

// A file consists of
//
//   header   see header.h
//   salt     16 random bytes, from which and from the file key the key of the chunks is derived
//   chunks   each has kChunkBytes of data and a tag of 16 bytes. The last may be shorter, but is
//            empty only if it is the first
//
// The nonce of a chunk has its number, and says whether it is the last. So chunks cannot be moved
// or removed, not even at the end.

inline constexpr std::size_t kChunkBytes = 64 << 10;
inline constexpr std::size_t kHeaderBytesMax = 1 << 20;

// Encrypts one file that arrives in pieces, with a new random key. Holds back at most one chunk.
// Not thread-safe. After an error, the output is useless.
class Encryptor {
 public:
  // Appends the beginning of the file to `to`. Precondition: there is a recipient.
  static Result<Encryptor> begin(const std::vector<Recipient>& recipients, Bytes& to);

  // A copy would use each nonce again.
  Encryptor(const Encryptor&) = delete;
  Encryptor& operator=(const Encryptor&) = delete;
  Encryptor(Encryptor&&) noexcept = default;
  Encryptor& operator=(Encryptor&&) noexcept = default;

  // Appends the output that is ready, if any, to `to`.
  Status add(BytesView plain, Bytes& to);
  // Appends the rest. Nothing must be called afterwards.
  Status finish(Bytes& to) { return seal_chunk(true, to); }

 private:
  explicit Encryptor(Bytes key) : key_(std::move(key)) {}
  Status seal_chunk(bool is_last, Bytes& to);

  Bytes key_;
  Bytes chunk_;
  std::uint64_t number_ = 0;  // of `chunk_`
};

// Decrypts one file that arrives in pieces. Holds the header or one chunk. Not thread-safe. Nothing
// must be called after an error.
class Decryptor {
 public:
  using Take = std::function<Status(BytesView)>;

  // Passes the data of each authentic chunk to `take`, whose error ends the call. The data is
  // complete only if finish() succeeds. Precondition: there is an identity.
  Decryptor(std::vector<Identity> identities, Take take);

  // kInvalid, with the cause: the file is altered, for other keys, or of an unsupported kind.
  Status add(BytesView encrypted);
  // Likewise, and if it is truncated.
  Status finish();

 private:
  // Each removes from `encrypted` what belongs to its part of the file.
  Status read_header_line(BytesView& encrypted);
  void read_salt(BytesView& encrypted);
  Status read_chunk(BytesView& encrypted);
  Status open_chunk(bool is_last);

  enum class Part { kHeader, kSalt, kChunks };

  const std::vector<Identity> identities_;
  const Take take_;
  Part part_ = Part::kHeader;
  Bytes pending_;               // what has arrived of the header, the salt or a chunk
  std::size_t line_start_ = 0;  // in the header
  Bytes key_;                   // the file key, and after the salt that of the chunks
  std::uint64_t number_ = 0;    // of the pending chunk
  Bytes plain_;
};

}  // namespace rqlite::age
