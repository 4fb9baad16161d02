#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/output/results.h"
#include "tools/output/text_sink.h"

namespace rqlite::output {

// How results are written.
enum class Mode : std::uint8_t {
  kColumn,    // a table with a border after each row
  kTable,     // a table with borders around header and rows
  kBox,       // the same, with characters that draw lines
  kCsv,       // as RFC 4180, with LF and a header
  kTabs,      // the same, with tabs instead of commas
  kList,      // values as they are, with a separator
  kQuote,     // values as SQL literals
  kJson,      // a list of objects
  kLine,      // one line per value
  kMarkdown,  // a table for documents
  kInsert,    // SQL that inserts the rows into another table
};

// "column", "csv", "json" and so on.
std::string_view name_of(Mode mode);
std::optional<Mode> mode_named(std::string_view name);
// All names, sorted.
std::vector<std::string_view> mode_names();

struct TableStyle {
  Mode mode = Mode::kColumn;
  std::string insert_table = "table";  // for kInsert
  bool has_header = true;              // where the mode has one and can do without it
  std::string separator = {};          // for kCsv, kTabs, kList and kQuote; empty: that of the mode
  std::optional<std::string> null = {};  // the text for NULL; nullopt: that of the mode
  // On a terminal, columns are as wide as the characters are, and control characters are escaped.
  // Scripts get the values as they are.
  bool is_for_terminal = false;
};

// Whether a result can be written in parts. In the other modes, the widest value decides about all
// lines.
bool can_write_in_parts(Mode mode);

// Where the rows of a table stand in their result. A result in several parts has rows in each.
struct Part {
  bool is_first = true;
  bool is_last = true;
};

// Writes the rows of `table`, as long as `to` wants more.
void write_table(const SqlResult& table, const TableStyle& style, TextSink& to, Part part = {});

}  // namespace rqlite::output
