#include "tools/shell/history_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "tools/terminal/printable.h"

namespace rqlite::shell {
namespace {

constexpr std::size_t kListedCharactersMax = 100;

using TextRow = std::vector<std::string>;

std::string aligned_lines(std::vector<TextRow> rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (TextRow& row : rows) {
    for (std::size_t i = 0; i < row.size(); i++) {
      row[i] = terminal::printable_line(row[i]);
      widths[i] = std::max(widths[i], terminal::columns_of(row[i]));
    }
  }
  std::string text;
  for (const TextRow& row : rows) {
    for (std::size_t i = 0; i + 1 < row.size(); i++) {
      text.append(row[i]).append(widths[i] + 2 - terminal::columns_of(row[i]), ' ');
    }
    text.append(row.back()).append("\n");
  }
  return text;
}

std::string comma_list(const std::vector<JsonView>& items) {
  std::string text;
  const char* separator = "";
  for (const JsonView each : items)
    text.append(std::exchange(separator, ", ")).append(text_of(each));
  return text;
}

std::string statements_of_write(JsonView write) {
  if (text_of(write["load"]) == "true") return "(a file replaced the database)";
  const std::vector<JsonView> statements = write["statements"].elements();
  const std::vector<JsonView> parameters = write["parameters"].elements();
  std::string text;
  for (std::size_t i = 0; i < statements.size(); i++) {
    if (i > 0) text += text.ends_with(';') ? " " : "; ";
    text += trimmed(text_of(statements[i]));
    if (i < parameters.size() && !parameters[i].elements().empty()) {
      text += " [" + comma_list(parameters[i].elements()) + "]";
    }
  }
  return text_of(write["truncated"]) == "true" ? text + "..." : text;
}

std::string shortened_for_list(std::string_view text) {
  std::string_view rest = text;
  for (std::size_t i = 0; i < kListedCharactersMax && !rest.empty(); i++) {
    take_character(rest);
  }
  return std::string(text.substr(0, text.size() - rest.size())) + (rest.empty() ? "" : "...");
}

// "2026-12-26T10:31:07.412Z" becomes "2026-12-26 10:31:07".
std::string time_in_seconds(const std::string& time) {
  std::string text = time.substr(0, time.find_first_of(".Z"));
  std::ranges::replace(text, 'T', ' ');
  return text;
}

std::string conflicting_value(JsonView value) {
  if (!value.has_value()) return "NULL";
  if (!value.string()) return text_of(value);
  std::string text = "'";
  for (const char c : text_of(value)) text.append(c == '\'' ? 2 : 1, c);
  return text + "'";
}

std::string conflicting_row(JsonView row) {
  if (!row.is_object()) return "no row";
  std::string text;
  for (const auto& [name, value] : sorted_members(row)) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ", ", name, conflicting_value(value));
  }
  return text;
}

void add_conflict_lines(JsonView conflict, bool is_full, std::vector<std::string>& lines) {
  lines.push_back(fmt::format("{} {}: {}", text_of(conflict["table"]), text_of(conflict["key"]),
                              text_of(conflict["reason"])));
  if (!is_full) return;
  for (const char* state : {"before", "after", "now"}) {
    lines.push_back(fmt::format("  {:<8}{}", state, conflicting_row(conflict[state])));
  }
}

// Empty for a single write, which the user has chosen from the list.
std::string undone_writes_text(JsonView preview, bool is_full) {
  std::uint64_t left = count_of(preview["write_count"]);
  if (left < 2) return "";
  std::vector<TextRow> rows{{"user", "writes", "rows", "such as"}};
  for (const JsonView each : preview["writes"].elements()) {
    const std::string user = text_of(each["user"]);
    const std::string sql = text_of(each["statement"]);
    rows.push_back({user.empty() ? "-" : user, text_of(each["writes"]), text_of(each["rows"]),
                    is_full ? sql : shortened_for_list(sql)});
    left -= count_of(each["writes"]);
  }
  return aligned_lines(std::move(rows)) +
         (left > 0 ? fmt::format("Other writes: {}.\n", left) : "");
}

}  // namespace

std::string writes_text(JsonView page, bool is_full) {
  std::vector<TextRow> rows{{"write", "time (UTC)", "user", "rows", "statement"}};
  for (const JsonView each : page["writes"].elements()) {
    std::string sql = statements_of_write(each);
    if (!is_full) sql = shortened_for_list(sql);
    if (!each["error"].is_missing()) {
      sql.insert(
          0, "(error: " + text_of(each[each["message"].has_value() ? "message" : "error"]) + ") ");
    }
    const std::string user = text_of(each["user"]);
    rows.push_back({text_of(each["write"]), time_in_seconds(text_of(each["time"])),
                    user.empty() ? "-" : user, text_of(each["rows"]), std::move(sql)});
  }
  if (rows.size() > 1) return aligned_lines(std::move(rows));
  return fmt::format("No write matches. History begins at {} UTC.\n",
                     terminal::printable_line(time_in_seconds(text_of(page["oldest"]))));
}

std::string preview_text(JsonView preview, bool is_full) {
  const TextRow columns{"table", "restore", "revert", "remove", "conflicts"};
  std::vector<TextRow> rows{columns};
  for (const JsonView each : preview["tables"].elements()) {
    TextRow& row = rows.emplace_back();
    for (const std::string& name : columns) row.push_back(text_of(each[name]));
  }
  std::vector<std::string> lines;
  for (const JsonView each : preview["schema"].elements()) {
    lines.push_back(fmt::format("schema: {} {} {}", text_of(each["action"]), text_of(each["type"]),
                                text_of(each["name"])));
  }
  const std::vector<JsonView> conflicts = preview["conflicts"].elements();
  for (const JsonView each : conflicts) add_conflict_lines(each, is_full, lines);
  if (const std::uint64_t all = count_of(preview["conflict_count"]); all > conflicts.size()) {
    lines.push_back(fmt::format("The list shows {} of {} conflicts.", conflicts.size(), all));
  }
  for (const JsonView each : preview["warnings"].elements())
    lines.push_back("warning: " + text_of(each));
  std::string text = undone_writes_text(preview, is_full);
  if (rows.size() > 1) text += aligned_lines(std::move(rows));
  for (const std::string& line : lines) text += terminal::printable_line(line) + "\n";
  return text;
}

WritesTable::WritesTable(JsonView page) {
  using Kind = output::Cell::Kind;
  result_.is_table = true;
  result_.columns = {"write", "time", "user", "rows", "tables", "statement", "error"};
  for (const JsonView each : page["writes"].elements()) {
    values_.insert(values_.end(),
                   {text_of(each["write"]), text_of(each["time"]), text_of(each["user"]),
                    std::to_string(count_of(each["rows"])), comma_list(each["tables"].elements()),
                    statements_of_write(each), text_of(each["error"])});
  }
  for (std::size_t i = 0; i < values_.size(); i++) {
    const bool is_number = result_.columns[i % result_.columns.size()] == "rows";
    result_.cells.push_back({is_number ? Kind::kNumber : Kind::kText, values_[i]});
  }
}

}  // namespace rqlite::shell
