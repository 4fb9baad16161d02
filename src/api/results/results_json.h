#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "api/results/column_format.h"
#include "common/base/bytes.h"
#include "storage/command/result.h"
#include "storage/sqlite/changes/change_counts.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/statement.h"

namespace rqlite::results {

// How a failed result reports its error: as a text (`error`), as an object with SQLite's codes
// (`error_v2`), or both.
enum class ErrorForm : std::uint8_t { kBoth, kText, kObject };

// The format of results that the client asked for.
struct ResultFormat {
  bool associative = false;
  bool blob_array = false;
  bool pretty = false;
  bool verbatim = false;  // see ColumnFormat
  ErrorForm errors = ErrorForm::kBoth;
};

// Writes the JSON of a response, result by result:
// {"results":[…],"error":…,"time":…,"sequence_number":…,"raft_index":…}. Not thread-safe.
class ResultsJson {
 public:
  explicit ResultsJson(ResultFormat format) : format_(format) {}

  // Call it first. Errors then follow the results instead of replacing them.
  void keep_results() { keeps_results_ = true; }

  // Adds a whole result.
  void add(const command::StatementResult& result) { (void)add(result, SIZE_MAX); }
  // The same, but returns false as soon as size() exceeds `bytes_max`. The text is then of no use.
  [[nodiscard]] bool add(const command::StatementResult& result, std::size_t bytes_max);

  // Adds a result row by row: begin_rows(), the rows, then end_rows() or fail_rows(). fail_rows()
  // drops the rows, and may be called without begin_rows().
  void begin_rows(std::vector<std::string> names, std::vector<std::string> types);
  void add_row(std::span<const sqlite::ValueView> values);
  void end_rows(double seconds);
  void fail_rows(const std::string& error, sqlite::ErrorCodes codes = {});

  struct Envelope {
    std::string error;  // of the request as a whole: the results are left out
    std::optional<double> seconds;
    std::optional<std::uint64_t> sequence_number;
    std::uint64_t raft_index = 0;  // left out if 0
    std::string transaction = {};  // its name, while it is open
    std::string session = {};      // of a script
    bool is_undone = false;        // the same; the error then follows the results
    // Of a dry run, and of a tool's write.
    std::optional<sqlite::ChangeCounts::Tables> changes = std::nullopt;
    bool schema_changed = false;
    std::vector<std::string> warnings = {};
  };

  // The bytes that wait for take() or finish().
  [[nodiscard]] std::size_t size() const { return json_.size(); }
  // Takes the text so far, to send it while the rest is read; not inside add(). From then on,
  // it is as after keep_results().
  Bytes take();
  // The rest of the text, or all of it without take().
  Bytes finish(const Envelope& envelope) &&;

 private:
  [[nodiscard]] Bytes shaped(Bytes compact);
  void begin_result();
  void add_without_rows(const command::StatementResult& result);
  void add_array_row(std::span<const sqlite::ValueView> values);
  // The same for a row of numbers and short texts, which most are. Growing the text for each value
  // takes longer than writing the values. Returns false, and does nothing, if the row is not plain.
  bool add_plain_row(std::span<const sqlite::ValueView> values);
  void add_object_row(std::span<const sqlite::ValueView> values);
  void append_error(const std::string& stored_error, sqlite::ErrorCodes codes);
  void append_time(double seconds);
  void plan_objects();

  ResultFormat format_;
  Bytes json_ = "{\"results\":[";
  bool any_ = false;
  bool keeps_results_ = false;
  JsonIndenter indenter_;

  // The current result.
  bool open_ = false;
  std::size_t start_ = 0;     // where it begins in json_
  bool start_taken_ = false;  // take() has taken its beginning
  std::vector<std::string> names_;
  std::vector<std::string> types_;
  std::vector<ColumnFormat> columns_;
  std::vector<std::size_t> order_;  // columns of an object: by name, the last of equal ones
  std::uint64_t rows_ = 0;
};

}  // namespace rqlite::results
