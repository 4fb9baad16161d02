#include "tools/output/output_mode.h"

#include <algorithm>
#include <array>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "common/base/json_text.h"
#include "common/sql/scanner.h"
#include "tools/output/aligned_table.h"
#include "tools/output/sql_literal.h"
#include "tools/terminal/printable.h"

namespace rqlite::output {
namespace {

constexpr std::array<std::pair<Mode, std::string_view>, 11> kModeNames{{
    {Mode::kBox, "box"},
    {Mode::kColumn, "column"},
    {Mode::kCsv, "csv"},
    {Mode::kInsert, "insert"},
    {Mode::kJson, "json"},
    {Mode::kLine, "line"},
    {Mode::kList, "list"},
    {Mode::kMarkdown, "markdown"},
    {Mode::kQuote, "quote"},
    {Mode::kTable, "table"},
    {Mode::kTabs, "tabs"},
}};

bool begins_with_space(std::string_view text) {
  constexpr std::array<std::string_view, 12> kSpaces{" ",      "\t",     "\n",     "\v",
                                                     "\f",     "\r",     "\u0085", "\u00a0",
                                                     "\u1680", "\u2028", "\u2029", "\u3000"};
  // U+2000 to U+200A, U+202F and U+205F are spaces, too.
  const bool is_wide_space = text.size() > 2 && text.starts_with("\xe2\x80") &&
                             (static_cast<unsigned char>(text[2]) <= 0x8a || text[2] == '\xaf');
  return is_wide_space || text.starts_with("\u205f") ||
         std::ranges::any_of(kSpaces, [&](std::string_view s) { return text.starts_with(s); });
}

bool needs_csv_quotes(std::string_view field, std::string_view separator) {
  const auto is_special = [](char c) { return c == '"' || c == '\r' || c == '\n'; };
  if (field.empty()) return false;
  // Every space begins with a byte outside of these.
  const bool may_be_space = field.front() <= ' ' || field.front() > '~';
  return field == "\\." || (may_be_space && begins_with_space(field)) ||
         std::ranges::any_of(field, is_special) || field.contains(separator);
}

void write_separated(const SqlResult& table, const TableStyle& style, Part part, TextSink& to) {
  const std::string usual = style.mode == Mode::kTabs   ? "\t"
                            : style.mode == Mode::kList ? "|"
                                                        : ",";
  const std::string separator = style.separator.empty() ? usual : style.separator;
  const std::string null = style.null.value_or("NULL");
  std::string line;
  const auto add_field = [&](const Cell& cell) {
    if (style.mode == Mode::kQuote) {
      line += cell.kind == Cell::Kind::kNull ? null : sql_literal(cell);
      return;
    }
    const bool is_plain = cell.kind == Cell::Kind::kText || cell.kind == Cell::Kind::kNumber;
    const std::string converted = is_plain ? std::string() : text_of(cell, null);
    const std::string_view text = is_plain ? cell.text : converted;
    // Scripts know that the usual `NULL` may also be a text.
    const bool looks_null = cell.kind != Cell::Kind::kNull && style.null == text;
    if (style.mode != Mode::kList && (looks_null || needs_csv_quotes(text, separator))) {
      line += sql::quoted_name(text);
    } else {
      line += text;
    }
  };
  const auto write_line = [&](std::span<const Cell> cells) {
    line.clear();
    for (std::size_t i = 0; i < cells.size(); i++) {
      if (i > 0) line += separator;
      add_field(cells[i]);
    }
    to.write(line += '\n');
  };
  if (style.has_header && part.is_first) {
    std::vector<Cell> names;
    for (const std::string& name : table.columns) names.push_back({Cell::Kind::kText, name});
    write_line(names);
  }
  for (std::size_t row = 0; row < table.rows() && to.wants_more(); row++)
    write_line(table.row(row));
}

std::string json_text(std::string_view text) {
  Bytes json;
  append_json_string(json, text);
  return json;
}

std::string json_of(const Cell& cell) {
  switch (cell.kind) {
    case Cell::Kind::kNull:
    case Cell::Kind::kMissing:
      return "null";
    case Cell::Kind::kText:
      return json_text(cell.text);
    default:
      return std::string(cell.text);
  }
}

void write_json(const SqlResult& table, Part part, TextSink& to) {
  if (table.rows() == 0) return to.write("[]\n");
  // By name. Of equal names, the last column counts.
  std::map<std::string, std::size_t> members;
  for (std::size_t i = 0; i < table.columns.size(); i++) members[table.columns[i]] = i;
  for (std::size_t row = 0; row < table.rows() && to.wants_more(); row++) {
    const std::span<const Cell> cells = table.row(row);
    std::string object;
    for (const auto& [name, column] : members) {
      object += (object.empty() ? "" : ",\n") + ("    " + json_text(name)) + ": " +
                json_of(cells[column]);
    }
    to.write((row == 0 && part.is_first ? "[\n  {\n" : ",\n  {\n") + object + "\n  }");
  }
  if (part.is_last) to.write("\n]\n");
}

void write_lines(const SqlResult& table, const std::string& null, Part part, TextSink& to) {
  std::size_t width = 0;
  for (const std::string& name : table.columns)
    width = std::max(width, terminal::characters_in(name));
  for (std::size_t row = 0; row < table.rows() && to.wants_more(); row++) {
    std::string lines = row == 0 && part.is_first ? "" : "\n";
    const std::span<const Cell> cells = table.row(row);
    for (std::size_t i = 0; i < cells.size(); i++) {
      const std::string& name = table.columns[i];
      lines += std::string(width - terminal::characters_in(name), ' ') + name + " = " +
               text_of(cells[i], null) + "\n";
    }
    to.write(lines);
  }
}

std::string in_markdown(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '|' || c == '\\') escaped += '\\';
    if (c == '\n') {
      escaped += "<br>";
    } else if (c != '\r') {
      escaped += c;
    }
  }
  return escaped;
}

