#pragma once

#include <cstdint>
#include <utility>

#include "common/base/random.h"

namespace rqlite::sqlite {

// The source of all randomness in SQL while a log entry is applied. It depends only on the entry's
// seed, so all members get the same values.
class EntryRandom {
 public:
  explicit EntryRandom(std::uint64_t seed = 0) noexcept : values_(seed), seed_(seed) {}

  // For random(), randomblob() and extensions: a new value each time.
  std::uint64_t next() noexcept { return values_.next(); }

  // Call after a row was written.
  void note_row() noexcept { rows_++; }

  // For the random numbers that SQLite itself needs. These are mainly the rowid of a new row when
  // the largest one is taken, but also values in its files, which each member writes at different
  // times. So this is not a sequence: it returns the same until the next row, however often it is
  // called.
  [[nodiscard]] Random for_next_row() const noexcept {
    return Random(Random(~seed_ + rows_).next());
  }

 private:
  Random values_;
  std::uint64_t seed_;
  std::uint64_t rows_ = 0;
};

// While this object exists, the random numbers of SQLite and its extensions on this thread come
// from `source`. Without one they come from the operating system, as without any scope.
//
// SQLite cannot configure this per connection. So randomness.cc replaces sqlite3_randomness() in
// the whole program, and SQLite calls another function of that file for its own needs.
class RandomnessScope {
 public:
  struct Source {
    EntryRandom* random = nullptr;
    bool is_new_for_extensions = false;  // otherwise they get what SQLite itself gets
  };

  explicit RandomnessScope(Source source) noexcept : before_(std::exchange(current_, source)) {}
  ~RandomnessScope() { current_ = before_; }
  RandomnessScope(const RandomnessScope&) = delete;
  RandomnessScope& operator=(const RandomnessScope&) = delete;

  // The innermost scope's source on this thread.
  static const Source& current() noexcept { return current_; }

 private:
  static constinit thread_local Source current_;

  const Source before_;
};

}  // namespace rqlite::sqlite
