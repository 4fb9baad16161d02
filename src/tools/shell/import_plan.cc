#include "tools/shell/import_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "tools/csv/header.h"
#include "tools/csv/number_text.h"

namespace rqlite::shell {
namespace {

using Fields = std::vector<std::string>;
using Kind = csv::HeaderCandidate::Kind;

// What the names of types for numbers contain, besides INT.
constexpr std::array<std::string_view, 6> kNumericTypes{"real", "floa", "doub",
                                                        "num",  "dec",  "money"};

// The names of a header, made unique, with names for columns that have none.
Fields column_names(const Fields& header, std::vector<std::string>& notes) {
  Fields names;
  std::set<std::string> taken;
  for (const std::string& field : header) taken.insert(to_lower(trimmed(field)));
  std::set<std::string> used;
  for (std::size_t i = 0; i < header.size(); i++) {
    const std::string wanted(trimmed(header[i]));
    std::string name = wanted;
    if (name.empty() || !used.insert(to_lower(name)).second) {
      const std::string base = name.empty() ? "column" : name + "_";
      for (std::size_t number = name.empty() ? i + 1 : 2;; number++) {
        name = base + std::to_string(number);
        if (taken.insert(to_lower(name)).second) break;
      }
      used.insert(to_lower(name));
      notes.push_back(
          fmt::format("column {}, \"{}\" in the header, is called \"{}\"", i + 1, wanted, name));
    }
    names.push_back(std::move(name));
  }
  return names;
}

// `name` in lower case, without blanks, underscores, hyphens and points.
std::string letters_of(std::string_view name) {
  std::string letters = to_lower(name);
  std::erase_if(letters, [](char c) { return c == ' ' || c == '_' || c == '-' || c == '.'; });
  return letters;
}

// `names` in quotes, as many as fit into a message.
std::string quoted_list(const Fields& names) {
  constexpr std::size_t kNamesMax = 5;
  std::string list;
  for (std::size_t i = 0; i < names.size() && i < kNamesMax; i++) {
    list += fmt::format("{}\"{}\"", i == 0 ? "" : ", ", names[i]);
  }
  return list + (names.size() > kNamesMax ? ", ..." : "");
}

std::string counted(std::size_t number, std::string_view noun) {
  return fmt::format("{} {}{}", number, noun, number == 1 ? "" : "s");
}

void note_encoding(const csv::Survey& survey, bool is_dry_run, std::vector<std::string>& notes) {
  if (survey.encoding == csv::Encoding::kUtf8 && !is_dry_run) return;
  notes.push_back(fmt::format("the encoding is {}", csv::name_of(survey.encoding)));
}

void note_separator(const csv::Survey& survey, const ImportArguments& arguments,
                    std::vector<std::string>& notes) {
  if (survey.separator == csv::RowReader::kNoSeparator) {
    notes.emplace_back("the file has a single column");
    if (!arguments.known.separator) notes.back() += "; --separator , splits it at its commas";
  } else if (survey.separator != ',' || arguments.is_dry_run) {
    notes.push_back("the fields are separated by " +
                    (survey.separator == '\t' ? "tabs" : fmt::format("'{}'", survey.separator)));
  }
  if (survey.has_blanks_after_separators) {
    notes.emplace_back("the whitespace after the separators is left out");
  }
}

// What the user should check in the text: everything that was not certain.
std::vector<std::string> notes_on_text(const csv::Survey& survey,
                                       const ImportArguments& arguments) {
  std::vector<std::string> notes;
  note_encoding(survey, arguments.is_dry_run, notes);
  note_separator(survey, arguments, notes);
  if (survey.undoubled_quote_line != 0) {
    notes.push_back(fmt::format("line {} has a quote within a quoted field that is not doubled",
                                survey.undoubled_quote_line));
  }
  return notes;
}

// Makes the plan for one file. An error says which arguments help.
class Planner {
 public:
  Planner(const csv::Survey& survey, const ImportArguments& arguments,
          const std::vector<TableColumn>& table)
      : survey_(survey),
        arguments_(arguments),
        table_(table),
        begin_(arguments.rows_to_skip + (survey.declares_separator ? 1 : 0)),
        header_(csv::find_header(survey, begin_)) {
    if (has_row()) names_ = csv::without_empty_end(survey_.first_rows[header_.row]);
  }

