#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "tools/csv/table_file.h"
#include "tools/csv/value_reader.h"
#include "tools/shell/import_plan.h"
#include "tools/shell/insert_batch.h"
#include "tools/shell/session.h"
#include "tools/shell/type_survey.h"
#include "tools/terminal/progress_bar.h"

namespace rqlite::shell {

// Imports a file with separated values into a table.
//
// The file is first read as a whole, so that one that cannot be understood changes nothing. Its
// rows then go to the node in requests of some thousand. As in the sqlite3 shell, a row that
// violates a constraint is reported and the others are imported. After any other error the import
// ends, and the error says which rows are stored.
//
// Threads: one sends a request while the caller's prepares the next one.
class Importer {
 public:
  // `session` must outlive *this.
  Importer(Session& session, ImportArguments arguments);

  Status run();

 private:
  Status open_file();
  Result<std::vector<TableColumn>> existing_columns();
  // For a new table: infers the types if that is wanted, or else warns if numbers become text.
  Status choose_types();
  // `first_with_number` is a row of the file, counted from 0.
  void take_types(const TypeSurvey& survey, std::uint64_t first_with_number);
  [[nodiscard]] std::string table_definition() const;
  Status create_table();
  Status send_rows();
  // Reads all rows without sending them, and shows the first ones.
  Status try_out();
  Status show_first_rows();

  // Fills the batch with the next rows. Returns whether there was any.
  Result<bool> fill(csv::RowReader& rows, InsertBatch& batch);
  void add(const csv::Row& row, InsertBatch& batch);
  void add_values(const csv::Row& row, InsertBatch& batch);
  // Counts values that are not of the kind of their column, but only in rows that are stored.
  void count_marks(const InsertBatch& batch, const std::set<std::size_t>& failed_rows);
  Status take_outcome(const InsertBatch& batch, Result<curl::Response> response);

  // Says what is wrong with a row, but only for the first rows that have a problem.
  void complain(std::uint64_t line, std::string_view what);
  void say_what_did_not_fit();
  void say_line(const std::string& text);
  // Which rows are stored, for an error that ends the import.
  [[nodiscard]] std::string progress_so_far() const;

  Session& session_;
  const ImportArguments arguments_;
  terminal::ProgressBar progress_{"import"};
  std::optional<csv::TableFile> file_;
  std::optional<csv::ValueReader> values_;
  ImportPlan plan_;

  std::uint64_t rows_read_ = 0;   // of the file
  std::uint64_t rows_done_ = 0;   // of these, rows whose outcome is known
  std::uint64_t blank_rows_ = 0;  // since the last row with a value
  std::uint64_t rows_imported_ = 0;
  std::uint64_t rows_failed_ = 0;
  std::uint64_t complaints_ = 0;
  std::uint64_t last_line_ = 0;  // of the last row whose outcome is known
  // The idempotency key of a request that may be stored or not; empty: there is none.
  std::string uncertain_key_;
  // Values that are stored but are not of the kind of their column, by the index of their target.
  struct Misfits {
    std::uint64_t count = 0;
    std::string first;  // with its place
  };
  std::map<std::size_t, Misfits> misfits_;
};

}  // namespace rqlite::shell
