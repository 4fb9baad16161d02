#pragma once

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
// Threads: that of the connection, which calls all methods but tables().
class ChangeCounts {
 public:
  struct Rows {
    std::uint64_t inserted = 0;
    std::uint64_t updated = 0;
    std::uint64_t deleted = 0;

    friend bool operator==(const Rows&, const Rows&) = default;
  };
  using Tables = std::map<std::string, Rows, std::less<>>;

  [[nodiscard]] const Tables& tables() const { return current_; }

  // `operation`: SQLITE_INSERT, SQLITE_UPDATE or SQLITE_DELETE.
  void add_row(int operation, std::string_view table);
  void before_step(sqlite3_stmt* statement);
  void after_step(sqlite3_stmt* statement, bool failed);
  void commit() { committed_ = current_; }
  void roll_back() { current_ = committed_; }

 private:
  Tables current_;
  // The counts to go back to.
  Tables committed_;
  Tables before_statement_;
  std::vector<Tables> savepoints_;
};

}  // namespace rqlite::sqlite