  Result<ImportPlan> make() {
    RETURN_IF_ERROR(check_arguments());
    plan_.creates_table = table_.empty();
    plan_.notes = notes_on_text(survey_, arguments_);
    const Result<bool> has_header = plan_.creates_table ? new_table_has_header() : is_header();
    if (!has_header.ok()) return has_header.error();
    plan_.first_row = *has_header ? header_.row + 1 : begin_;
    RETURN_IF_ERROR(plan_.creates_table           ? create_columns(*has_header)
                    : !arguments_.columns.empty() ? fill(arguments_.columns)
                    : *has_header                 ? fill_named_columns()
                                                  : fill_columns_in_order());
    if (*has_header) note_header();
    return std::move(plan_);
  }

 private:
  [[nodiscard]] bool has_row() const { return header_.row < survey_.first_rows.size(); }

  [[nodiscard]] Status check_arguments() const {
    if (arguments_.infers_types && (!table_.empty() || arguments_.date_order)) {
      return invalid("--infer-types is only for a new table, and without --dates");
    }
    // The script may have meant its .separator only for results.
    if (!arguments_.has_session_separator || !has_row()) return {};
    const auto first = csv::without_empty_end(survey_.first_rows[begin_]);
    const auto is_unsplit = [](const std::vector<std::string>& row) {
      return row.size() == 1 && row.front().find_first_of(",;|\t") != std::string::npos;
    };
    if (is_unsplit(first) || (survey_.usual_fields == 1 && is_unsplit(names_))) {
      return invalid(
          "the .separator does not split these rows. Name the right one with --separator X, or "
          "keep them whole with --separator none");
    }
    return {};
  }

  // Whether the first row has the names of a new table's columns.
  [[nodiscard]] Result<bool> new_table_has_header() const {
    if (arguments_.has_header == false) return false;
    if (survey_.first_rows.empty()) return invalid("the file is empty");
    if (!has_row()) return invalid("there is no row with the names of the columns");
    if (arguments_.has_header == true || header_.kind != Kind::kData) return true;
    if (!arguments_.columns.empty()) return false;
    return invalid(
        fmt::format("row {} is {}. Are these the names of the columns? Use --header if they are, "
                    "and --no-header if they are values",
                    header_.row + 1, quoted_list(names_)));
  }

  // Whether the first row has names of columns, when the table exists.
  Result<bool> is_header() {
    if (arguments_.has_header && (!*arguments_.has_header || has_row())) {
      return *arguments_.has_header;
    }
    if (!has_row()) return false;
    const auto known = std::ranges::count_if(
        names_, [&](const std::string& name) { return column_named(name) != nullptr; });
    if (static_cast<std::size_t>(known) == names_.size() || header_.kind == Kind::kNames)
      return true;
    if (header_.kind == Kind::kData) return false;
    // Who skips rows has seen them. A row with a single number is rarely a header.
    const bool is_clear =
        arguments_.rows_to_skip > 0 || std::ranges::count_if(names_, csv::is_figure) == 1;
    if (known == 0 && !is_clear) {
      plan_.notes.push_back(fmt::format("row {} is taken for data; --header says that it has names",
                                        header_.row + 1));
    }
    return known > 0;
  }

  Status create_columns(bool has_header) {
    if ((arguments_.decimal_separator && !arguments_.infers_types) || arguments_.date_order) {
      return invalid(
          "a new table keeps all values as text. For --decimal and --dates, create it "
          "first, with columns of the types REAL and DATE");
    }
    Fields names = arguments_.columns;
    if (names.empty()) {
      names = header_names();
      if (!has_header) std::ranges::fill(names, "");
      std::vector<std::string> renamed;
      names = column_names(names, renamed);
      if (has_header) plan_.notes.insert(plan_.notes.end(), renamed.begin(), renamed.end());
    }
    plan_.fields = names.size();
    for (std::size_t i = 0; i < names.size(); i++) {
      if (!names[i].empty()) plan_.targets.push_back({i, {.name = names[i]}});
    }
    return plan_.targets.empty() ? invalid("there is no column to import") : Status();
  }

