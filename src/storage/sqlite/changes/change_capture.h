#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "storage/sqlite/text/spilled_text.h"

struct sqlite3;
struct sqlite3_stmt;
struct sqlite3_value;

namespace rqlite::sqlite {

// Collects the rows that the writing connection changes, each as a JSON object:
//
//   {"op":"UPDATE","table":"t","new_row_id":7,"old_row_id":7,"before":{"id":7},"after":{"id":7}}
//
// Contains exactly what the database keeps, in order: what a failed statement, a rolled back
// savepoint or a rolled back transaction had changed is removed again. Memory does not grow with
// them: they go to a file.
//
// If the file cannot be written, the statement is interrupted, and its transaction cannot commit;
// see trouble().
//
// Threads: that of the connection.
class ChangeCapture {
 public:
  struct Options {
    bool row_ids_only = false;  // leaves out `before` and `after`
    std::function<bool(std::string_view table)> wants_table = {};  // empty: all tables
    SpilledText::Options store = {};  // where the rows are until they are taken
  };

  explicit ChangeCapture(Options options)
      : options_(std::move(options)), changes_(options_.store) {}
  ChangeCapture(const ChangeCapture&) = delete;
  ChangeCapture& operator=(const ChangeCapture&) = delete;

  // Observes `database`, which must not outlive it. Precondition: no transaction is open.
  void attach(sqlite3* database) { database_ = database; }
  // Called by the pre-update hook, for a client's table in the main database.
  void add_row(int operation, const char* table, std::int64_t old_row_id, std::int64_t new_row_id);
  void roll_back() { changes_.cut(committed_); }
  // Returns false if the transaction must be rolled back instead.
  [[nodiscard]] bool before_commit();

  // Called around each step of a statement.
  void before_step(sqlite3_stmt* statement);
  void after_step(sqlite3_stmt* statement, bool failed);

  // The size of the collected objects, which commas separate.
  [[nodiscard]] std::size_t size() const { return changes_.size(); }
  // The first of them that begin at `from` and end at `to` or before: together at most `bytes`, but
  // at least one. `from` then is where the next one begins.
  Result<Bytes> take_rows(std::size_t& from, std::size_t to, std::size_t bytes);
  // Precondition for both: no transaction is open.
  void clear() { forget_after(0); }
  void forget_after(std::size_t size);

  // Why a row could not be kept since the last call of forget_after(). Then this is the cause of an
  // error of a statement or commit.
  [[nodiscard]] const Status& trouble() const { return trouble_; }

 private:
  // The columns of a table as they were when it last changed.
  struct Shape {
    std::string table;
    bool is_wanted = false;
    std::vector<std::string> columns;  // by position; those without a stored value are empty
    std::vector<Bytes> keys;           // `"name":`, likewise
    std::vector<int> order;            // positions by name
  };

  const Shape& shape_of(const char* table);
  void append_row(const char* name, const Shape& shape,
                  int (*value_of)(sqlite3*, int, sqlite3_value**));

  const Options options_;
  sqlite3* database_ = nullptr;
  SpilledText changes_;
  Status trouble_;
  std::size_t committed_ = 0;            // the part that is committed
  std::size_t statement_ = 0;            // where the changes of the current statement begin
  std::vector<std::size_t> savepoints_;  // the same for the open savepoints
  Shape shape_;
};

// Rows as ChangeCapture writes them: JSON objects, separated by commas. Where one ends can be found
// without parsing: no string in them contains a bare quote, and no object in a row follows another
// one without a name before it.

// How many there are.
std::uint64_t count_rows(BytesView rows);
// The size of the first ones that together have at most `bytes`, but at least of one.
std::size_t whole_rows(BytesView rows, std::size_t bytes);
// What follows the first `count` rows.
BytesView skip_rows(BytesView rows, std::uint64_t count);

}  // namespace rqlite::sqlite
