#pragma once

#include <memory>
#include <optional>

#include "services/history/author.h"
#include "services/history/point.h"
#include "services/history/row_authors.h"
#include "storage/sqlite/connection.h"

namespace rqlite::history {

// What is lost of a range once a PastState has advanced to its end, unless someone keeps it. No
// later write changes any of this.
struct ReplayedRange {
  WriteRange range;
  std::optional<Author> author;
  // In a read transaction on the state before the range.
  std::unique_ptr<sqlite::Connection> before = nullptr;
  RowAuthors authors = {};  // only with an `author`
};

}  // namespace rqlite::history
