#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "storage/sqlite/error.h"

struct sqlite3_stmt;

namespace rqlite::sqlite {

enum class ValueType : std::uint8_t { kNull, kInteger, kReal, kText, kBlob };

// An SQL value that does not own its bytes.
struct ValueView {
  ValueType type = ValueType::kNull;
  std::int64_t integer = 0;
  double real = 0;
  BytesView bytes;  // of kText and kBlob

  static ValueView null() { return {}; }
  static ValueView of_integer(std::int64_t value) { return {ValueType::kInteger, value, 0, {}}; }
  static ValueView of_real(double value) { return {ValueType::kReal, 0, value, {}}; }
  static ValueView of_text(BytesView value) { return {ValueType::kText, 0, 0, value}; }
  static ValueView of_blob(BytesView value) { return {ValueType::kBlob, 0, 0, value}; }
};

class Connection;

// A prepared statement. Use it only on its connection's thread; it must not outlive the connection.
class Statement {
 public:
  enum class Step { kRow, kDone, kError };

  Statement() = default;
  ~Statement();
  Statement(Statement&& other) noexcept;
  Statement& operator=(Statement&& other) noexcept;

  // False for an empty statement, which cannot be run.
  [[nodiscard]] bool has_value() const { return statement_ != nullptr; }

  [[nodiscard]] bool is_read_only() const;
  // Whether it can be interrupted soon at any time: no single step of it takes longer the more rows
  // there are. False if it must be prepared again first.
  [[nodiscard]] bool has_short_steps() const;
  // Whether it goes through rows, or has a trigger or a foreign key action.
  [[nodiscard]] bool has_loop() const;
  // With a journal, a value that is too large undoes only this statement, not its transaction.
  // Lasts until SQLite prepares it again. Returns the former setting.
  bool set_journal(bool keeps);
  // What Connection::schema_version() becomes; nullopt: it leaves the main database's schema alone.
  [[nodiscard]] std::optional<std::int64_t> new_schema_version() const;
  // Of its program, with those of its triggers. It may differ between members.
  [[nodiscard]] std::size_t memory_bytes() const;

  // The highest parameter index.
  [[nodiscard]] int parameter_count() const;
  // In their order, with their prefixes; empty for a parameter without a name.
  [[nodiscard]] std::vector<std::string_view> parameter_names() const;
  // Precondition: 1 <= index <= parameter_count(), and the statement is reset. The bytes of `value`
  // must stay valid until the next reset().
  [[nodiscard]] Error bind(int index, const ValueView& value) {
    // Here, so that a caller makes no Error for a success.
    const int code = try_bind(index, value);
    return code == 0 ? Error() : error_of(code);
  }
  void clear_bindings();

  // After an error, call reset().
  Step step(Error& error);
  // After an error, and before reset(): whether the conflict resolution FAIL has ended a statement
  // that changes several rows. The changes before the error stay.
  [[nodiscard]] bool has_failed_midway() const;
  // Ends the execution. Any error was already returned by step().
  void reset();

  // About the result. Correct only after the first step(), which prepares the statement again if
  // the schema has changed.
  [[nodiscard]] std::string_view sql() const;
  [[nodiscard]] int column_count() const;
  [[nodiscard]] std::string column_name(int column) const;
  // "table.name" for a value taken directly from a table column, with the table's real name.
  [[nodiscard]] std::string qualified_column_name(int column) const;
  // As written in CREATE TABLE; empty for expressions.
  [[nodiscard]] std::string declared_type(int column) const;
  // The value in the current row, valid until the next step() or reset().
  [[nodiscard]] ValueView column(int column) const;
  // The same for the first `row.size()` columns.
  void read_row(std::span<ValueView> row) const;

 private:
  friend class Connection;
  // Returns SQLite's result code.
  int try_bind(int index, const ValueView& value);
  Error error_of(int code);
  void read_column(int column, ValueView& to) const;
  void summarize(int code, std::uint64_t dropped_rows);

  Statement(Connection* connection, sqlite3_stmt* statement)
      : connection_(connection), statement_(statement) {}

  Connection* connection_ = nullptr;
  sqlite3_stmt* statement_ = nullptr;
  bool is_local_ = false;  // a read whose work may differ between members
  std::string table_;      // of an INSERT, UPDATE or DELETE, if the connection counts rows
  Bytes tables_;           // as in WriteSummary
  std::int64_t changes_before_ = 0;  // the connection's total, at the first step
};

}  // namespace rqlite::sqlite
