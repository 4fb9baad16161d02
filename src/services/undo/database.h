#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/status.h"
#include "services/history/progress.h"
#include "storage/sqlite/connection.h"

namespace rqlite::undo {

using Row = std::span<const sqlite::ValueView>;

// Whether type and content are equal: 1 is not 1.0, and 'a' is not 'A'.
bool is_identical(const sqlite::ValueView& a, const sqlite::ValueView& b);
std::int64_t hash_of(Row row);

// The progress of one undo and its first error. After an error or a cancellation, no statement of
// its databases runs, and queries have no rows. So check status() before acting on any result.
class Attempt {
 public:
  explicit Attempt(history::Progress& progress) : progress_(progress) {}

  [[nodiscard]] bool ok() const { return status_.ok(); }
  [[nodiscard]] const Status& status() const { return status_; }
  void note(const Status& status) {
    if (ok()) status_ = status;
  }
  void report(std::string_view phase, std::uint64_t done = 0, std::uint64_t total = 0) {
    note(progress_.update(phase, done, total));
  }
  [[nodiscard]] history::Progress& progress() const { return progress_; }

 private:
  history::Progress& progress_;
  Status status_;
};

// A connection whose errors go to an Attempt. Both must outlive it. Not thread-safe.
class Database {
 public:
  class Cursor {
   public:
    Cursor(Database& database, std::string_view sql);

    bool next();
    // Runs the statement again with these parameters. Returns whether it has a row.
    bool run(Row parameters);
    // Valid until the cursor moves.
    [[nodiscard]] Row row() const { return row_; }
    [[nodiscard]] std::string text(std::size_t at) const { return std::string(row_[at].bytes); }
    [[nodiscard]] std::int64_t integer(std::size_t at) const { return row_[at].integer; }
    [[nodiscard]] bool is_null(std::size_t at) const {
      return row_[at].type == sqlite::ValueType::kNull;
    }

   private:
    Database& database_;
    sqlite::Statement statement_;
    std::vector<sqlite::ValueView> row_;
  };

  Database(sqlite::Connection& connection, Attempt& attempt);
  ~Database() { connection_.end_watch(); }
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  void execute(std::string_view sql);
  Cursor query(std::string_view sql) { return {*this, sql}; }
  // The first value of the result; 0 if there is none.
  std::int64_t number(std::string_view sql);
  bool compiles(std::string_view sql);

  [[nodiscard]] sqlite::Connection& connection() const { return connection_; }
  [[nodiscard]] Attempt& attempt() const { return attempt_; }

 private:
  void note(const sqlite::Error& error);

  sqlite::Connection& connection_;
  Attempt& attempt_;
};

using Cursor = Database::Cursor;

}  // namespace rqlite::undo
