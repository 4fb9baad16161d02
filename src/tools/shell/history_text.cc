#include "tools/shell/history_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>
#include <utility>

#include "common/base/text.h"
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

std::string comma_list(std::span<const JsonNode> items) {
  std::string text;
  const char* separator = "";
  for (const JsonNode& each : items) text.append(std::exchange(separator, ", ")).append(each.text);
  return text;
}

std::string statements_of_write(const JsonNode& write) {
  if (write.text_of("load") == "true") return "(a file replaced the database)";
  const std::span<const JsonNode> statements = write.items_of("statements");
  const std::span<const JsonNode> parameters = write.items_of("parameters");
  std::string text;
  for (std::size_t i = 0; i < statements.size(); i++) {
    if (i > 0) text += text.ends_with(';') ? " " : "; ";
    text += trimmed(statements[i].text);
    if (i < parameters.size() && !parameters[i].items.empty()) {
      text += " [" + comma_list(parameters[i].items) + "]";
    }
  }
  return write.text_of("truncated") == "true" ? text + "..." : text;
}

std::string shortened_for_list(std::string_view text) {
  std::string_view rest = text;
  for (std::size_t i = 0; i < kListedCharactersMax && !rest.empty(); i++) {
    terminal::take_character(rest);
  }
  return std::string(text.substr(0, text.size() - rest.size())) + (rest.empty() ? "" : "...");
}

// "2026-12-26T10:31:07.412Z" becomes "2026-12-26 10:31:07".
std::string time_in_seconds(const std::string& time) {
  std::string text = time.substr(0, time.find_first_of(".Z"));
  std::ranges::replace(text, 'T', ' ');
  return text;
}

std::string conflicting_value(const JsonNode& value) {
  if (value.kind == JsonNode::Kind::kNull) return "NULL";
  if (value.kind != JsonNode::Kind::kText) return value.text;
  std::string text = "'";
  for (const char c : value.text) text.append(c == '\'' ? 2 : 1, c);
  return text + "'";
}

std::string conflicting_row(const JsonNode* row) {
  if (row == nullptr || row->kind != JsonNode::Kind::kObject) return "no row";
  std::string text;
  for (const JsonMember& each : row->members) {
    text +=
        fmt::format("{}{}={}", text.empty() ? "" : ", ", each.name, conflicting_value(each.value));
  }
  return text;
}

void add_conflict_lines(const JsonNode& conflict, bool is_full, std::vector<std::string>& lines) {
  lines.push_back(fmt::format("{} {}: {}", conflict.text_of("table"), conflict.text_of("key"),
                              conflict.text_of("reason")));
  if (!is_full) return;
  for (const char* state : {"before", "after", "now"}) {
    lines.push_back(fmt::format("  {:<8}{}", state, conflicting_row(conflict.find(state))));
  }
}

// Empty for a single write, which the user has chosen from the list.
std::string undone_writes_text(const JsonNode& preview, bool is_full) {
  std::uint64_t left = preview.count_of("write_count");
  if (left < 2) return "";
  std::vector<TextRow> rows{{"user", "writes", "rows", "such as"}};
  for (const JsonNode& each : preview.items_of("writes")) {
    const std::string user = each.text_of("user");
    const std::string sql = each.text_of("statement");
    rows.push_back({user.empty() ? "-" : user, each.text_of("writes"), each.text_of("rows"),
                    is_full ? sql : shortened_for_list(sql)});
    left -= each.count_of("writes");
  }
  return aligned_lines(std::move(rows)) +
         (left > 0 ? fmt::format("Other writes: {}.\n", left) : "");
}

}  // namespace

std::string writes_text(const JsonNode& page, bool is_full) {
  std::vector<TextRow> rows{{"write", "time (UTC)", "user", "rows", "statement"}};
  for (const JsonNode& each : page.items_of("writes")) {
    std::string sql = statements_of_write(each);
    if (!is_full) sql = shortened_for_list(sql);
    if (each.find("error") != nullptr) {
      sql.insert(0, "(error: " +
                        each.text_of(each.find("message") != nullptr ? "message" : "error") + ") ");
    }
    const std::string user = each.text_of("user");
    rows.push_back({each.text_of("write"), time_in_seconds(each.text_of("time")),
                    user.empty() ? "-" : user, each.text_of("rows"), std::move(sql)});
  }
  if (rows.size() > 1) return aligned_lines(std::move(rows));
  return fmt::format("No write matches. History begins at {} UTC.\n",
                     terminal::printable_line(time_in_seconds(page.text_of("oldest"))));
}

std::string preview_text(const JsonNode& preview, bool is_full) {
  const TextRow columns{"table", "restore", "revert", "remove", "conflicts"};
  std::vector<TextRow> rows{columns};
  for (const JsonNode& each : preview.items_of("tables")) {
    TextRow& row = rows.emplace_back();
    for (const std::string& name : columns) row.push_back(each.text_of(name));
  }
  std::vector<std::string> lines;
  for (const JsonNode& each : preview.items_of("schema")) {
    lines.push_back(fmt::format("schema: {} {} {}", each.text_of("action"), each.text_of("type"),
                                each.text_of("name")));
  }
  const std::span<const JsonNode> conflicts = preview.items_of("conflicts");
  for (const JsonNode& each : conflicts) add_conflict_lines(each, is_full, lines);
  if (const std::uint64_t all = preview.count_of("conflict_count"); all > conflicts.size()) {
    lines.push_back(fmt::format("The list shows {} of {} conflicts.", conflicts.size(), all));
  }
  for (const JsonNode& each : preview.items_of("warnings"))
    lines.push_back("warning: " + each.text);
  std::string text = undone_writes_text(preview, is_full);
  if (rows.size() > 1) text += aligned_lines(std::move(rows));
  for (const std::string& line : lines) text += terminal::printable_line(line) + "\n";
  return text;
}

WritesTable::WritesTable(const JsonNode& page) {
  using Kind = output::Cell::Kind;
  result_.is_table = true;
  result_.columns = {"write", "time", "user", "rows", "tables", "statement", "error"};
  for (const JsonNode& each : page.items_of("writes")) {
    values_.insert(values_.end(),
                   {each.text_of("write"), each.text_of("time"), each.text_of("user"),
                    std::to_string(each.count_of("rows")), comma_list(each.items_of("tables")),
                    statements_of_write(each), each.text_of("error")});
  }
  for (std::size_t i = 0; i < values_.size(); i++) {
    const bool is_number = result_.columns[i % result_.columns.size()] == "rows";
    result_.cells.push_back({is_number ? Kind::kNumber : Kind::kText, values_[i]});
  }
}

}  // namespace rqlite::shell
