#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/base/result.h"
#include "services/history/author.h"
#include "services/history/past_state.h"
#include "services/history/point.h"
#include "services/history/service.h"

namespace rqlite::history {

// Tells the rows that one user has written in a range from those of other users. SQLite reports
// them during a replay, so triggers and cascades count, and so do attempts that were rolled back.
// Names of tables are in lower case.
//
// Bound: kNotesMax changes of the user, and as many rows of tables that both have written.
class RowAuthors {
 public:
  static constexpr std::size_t kNotesMax = 1'000'000;
  enum Who : std::uint8_t { kNobody = 0, kUser = 1, kOthers = 2, kBoth = 3 };

  // Advances the job's `state` through the range. Call it once. kInvalid: the user has no write in
  // it, or it exceeds the bound.
  Status replay(Service::Context& job, PastState& state, const WriteRange& range,
                const Author& author);

  // Whether other users have writes in the range.
  [[nodiscard]] bool has_others() const { return turns_.size() > 1; }
  // Whose statements can change the table.
  [[nodiscard]] Who of_table(const std::string& table) const;
  // A table WITHOUT ROWID counts as one row with the rowid 0. A row that SQLite has not reported,
  // as in a virtual table, has the authors of its table.
  [[nodiscard]] Who of_row(const std::string& table, std::int64_t rowid) const;
  [[nodiscard]] bool has_row_of_both(const std::string& table) const;

 private:
  struct Table {
    Who who = kNobody;
    std::unordered_map<std::int64_t, Who> rows;  // only with kBoth
    bool has_row_of_both = false;
  };
  // Consecutive requests of the user, or of others.
  struct Turn {
    Who who;
    Point end;
  };

  void add_requests(const Entry& entry, const WriteRange& range, const Author& author);
  void add_row(std::string_view table, std::int64_t rowid, Who who) noexcept;

  std::map<std::string, Table> tables_;
  std::vector<Turn> turns_;
  std::size_t rows_ = 0;
};

}  // namespace rqlite::history
