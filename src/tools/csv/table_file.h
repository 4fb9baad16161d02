#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "tools/csv/encoding.h"
#include "tools/csv/row_reader.h"

namespace rqlite::csv {

// What a file with separated values is like, found by reading all of it.
struct Survey {
  Encoding encoding = Encoding::kUtf8;
  std::uint64_t mark_bytes = 0;  // of the byte-order mark
  char separator = ',';
  bool declares_separator = false;  // its first row is "sep=;"
  // The first rows, each with all fields: enough to find the header.
  std::vector<std::vector<std::string>> first_rows;
  std::size_t usual_fields = 0;              // of most of these rows
  std::uint64_t undoubled_quote_line = 0;    // see RowReader
  bool has_blanks_after_separators = false;  // in all of the first rows: "1, Ann, 5"
  // Whether a field without quotes is a text for NULL. If there is none, quotes have no meaning
  // for the program that wrote the file, and such fields in quotes are NULL, too.
  bool has_plain_null = false;
};

// A file with separated values, as spreadsheets and databases of all countries save it.
class TableFile {
 public:
  static constexpr std::size_t kFirstRows = 100;

  // What the user knows about the file.
  struct Known {
    std::optional<Encoding> encoding = {};
    std::optional<char> separator = {};
    std::vector<std::string> nulls = {};  // the texts that stand for NULL
  };

  // Reads the whole file, in constant memory, and finds out the rest. kInvalid, with line and
  // reason, if it cannot be understood. `on_read` is called now and then, with the bytes read so
  // far; an error ends the call. Afterwards, rows() returns its rows.
  static Result<TableFile> open(std::unique_ptr<File> file, Known known,
                                const std::function<Status(std::uint64_t bytes)>& on_read);

  [[nodiscard]] const Survey& survey() const { return survey_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

  // A reader for all rows, from the first one. Must not outlive *this.
  [[nodiscard]] RowReader rows(std::function<Status(std::uint64_t bytes)> on_read) const;

 private:
  explicit TableFile(std::unique_ptr<File> file) : file_(std::move(file)) {}
  Status find_encoding(std::optional<Encoding> known);
  Status find_separator(std::optional<char> known);
  Status look_at_rows(const std::vector<std::string>& nulls,
                      const std::function<Status(std::uint64_t bytes)>& on_read);

  std::unique_ptr<File> file_;
  std::uint64_t bytes_ = 0;
  Survey survey_;
};

}  // namespace rqlite::csv