  // Gives each field the column with its name; an empty one leaves the field out.
  Status fill(const Fields& columns) {
    std::set<const TableColumn*> filled;
    plan_.fields = columns.size();
    for (std::size_t i = 0; i < columns.size(); i++) {
      if (columns[i].empty()) continue;
      const TableColumn* const column = column_named(columns[i]);
      if (column == nullptr) {
        return invalid(fmt::format("{} has no column \"{}\"", arguments_.table, columns[i]));
      }
      if (column->is_generated) {
        return invalid(
            fmt::format("{} computes the column \"{}\" itself. Leave it out: --columns {}",
                        arguments_.table, columns[i], columns_argument(without(columns, i))));
      }
      if (!filled.insert(column).second) {
        return invalid(fmt::format("the column \"{}\" can be filled only once", columns[i]));
      }
      plan_.targets.push_back({i, *column});
    }
    if (plan_.targets.empty()) return invalid("there is no column to import");
    return check_width();
  }

  Status fill_named_columns() {
    std::vector<std::string> renamed;  // an import that creates a table says how it names columns
    Fields columns = column_names(header_names(), renamed);
    Fields unknown;
    for (std::size_t i = 0; i < columns.size(); i++) {
      const TableColumn* const column = column_named(columns[i]);
      if (column == nullptr) unknown.push_back(columns[i]);
      if (column != nullptr && column->is_generated) {
        plan_.notes.push_back(fmt::format(
            "the table computes \"{}\" itself; the values of the file are left out", column->name));
      }
      if (column == nullptr || column->is_generated) columns[i].clear();
    }
    if (unknown.empty()) return fill(columns);
    const bool has_known = unknown.size() < columns.size();
    return invalid(fmt::format(
        "row {} is the header, but {} has no column {}. {}: --columns {}. If the row is data: "
        "--no-header",
        header_.row + 1, arguments_.table, quoted_list(unknown),
        !has_known            ? "To say which columns to fill"
        : unknown.size() == 1 ? "To leave it out"
                              : "To leave them out",
        columns_argument(has_known ? columns : columns_for(columns.size()))));
  }

  Status fill_columns_in_order() {
    Fields columns;
    const bool has_all = most_fields() == table_.size();  // also those that cannot be filled
    for (const TableColumn& each : table_) {
      if (!each.is_generated) columns.push_back(each.name);
      if (!each.is_generated || !has_all) continue;
      columns.emplace_back();
      plan_.notes.push_back(fmt::format("the table computes \"{}\" itself; field {} is left out",
                                        each.name, columns.size()));
    }
    return fill(columns);
  }

  // Refuses a file whose rows are wider than the columns to fill: it is unclear which fields to
  // use.
  [[nodiscard]] Status check_width() const {
    std::size_t rows = 0;
    std::size_t wide_rows = 0;
    for (std::size_t i = plan_.first_row; i < survey_.first_rows.size(); i++) {
      const std::size_t fields = csv::without_empty_end(survey_.first_rows[i]).size();
      if (fields > 0) rows++;
      if (fields > plan_.fields) wide_rows++;
    }
    if (wide_rows * 2 <= rows) return {};
    Fields columns = plan_.columns();
    columns.resize(most_fields());
    const std::string comma = plan_.fields == 1 && survey_.separator == ','
                                  ? ". If the commas belong to the values: --separator none"
                                  : "";
    return invalid(
        fmt::format("most rows have {}, for {}. To say which columns to fill: --columns {}{}",
                    counted(columns.size(), "field"), counted(plan_.fields, "column"),
                    columns_argument(columns), comma));
  }

  void note_header() {
    if (header_.row > begin_) {
      plan_.notes.push_back(
          fmt::format("row {} is the header; the rows before it are left out", header_.row + 1));
    } else if (!plan_.creates_table || !arguments_.columns.empty()) {
      plan_.notes.push_back(fmt::format("row {} is the header", header_.row + 1));
    }
  }

  // The names in the header, and an empty one for each further column with values.
  [[nodiscard]] Fields header_names() const {
    Fields names = names_;
    names.resize(std::max(names.size(), most_fields()));
    return names;
  }

