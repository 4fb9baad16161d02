#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/age/keys.h"
#include "common/base/bytes.h"
#include "common/base/result.h"
#include "services/backup/encryption.h"
#include "services/history/base.h"
#include "services/history/block.h"

namespace rqlite::archive {

// What objects contain. A load or a gap has only a line of text for operators.

// A base: {"backup": "<name>", "sha256": "<of the database file>", "start": "<block, in base64>",
//          "keys": "<gzip, in base64>"}
//
// "keys" is absent if there are none, and in a base of 0.8.0 or earlier. Those releases ignore it.
struct BaseContent {
  std::string backup;
  std::string sha256;
  history::Base start;
  // The idempotency keys of the backup's state (dedup/packed_keys.h).
  Bytes keys = {};

  [[nodiscard]] Result<Bytes> encode() const;
  static Result<BaseContent> decode(BytesView json);
};

// Writes: a start block, with the digest of the state before them and the engine that applied them,
// and any number of blocks of writes.
struct WritesContent {
  history::Base start;
  std::vector<history::Block> blocks;  // views into the decoded bytes

  static Result<WritesContent> decode(BytesView bytes);
  // In Unix milliseconds; 0: nothing has changed; nullopt: the bytes are malformed.
  static std::optional<std::int64_t> last_change(BytesView bytes);
};

// With recipients, each object is an age file.
Result<Bytes> encrypted(BytesView plain, const std::vector<age::Recipient>& recipients);
Result<Bytes> decrypted(Bytes stored, const backup::GetIdentities& identities);

}  // namespace rqlite::archive