void write_markdown(const SqlResult& table, const std::string& null, Part part, TextSink& to) {
  std::string header = "|";
  std::string line = "|";
  for (const std::string& name : table.columns) {
    header += " " + in_markdown(name) + " |";
    line += " --- |";
  }
  if (part.is_first) to.write(header + "\n" + line + "\n");
  for (std::size_t row = 0; row < table.rows() && to.wants_more(); row++) {
    std::string text = "|";
    for (const Cell& cell : table.row(row)) {
      text += " " + in_markdown(text_of(cell, null)) + " |";
    }
    to.write(text + "\n");
  }
}

void write_inserts(const SqlResult& table, const std::string& into, TextSink& to) {
  std::string start = "INSERT INTO " + sql::quoted_name(into) + "(";
  for (std::size_t i = 0; i < table.columns.size(); i++) {
    start += (i == 0 ? "" : ",") + sql::quoted_name(table.columns[i]);
  }
  start += ") VALUES(";
  for (std::size_t row = 0; row < table.rows() && to.wants_more(); row++) {
    std::string line = start;
    const std::span<const Cell> cells = table.row(row);
    for (std::size_t i = 0; i < cells.size(); i++) {
      line += (i == 0 ? "" : ",") + sql_literal(cells[i]);
    }
    to.write(line + ");\n");
  }
}

}  // namespace

std::string_view name_of(Mode mode) {
  return std::ranges::find(kModeNames, mode, &std::pair<Mode, std::string_view>::first)->second;
}

std::optional<Mode> mode_named(std::string_view name) {
  for (const auto& [mode, known] : kModeNames) {
    if (name == known) return mode;
  }
  return std::nullopt;
}

std::vector<std::string_view> mode_names() {
  std::vector<std::string_view> names;
  for (const auto& [mode, name] : kModeNames) names.push_back(name);
  return names;
}

bool can_write_in_parts(Mode mode) {
  return mode != Mode::kColumn && mode != Mode::kTable && mode != Mode::kBox;
}

void write_table(const SqlResult& table, const TableStyle& style, TextSink& to, Part part) {
  if (table.columns.empty()) return;
  const std::string null = style.null.value_or("NULL");
  switch (style.mode) {
    case Mode::kColumn:
    case Mode::kTable:
    case Mode::kBox:
      return write_aligned(table, style, to);
    case Mode::kCsv:
    case Mode::kTabs:
    case Mode::kList:
    case Mode::kQuote:
      return write_separated(table, style, part, to);
    case Mode::kJson:
      return write_json(table, part, to);
    case Mode::kLine:
      return write_lines(table, null, part, to);
    case Mode::kMarkdown:
      return write_markdown(table, null, part, to);
    case Mode::kInsert:
      return write_inserts(table, style.insert_table, to);
  }
}

}  // namespace rqlite::output