  // The column with this name, or the only one that differs in blanks and signs: "Order ID" is
  // order_id. Nullptr if there is none.
  [[nodiscard]] const TableColumn* column_named(std::string_view name) const {
    const TableColumn* similar = nullptr;
    std::size_t similar_columns = 0;
    for (const TableColumn& each : table_) {
      if (equal_ignoring_case(each.name, trimmed(name))) return &each;
      if (letters_of(each.name) != letters_of(name)) continue;
      similar = &each;
      similar_columns++;
    }
    return similar_columns == 1 ? similar : nullptr;
  }

  // The number of fields that most rows of data have, without empty ones at their end.
  [[nodiscard]] std::size_t most_fields() const {
    std::map<std::size_t, std::size_t> rows;
    for (std::size_t i = plan_.first_row; i < survey_.first_rows.size(); i++) {
      rows[csv::without_empty_end(survey_.first_rows[i]).size()]++;
    }
    rows.erase(0);
    const auto most =
        std::ranges::max_element(rows, {}, &std::pair<const std::size_t, std::size_t>::second);
    return most == rows.end() ? 0 : most->first;
  }

  // The table's columns in their order, as an example for so many fields.
  [[nodiscard]] Fields columns_for(std::size_t fields) const {
    Fields columns;
    for (const TableColumn& each : table_) {
      if (!each.is_generated) columns.push_back(each.name);
    }
    columns.resize(fields);
    return columns;
  }

  static Fields without(Fields columns, std::size_t index) {
    columns[index].clear();
    return columns;
  }

  const csv::Survey& survey_;
  const ImportArguments& arguments_;
  const std::vector<TableColumn>& table_;
  const std::uint64_t begin_;
  const csv::HeaderCandidate header_;
  Fields names_;  // in the row that may be the header
  ImportPlan plan_;
};

}  // namespace

bool TableColumn::stores_numbers() const {
  const std::string lower = to_lower(type);
  const auto has = [&](std::string_view word) { return lower.find(word) != std::string::npos; };
  if (has("int")) return true;
  return !lower.empty() && !has("char") && !has("clob") && !has("text") && !has("blob");
}

csv::ValueKind TableColumn::kind() const {
  const std::string lower = to_lower(type);
  const auto has = [&](std::string_view word) { return lower.find(word) != std::string::npos; };
  // The server shows the values of columns with these types as such.
  if (lower == "boolean") return csv::ValueKind::kBoolean;
  if (lower == "date" || lower == "datetime" || lower == "timestamp") return csv::ValueKind::kDate;
  if (has("int")) return csv::ValueKind::kWholeNumber;
  const bool is_number = stores_numbers() && std::ranges::any_of(kNumericTypes, has);
  return is_number ? csv::ValueKind::kNumber : csv::ValueKind::kAny;
}

std::vector<std::string> ImportPlan::columns() const {
  Fields columns(fields);
  for (const Target& each : targets) columns[each.field] = each.column.name;
  return columns;
}

std::vector<std::string> ImportPlan::filled_columns() const {
  Fields names;
  for (const Target& each : targets) names.push_back(each.column.name);
  return names;
}

std::string advice_on_text(std::string_view text, csv::ValueKind kind) {
  if (csv::may_be_null(text)) {
    const bool needs_quotes = text.empty() || trimmed(text) != text;
    return fmt::format("; --null {} stores NULL instead",
                       needs_quotes ? fmt::format("'{}'", text) : std::string(text));
  }
  std::string advice;
  const auto add = [&](std::string_view option, std::string_view value) {
    advice += advice.empty() ? fmt::format("; {} reads it as {}", option, value)
                             : fmt::format(", and {} as {}", option, value);
  };
  std::string value;
  if (kind == csv::ValueKind::kDate) {
    if (csv::read_date(text, csv::DateOrder::kDayFirst, value)) add("--dates dmy", value);
    if (csv::read_date(text, csv::DateOrder::kMonthFirst, value)) add("--dates mdy", value);
    if (csv::read_date(text, csv::DateOrder::kYearFirst, value)) add("--dates ymd", value);
  } else if (text.find_first_of(".,") != std::string_view::npos) {
    if (csv::read_number(text, ',', value)) add("--decimal ,", value);
    if (csv::read_number(text, '.', value)) add("--decimal .", value);
  }
  return advice;
}

Result<ImportPlan> plan_import(const csv::Survey& survey, const ImportArguments& arguments,
                               const std::vector<TableColumn>& table) {
  return Planner(survey, arguments, table).make();
}

}  // namespace rqlite::shell
