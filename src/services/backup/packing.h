#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/age/stream.h"
#include "common/base/bytes.h"
#include "common/base/gzip.h"
#include "common/base/result.h"
#include "services/backup/encryption.h"
#include "services/backup/sha256.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// A backup is a database file, perhaps compressed with gzip, and then perhaps encrypted with age.
// Its first bytes show which, not its name.

// Makes a backup of a database that arrives in pieces. Not thread-safe.
class Packer {
 public:
  // Appends the backup to `to`, which the caller may empty between calls. `to` must outlive *this.
  Packer(bool compress, Bytes& to);

  // Call this first. Without recipients, the backup is not encrypted.
  Status begin(const std::vector<age::Recipient>& recipients);
  Status add(BytesView piece);
  // Returns the SHA-256 of an encrypted backup; otherwise an empty string.
  Result<std::string> finish();

 private:
  // Appends `bytes`, encrypted if need be.
  Status emit(BytesView bytes);
  // Adds what was appended from `start` on to the checksum.
  void note_output(std::size_t start) { checksum_.add(BytesView(to_).substr(start)); }

  Bytes& to_;
  std::optional<Gzip> gzip_;
  std::optional<age::Encryptor> encryptor_;
  Sha256 checksum_;
};

// The reverse, for any backup. Not thread-safe.
class Unpacker {
 public:
  // Passes the database to `take`, in pieces. An error of either function ends the call.
  Unpacker(GetIdentities identities, OnPiece take);
  Unpacker(const Unpacker&) = delete;
  Unpacker& operator=(const Unpacker&) = delete;

  // kInvalid: the backup is corrupt, or cannot be decrypted.
  Status add(BytesView piece);
  // Likewise, and if it is truncated.
  Status finish();

 private:
  Status add_decrypted(BytesView piece);

  const GetIdentities identities_;
  const OnPiece take_;
  // The first bytes before and after decryption, until there are enough to tell the format.
  std::optional<Bytes> head_ = Bytes();
  std::optional<Bytes> decrypted_head_ = Bytes();
  std::optional<age::Decryptor> decryptor_;
  std::optional<Gunzip> gunzip_;
};

}  // namespace rqlite::backup
