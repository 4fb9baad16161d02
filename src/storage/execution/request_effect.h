#pragma once

#include <cstdint>

#include "common/base/bytes.h"

namespace rqlite::execution {

// A summary of what one request did.
struct RequestEffect {
  bool has_run = false;  // false: it was a duplicate, or refused
  // SQLite's extended code of the first error that all members have; 0: there was none.
  std::uint32_t error = 0;
  // Rows that its successful statements changed, with those of triggers and foreign key actions.
  std::uint64_t rows = 0;
  std::int64_t last_rowid = 0;  // after the last of these statements
  // The tables and views that its statements can change or define, each followed by a NUL.
  Bytes tables = {};
  // The ids that its rows have taken, as sqlite::TakenIds encodes them with `last_rowid`.
  Bytes ids = {};

  // Only for people who read the list of writes. History keeps these from level 5 on.
  Bytes message = {};              // the beginning of the text of `error`
  std::uint64_t dropped_rows = 0;  // as in sqlite::WriteSummary
  bool is_void = false;            // it is known to have changed nothing

  [[nodiscard]] bool may_have_changed() const { return has_run && !is_void; }
  friend bool operator==(const RequestEffect&, const RequestEffect&) = default;
};

}  // namespace rqlite::execution
