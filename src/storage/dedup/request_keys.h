#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/command/result.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/dedup/spared_keys.h"

namespace rqlite::dedup {

// The most recent idempotency keys, with the outcomes of their requests. A request whose key is
// here is not executed again.
//
// It keeps the newest 100,000 keys, as long as their records take at most 64 MiB. From level 9 on,
// it spares up to 20,000 older keys in another 16 MiB. There, the user who has the most loses a
// key, so a busy user does not end the keys of a quiet one. That rule alone would not do: users who
// are long gone would keep their share, and leave an active user only a few keys.
//
// Part of the replicated state: it changes alike on every member, however entries are grouped, and
// whether a member has restored all records or only those that are still kept. Not thread-safe.
class RequestKeys {
 public:
  struct Limits {
    std::size_t keys = 100'000;
    std::size_t bytes = 64 << 20;
    std::size_t result_bytes = 1 << 20;  // of one result; of a larger one, only the key is kept
    std::size_t spared_keys = 20'000;
    std::size_t spared_bytes = 16 << 20;
  };

  RequestKeys() : RequestKeys(Limits{}) {}
  explicit RequestKeys(Limits limits)
      : limits_(limits), spared_(limits.spared_bytes / limits.spared_keys) {}

  // The answer for a request with `key` that was executed before; nullopt if it must be executed.
  [[nodiscard]] std::optional<command::RequestResult> find(BytesView key,
                                                           const Fingerprint& fingerprint) const;

  // Adds a request that was executed, unless its `key` is known. Can be undone until commit().
  // find() then returns `index` in the result.
  void add(BytesView key, const Fingerprint& fingerprint, const command::RequestResult& result,
           raft::Index index = {}, KeptOutcome::Sparing sparing = KeptOutcome::Sparing::kNever);

  // These two take the key and the fingerprint from a request; add() needs one with a key. From
  // cluster level 5 on, a new key belongs to the request's user. Older keys have no known owner,
  // and hold for all users, so that a retry is also recognized after the level has risen.
  [[nodiscard]] std::optional<command::RequestResult> find(
      const command::RequestReader& request) const;
  void add(const command::RequestReader& request, const command::Header& entry,
           const command::RequestResult& result);

  // Keeps what was added since the last commit() and returns its records.
  std::vector<OutcomeRecord> commit();
  // Undoes what was added since the last commit().
  void roll_back();

  // All records, oldest first. Precondition: nothing was added since the last commit().
  [[nodiscard]] std::vector<OutcomeRecord> records() const;
  [[nodiscard]] std::size_t record_bytes() const { return bytes_; }
  [[nodiscard]] std::size_t size() const { return by_key_.size(); }

  // Removes all keys.
  void clear();
  // Restores one of the records that records() returned.
  void restore(OutcomeRecord record, const KeptOutcome& outcome);

 private:
  // A step that roll_back() must undo.
  struct Change {
    enum class Kind : std::uint8_t { kAdded, kSpared, kDroppedNewest, kDroppedSpared };
    Kind kind;
    KeptKey key;
  };

  void keep(OutcomeRecord record, const KeptOutcome& outcome);
  // Spares or drops keys until all limits hold.
  void trim();
  void remember(const KeptKey& key);
  void forget(const KeptKey& key);
  void undo(Change change);

  const Limits limits_;
  std::deque<KeptKey> newest_;  // oldest first
  std::size_t newest_bytes_ = 0;
  SparedKeys spared_;
  // The records of both, and their size.
  std::unordered_map<BytesView, const Bytes*> by_key_;
  std::size_t bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::vector<Change> changes_;  // since the last commit(), in order
};

}  // namespace rqlite::dedup
