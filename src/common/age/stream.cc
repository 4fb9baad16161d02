#include "common/age/stream.h"

#include <algorithm>
#include <string>

#include "common/age/header.h"
#include "common/age/primitives.h"
#include "common/base/check.h"

namespace rqlite::age {
namespace {

constexpr std::size_t kSaltBytes = 16;
constexpr std::size_t kSealedChunkBytes = kChunkBytes + kTagBytes;

Bytes key_of_chunks(BytesView file_key, BytesView salt) {
  return hkdf_sha256(file_key, salt, "payload");
}

// The number in 11 bytes, big-endian, and one byte for `is_last`.
Bytes nonce_of_chunk(std::uint64_t number, bool is_last) {
  Bytes nonce(kNonceBytes, '\0');
  for (std::size_t at = kNonceBytes - 2; number != 0; at--, number >>= 8) {
    nonce[at] = static_cast<char>(number & 0xff);
  }
  nonce.back() = is_last ? '\x01' : '\0';
  return nonce;
}

// Moves bytes from the start of `from` to `to`, until that has `size` bytes or `from` has none.
void fill_up(Bytes& to, std::size_t size, BytesView& from) {
  const BytesView moved = from.substr(0, size - to.size());
  to += moved;
  from.remove_prefix(moved.size());
}

Status truncated_file() { return invalid("the encrypted file is truncated"); }

}  // namespace

Result<Encryptor> Encryptor::begin(const std::vector<Recipient>& recipients, Bytes& to) {
  CHECK(!recipients.empty());
  const Result<Bytes> file_key = secret_random_bytes(kFileKeyBytes);
  if (!file_key.ok()) return file_key.error();
  const Result<Bytes> salt = secret_random_bytes(kSaltBytes);
  if (!salt.ok()) return salt.error();
  const Result<Bytes> header = make_header(recipients, *file_key);
  if (!header.ok()) return header.error();
  to.append(*header).append(*salt);
  return Encryptor(key_of_chunks(*file_key, *salt));
}

Status Encryptor::add(BytesView plain, Bytes& to) {
  while (!plain.empty()) {
    // Only more data shows that a full chunk is not the last.
    if (chunk_.size() == kChunkBytes) RETURN_IF_ERROR(seal_chunk(false, to));
    fill_up(chunk_, kChunkBytes, plain);
  }
  return {};
}

Status Encryptor::seal_chunk(bool is_last, Bytes& to) {
  RETURN_IF_ERROR(seal(key_, nonce_of_chunk(number_++, is_last), chunk_, to));
  chunk_.clear();
  return {};
}

Decryptor::Decryptor(std::vector<Identity> identities, Take take)
    : identities_(std::move(identities)), take_(std::move(take)) {
  CHECK(!identities_.empty());
}

Status Decryptor::add(BytesView encrypted) {
  while (!encrypted.empty()) {
    switch (part_) {
      case Part::kHeader:
        RETURN_IF_ERROR(read_header_line(encrypted));
        break;
      case Part::kSalt:
        read_salt(encrypted);
        break;
      case Part::kChunks:
        RETURN_IF_ERROR(read_chunk(encrypted));
        break;
    }
  }
  return {};
}

Status Decryptor::finish() {
  if (part_ != Part::kChunks || pending_.size() < kTagBytes) return truncated_file();
  return open_chunk(true);
}

Status Decryptor::read_header_line(BytesView& encrypted) {
  const std::size_t size = std::min(encrypted.find('\n'), encrypted.size() - 1) + 1;
  if (pending_.size() + size > kHeaderBytesMax) {
    return invalid("the header of the encrypted file is corrupt, or larger than 1 MiB");
  }
  fill_up(pending_, pending_.size() + size, encrypted);
  if (!pending_.ends_with('\n')) return {};
  const std::size_t start = std::exchange(line_start_, pending_.size());
  const BytesView line = BytesView(pending_).substr(start, pending_.size() - 1 - start);
  if (start == 0) return check_version(line);
  if (!line.starts_with(kMacMark)) return {};
  Result<Bytes> file_key = open_header(pending_, identities_);
  if (!file_key.ok()) return file_key.error();
  key_ = std::move(*file_key);
  pending_.clear();
  part_ = Part::kSalt;
  return {};
}

void Decryptor::read_salt(BytesView& encrypted) {
  fill_up(pending_, kSaltBytes, encrypted);
  if (pending_.size() < kSaltBytes) return;
  key_ = key_of_chunks(key_, pending_);
  pending_.clear();
  part_ = Part::kChunks;
}

Status Decryptor::read_chunk(BytesView& encrypted) {
  if (pending_.size() == kSealedChunkBytes) RETURN_IF_ERROR(open_chunk(false));
  fill_up(pending_, kSealedChunkBytes, encrypted);
  return {};
}

Status Decryptor::open_chunk(bool is_last) {
  if (!unseal(key_, nonce_of_chunk(number_, is_last), pending_, plain_)) {
    // The chunk itself may be intact, and only the end of the file in the wrong place.
    if (unseal(key_, nonce_of_chunk(number_, !is_last), pending_, plain_)) {
      return is_last ? truncated_file() : invalid("the encrypted file has data after its end");
    }
    return invalid(std::string("the encrypted file is ") + (is_last ? "truncated or " : "") +
                   "altered: chunk " + std::to_string(number_ + 1) + " is not authentic");
  }
  if (plain_.empty() && number_ > 0) return invalid("the encrypted file ends with an empty chunk");
  number_++;
  pending_.clear();
  return plain_.empty() ? Status() : take_(plain_);
}

}  // namespace rqlite::age
