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

namespace rqlite::dedup {

// The most recent idempotency keys, with the outcomes of their requests. A request whose key is
// here is not executed again.
//
// Part of the replicated state: it changes alike on every member, however entries are grouped.
// Keeps the newest 100,000 keys, as long as their records take at most 64 MiB. Not thread-safe.
class RequestKeys {
 public:
  struct Limits {
    std::size_t keys = 100'000;
    std::size_t bytes = 64 << 20;
    std::size_t result_bytes = 1 << 20;  // of one result; of a larger one, only the key is kept
  };

  RequestKeys() : RequestKeys(Limits{}) {}
  explicit RequestKeys(Limits limits) : limits_(limits) {}

  // The answer for a request with `key` that was executed before; nullopt if it must be executed.
  [[nodiscard]] std::optional<command::RequestResult> find(BytesView key,
                                                           const Fingerprint& fingerprint) const;

  // Adds a request with a new `key` that was executed. Can be undone until commit(). find() then
  // returns `index` in the result.
  void add(BytesView key, const Fingerprint& fingerprint, const command::RequestResult& result,
           raft::Index index = {});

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
  [[nodiscard]] std::size_t size() const { return kept_.size(); }

  // Removes all keys.
  void clear();
  // Restores one of the records that records() returned.
  void restore(OutcomeRecord record, const KeptOutcome& outcome);

 private:
  struct Kept {
    OutcomeRecord record;
    KeptOutcome outcome;  // views into the record
  };
  void keep(Kept kept);

  const Limits limits_;
  std::deque<Kept> kept_;                              // oldest first
  std::unordered_map<BytesView, const Kept*> by_key_;  // into kept_, whose elements do not move
  std::size_t bytes_ = 0;                              // of their records
  std::size_t added_ = 0;                              // since the last commit()
  std::vector<Kept> evicted_;                          // likewise, in order
};

}  // namespace rqlite::dedup
