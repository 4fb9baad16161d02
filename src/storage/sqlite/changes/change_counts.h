#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

struct sqlite3_stmt;

namespace rqlite::sqlite {

// Counts the rows that a connection's statements change in each table, with those of triggers,
// foreign key actions and REPLACE. What a failed statement or a rollback undoes does not count. A
// virtual table counts its own rows, and not those of its shadow tables.
//
// Threads: that of the connection, which calls all methods that are not const.
class ChangeCounts {
 public:
  struct Rows {
    std::uint64_t inserted = 0;
    std::uint64_t updated = 0;
    std::uint64_t deleted = 0;

    friend bool operator==(const Rows&, const Rows&) = default;
  };
  using Tables = std::map<std::string, Rows, std::less<>>;

  // Those with a changed row.
  [[nodiscard]] Tables tables() const;
  // Whether one of them has changed while foreign keys were off. Precondition: tables() has it.
  [[nodiscard]] bool lacked_foreign_keys(const std::string& table) const {
    return tables_.at(table).lacked_foreign_keys;
  }
  // Whether a statement or one of its triggers assigns to the column. Ignores case.
  [[nodiscard]] bool sets(std::string_view table, std::string_view column) const;
  // The memory that it takes to undo counts. It grows with the statements of a transaction.
  [[nodiscard]] std::size_t undo_bytes() const { return undo_.capacity() * sizeof(Undo); }

  // `operation`: SQLITE_INSERT, SQLITE_UPDATE or SQLITE_DELETE.
  void add_row(int operation, std::string_view table);
  void add_assignment(std::string_view table, std::string_view column);
  void before_step(sqlite3_stmt* statement);
  void after_step(sqlite3_stmt* statement, bool failed);
  void commit();
  void roll_back() { undo_to(0); }

 private:
  struct Counted {
    Rows rows;
    std::uint64_t saved_in = 0;  // the value of `period_` when `undo_` last got them
    bool lacked_foreign_keys = false;
  };
  struct Undo {
    Counted* table;
    Rows before;
  };

  // The counts of `table`, after saving them if this is its first change in the period.
  Rows& rows_to_change(std::string_view table);
  void undo_to(std::size_t size);

  std::map<std::string, Counted, std::less<>> tables_;
  std::set<std::pair<std::string, std::string>> assignments_;  // in lower case
  bool has_foreign_keys_ = false;                              // for the running statement
  std::vector<Undo> undo_;                                     // since the last commit
  std::uint64_t period_ = 1;  // grows at each point to which the counts may go back
  // Sizes of `undo_`.
  std::size_t before_statement_ = 0;
  std::vector<std::size_t> savepoints_;
};

}  // namespace rqlite::sqlite
