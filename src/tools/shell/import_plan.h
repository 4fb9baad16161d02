#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "tools/csv/table_file.h"
#include "tools/csv/value_reader.h"

namespace rqlite::shell {

// The arguments of `.import`.
struct ImportArguments {
  std::string file = {};
  std::string table = {};
  csv::TableFile::Known known = {};  // --separator, --encoding, --null
  std::uint64_t rows_to_skip = 0;
  std::optional<bool> has_header = {};         // --header, --no-header
  std::vector<std::string> columns = {};       // --columns: for each field; empty: it is left out
  std::optional<char> decimal_separator = {};  // --decimal
  std::optional<csv::DateOrder> date_order = {};  // --dates
  std::string key = {};                           // --key: the idempotency key of the first request
  bool is_dry_run = false;
  bool infers_types = false;
  bool has_session_separator = false;  // that of `known` is from .separator

  // Splits `text` at blanks. Names with blanks can be in single or double quotes.
  static Result<ImportArguments> parse(std::string_view text);

  // The arguments that import the rows after the first `rows` into the same `columns`.
  [[nodiscard]] std::string to_go_on(std::uint64_t rows,
                                     const std::vector<std::string>& columns_to_fill) const;
};

// The value of --columns for these columns.
std::string columns_argument(const std::vector<std::string>& columns);

struct TableColumn {
  std::string name = {};
  std::string type = "TEXT";  // as declared
  bool is_generated = false;  // it cannot be filled

  // Whether the type turns texts into numbers where it can, as SQLite's rules say.
  [[nodiscard]] bool stores_numbers() const;
  // What its type is meant for.
  [[nodiscard]] csv::ValueKind kind() const;
};

// Where the fields of a file go.
struct ImportPlan {
  struct Target {
    std::size_t field = 0;  // of each row, counted from 0
    TableColumn column;
    csv::ValueKind kind = column.kind();
  };

  bool creates_table = false;
  std::vector<Target> targets;
  std::size_t fields = 0;          // that a row should have
  std::uint64_t first_row = 0;     // of the data, counted from 0
  std::vector<std::string> notes;  // what the user should know

  // The column for each field; empty: it is left out.
  [[nodiscard]] std::vector<std::string> columns() const;
  // The others.
  [[nodiscard]] std::vector<std::string> filled_columns() const;
};

// Decides which row is the header, and so what the data and their columns are. Rows to skip are not
// looked at, and neither are titles and blank rows above a header.
//
// `table` has the columns of the table; empty if there is none. Then the first other row is the
// header of the new table. If the table exists, the fields go to the columns that the header names.
// Without a header they go to the columns in their order, as in the sqlite3 shell.
//
// kInvalid if values could get into wrong columns: the text says with which arguments they do not.
Result<ImportPlan> plan_import(const csv::Survey& survey, const ImportArguments& arguments,
                               const std::vector<TableColumn>& table);

// How to import a text that is not of the kind of its column: "; --decimal , reads it as 1.5".
// Empty if no option helps.
std::string advice_on_text(std::string_view text, csv::ValueKind kind);

}  // namespace rqlite::shell
