#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace rqlite::sqlite {

// Consecutive ids, with both ends.
struct IdRun {
  std::int64_t first = 0;
  std::int64_t last = 0;

  friend bool operator==(const IdRun&, const IdRun&) = default;
};

// The INTEGER PRIMARY KEYs that the rows of one request have taken, also in statements that were
// rolled back. amalgamation/taken_ids.c has the rules. SQLite reuses ids, so only this tells a
// changed row from a new one.
//
// Bound: kRunsMax. Beyond that, or without memory, the ids of all the request's tables are unknown.
//
// History stores the encoding, which is a series of tables, or a single NUL for "all are unknown":
//
//   table  its name; NUL; the number of runs; the runs. Without runs: some of its ids are unknown
//   run    its last id less that of the run before or the base (zigzag); its last id less its first
//
// Numbers are varints. With the last rowid as the base, all single inserts into a table look alike.
class TakenIds {
 public:
  static constexpr std::size_t kRunsMax = 1 << 18;

  // SQLite calls these two, so they must not throw.
  void add(const char* table, std::int64_t id) noexcept;
  // Another table may have got this name, with any ids.
  void add_unknown(const char* table) noexcept;
  void clear();

  [[nodiscard]] Bytes encode(std::int64_t base) const;

  // Calls `visit` for each table, and without runs if some are unknown. Returns false if the ids of
  // all tables are unknown, or `encoded` is malformed.
  using Visit = std::function<void(std::string_view table, std::span<const IdRun> runs)>;
  [[nodiscard]] static bool decode(BytesView encoded, std::int64_t base, const Visit& visit);

 private:
  struct Table {
    std::string name;
    std::vector<IdRun> runs = {};
    bool is_unknown = false;
  };

  Table& find_or_add(const char* name);
  void add_with_allocation(const char* table, std::int64_t id) noexcept;

  // clear() keeps a single one, because most requests write the same table as the one before.
  std::vector<Table> tables_;
  std::size_t current_ = 0;  // the table of the last call
  std::size_t runs_ = 0;     // of all tables
  bool is_complete_ = true;
};

}  // namespace rqlite::sqlite
