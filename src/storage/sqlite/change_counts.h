#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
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
  // The memory that it takes to undo counts. It grows with the statements of a transaction.
  [[nodiscard]] std::size_t undo_bytes() const { return undo_.capacity() * sizeof(Undo); }

  // `operation`: SQLITE_INSERT, SQLITE_UPDATE or SQLITE_DELETE.
  void add_row(int operation, std::string_view table);
  void before_step(sqlite3_stmt* statement);
  void after_step(sqlite3_stmt* statement, bool failed);
  void commit();
  void roll_back() { undo_to(0); }

 private:
  struct Counted {
    Rows rows;
    std::uint64_t saved_in = 0;  // the value of `period_` when `undo_` last got them
  };
  struct Undo {
    Counted* table;
    Rows before;
  };

  // The counts of `table`, after saving them if this is its first change in the period.
  Rows& rows_to_change(std::string_view table);
  void undo_to(std::size_t size);

  std::map<std::string, Counted, std::less<>> tables_;
  std::vector<Undo> undo_;    // since the last commit
  std::uint64_t period_ = 1;  // grows at each point to which the counts may go back
  // Sizes of `undo_`.
  std::size_t before_statement_ = 0;
  std::vector<std::size_t> savepoints_;
};

}  // namespace rqlite::sqlite
