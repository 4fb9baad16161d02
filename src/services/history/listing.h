#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/history/author.h"
#include "services/history/catalog.h"
#include "services/history/entry.h"
#include "services/history/point.h"
#include "services/history/progress.h"

namespace rqlite::history {

// One request, or a load, as the list shows it.
struct Write {
  // A long request is cut, so that a page of the list has a bounded size.
  static constexpr std::size_t kStatementsMax = 20;
  static constexpr std::size_t kTextBytesMax = 16 << 10;

  struct Statement {
    std::string sql;
    std::vector<std::string> parameters;  // SQL literals, after "name=" if they have a name
  };

  WriteId id;  // without a request if the entry has only one
  std::int64_t unix_milliseconds = 0;
  bool is_load = false;  // a file replaced the database; the fields below are empty
  std::string user = {};
  std::uint32_t error = 0;  // these four as in execution::RequestEffect
  std::string message = {};
  std::uint64_t rows = 0;                // with the dropped ones
  std::vector<std::string> tables = {};  // sorted
  std::vector<Statement> statements = {};
  bool is_truncated = false;
};

// A load may have changed any rows, so `table` and `min_rows` do not exclude it.
struct Filter {
  std::optional<std::string> table = std::nullopt;  // ignores case, as SQLite does
  std::optional<Author> author = std::nullopt;
  std::optional<WallTime> since = std::nullopt;  // both ends count
  std::optional<WallTime> until = std::nullopt;
  std::uint64_t min_rows = 0;
  std::optional<WriteId> from = std::nullopt;  // this write and older ones
  std::size_t limit = 100;
  // Also failed requests without effect, the statements and staging tables of undos, and the checks
  // of the console's Data page.
  bool shows_all = false;
  bool hides_jobs = false;  // the runs of scheduled jobs
};

struct Page {
  std::vector<Write> writes;    // newest first
  std::optional<WriteId> next;  // Filter::from for the next page, which may be empty
  // The page spans writes that this history lacks. That is the last of them; 0: there are none.
  std::uint64_t last_missing = 0;
};

// Adds the entry's matching requests, newest first. Returns false once the page is complete.
bool add_writes(const Entry& entry, const Filter& filter, Page& page);
// Likewise for a load at `time`, in Unix milliseconds.
bool add_load(WriteId id, std::int64_t time, const Filter& filter, Page& page);

Result<Page> list_writes(const Catalog& catalog, const Filter& filter, Progress& progress);

}  // namespace rqlite::history
