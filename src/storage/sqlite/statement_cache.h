#pragma once

#include <chrono>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "common/base/bytes.h"
#include "common/sql/shape.h"
#include "storage/sqlite/statement.h"

namespace rqlite::sqlite {

// Guesses whether the next run of a statement takes long, for callers that run only short ones on a
// thread that others wait for. One that took long is not expected to be short for its next 64 runs.
// Each further failure doubles that number.
class RunLength {
 public:
  static constexpr std::chrono::microseconds kLong{500};

  [[nodiscard]] bool is_long() const { return left_ > 0; }
  // Call one of these for each run. A run on another thread, whose length is unknown, counts as
  // short.
  void note_run(bool was_long);
  // One run that took longer than kLong may have waited for a processor. Two in a row count.
  void note_run(std::chrono::nanoseconds took) {
    const bool before = std::exchange(took_long_, took > kLong);
    note_run(before && took_long_);
  }

 private:
  bool took_long_ = false;  // the last run
  int left_ = 0;            // how many more runs are expected to take long
  int pause_ = 0;           // how many there were after the last long one
};

// An LRU cache of one connection's prepared statements, by text and user. It keeps only texts with
// a single statement whose result is determined when it runs. One thread; must not outlive the
// connection.
class StatementCache {
 public:
  struct Limits {
    std::size_t bytes_max = 8 << 20;       // for all statements but the last one used
    std::size_t sql_bytes_max = 64 << 10;  // longer texts are not kept; 2,000 columns fit
  };

  // A text and what is known about it. `statement` may have no value: it is prepared on first use,
  // and again after it was removed because it failed.
  struct Entry {
    std::string sql;
    sql::Shape shape;
    Statement statement;
    bool writes_virtual_table = false;  // known after the first run
    RunLength length;
    bool reads_local = false;  // see Authorizer::take_local_read(); known only on a branch
    std::size_t bytes = 0;     // that the cache counts for it
    bool is_measured = false;  // `bytes` includes the prepared statement
    Bytes user_limits = {};    // under which it is prepared
  };

  StatementCache() : StatementCache(Limits{}) {}
  explicit StatementCache(Limits limits) : limits_(limits) {}

  // Returns the entry for `sql`, valid until the next call; null if the text is not cached because
  // it is too long or answered when prepared.
  Entry* find(std::string_view sql) {
    if (is_bypassed_) [[unlikely]]
      return nullptr;
    // Bulk requests repeat one text, so check the last one first.
    const bool is_last = !entries_.empty() && key_of(entries_.front()) == Key{sql, user_limits_};
    return is_last ? &entries_.front() : find_or_add(sql);
  }

  // From now on, find() returns only entries that it added under the same encoded UserLimits, or
  // under none. The bytes must stay valid until the next call.
  void show_only_for(BytesView user_limits) { user_limits_ = user_limits; }

  // While this is on, find() returns null.
  void bypass(bool is_on) { is_bypassed_ = is_on; }

  // Makes all statements be prepared again before they run.
  void forget_prepared();

  // The same if `stamp` has changed since the last call; see Connection::compile_stamp().
  void forget_prepared_unless(std::uint64_t stamp) {
    if (std::exchange(stamp_, stamp) != stamp) forget_prepared();
  }

  // Drops all statements. Call before closing the connection.
  void clear();

 private:
  using Entries = std::list<Entry>;
  struct Key {
    std::string_view sql;
    BytesView user_limits;

    friend bool operator==(const Key&, const Key&) = default;
  };
  struct KeyHash {
    std::size_t operator()(const Key& key) const {
      const std::hash<std::string_view> hash;
      return hash(key.sql) + (key.user_limits.empty() ? 0 : hash(key.user_limits));
    }
  };
  static Key key_of(const Entry& entry) { return {entry.sql, entry.user_limits}; }

  Entry* find_or_add(std::string_view sql);
  // Counts the program of an entry that was used. With its triggers and views, it may be far larger
  // than its text.
  void measure(Entry& entry);
  // Drops the least recently used entries beyond the limit, but never the first.
  Entry* trim();
  // The least that an entry counts.
  static std::size_t cost(const Entry& entry) {
    return 2048 + 16 * entry.sql.size() + entry.user_limits.size();
  }

  const Limits limits_;
  std::size_t bytes_ = 0;
  std::uint64_t stamp_ = 0;
  Entries entries_;  // most recently used first
  std::unordered_map<Key, Entries::iterator, KeyHash> by_key_;
  BytesView user_limits_;
  bool is_bypassed_ = false;
};

}  // namespace rqlite::sqlite
