#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/base/bytes.h"
#include "storage/dedup/outcome_journal.h"

namespace rqlite::dedup {

// An idempotency key with the outcome of its request.
struct KeptKey {
  OutcomeRecord record;
  // A view into the record. From level 5 on, a line break and the name of the user follow the key.
  BytesView key;
  // Later keys have higher numbers. Only their order is the same on all members.
  std::uint64_t number = 0;
  bool may_be_spared = false;

  // The name of its user; empty if there is none.
  [[nodiscard]] BytesView user() const;
};

// The idempotency keys that are no longer among the newest, by user. It knows which key must go
// next: the oldest key of the user who takes the most space. Of users who take the same, the one
// with the oldest key loses.
//
// Each change takes logarithmic time in the number of users. Not thread-safe.
class SparedKeys {
 public:
  // A record counts as at least `key_bytes_min`, so that users with small results are
  // compared by their number of keys.
  explicit SparedKeys(std::size_t key_bytes_min) : key_bytes_min_(key_bytes_min) {}

  // Precondition: `key` is newer or older than all other keys of its user.
  void add(KeptKey key);
  // Removes the key that must go next. Precondition: there is a key.
  KeptKey take_next();
  // Removes the newest key of `user`. Precondition: the user has a key.
  KeptKey take_newest(BytesView user);
  void clear();

  [[nodiscard]] std::size_t counted_bytes() const { return counted_bytes_; }
  // Oldest first; valid until the next change.
  [[nodiscard]] std::vector<const KeptKey*> all() const;

 private:
  struct Share {
    std::list<KeptKey> keys;  // oldest first
    std::size_t counted_bytes = 0;
  };
  // The lowest rank loses a key next.
  struct Rank {
    std::size_t counted_bytes;
    std::uint64_t oldest;

    bool operator<(const Rank& other) const {
      return counted_bytes != other.counted_bytes ? counted_bytes > other.counted_bytes
                                                  : oldest < other.oldest;
    }
  };

  static Rank rank_of(const Share& share) {
    return {share.counted_bytes, share.keys.front().number};
  }
  [[nodiscard]] std::size_t counted_bytes_of(const KeptKey& key) const;
  KeptKey take(Share& share, std::list<KeptKey>::iterator which);

  const std::size_t key_bytes_min_;
  // Both have each user who has a key.
  std::unordered_map<std::string, Share> by_user_;
  std::map<Rank, Share*> by_rank_;
  std::size_t counted_bytes_ = 0;
};

}  // namespace rqlite::dedup
