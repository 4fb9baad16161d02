#include <fmt/format.h>
#include <signal.h>

#include <cstdio>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "tools/csv/row_reader.h"
#include "tools/shell/commands.h"
#include "tools/shell/import_plan.h"
#include "tools/shell/importer.h"
#include "tools/shell/words.h"
#include "tools/terminal/interrupt_watch.h"

namespace rqlite::shell {
namespace {

constexpr std::string_view kLeftOut = "-";

Status parse_separator(const std::string& text, ImportArguments& to) {
  if (text == "tab" || text == "\\t") {
    to.known.separator = '\t';
  } else if (text == "none") {
    to.known.separator = csv::RowReader::kNoSeparator;
  } else if (text.size() == 1 && text != "\"") {
    to.known.separator = text.front();
  } else {
    return invalid("invalid separator '" + text + "'. Use one character, 'tab' or 'none'");
  }
  return {};
}

Status parse_skip(const std::string& text, ImportArguments& to) {
  const std::optional<std::uint64_t> rows = to_number(text);
  if (!rows) return invalid("invalid number of rows to skip: " + text);
  to.rows_to_skip = *rows;
  return {};
}

Status parse_encoding(const std::string& text, ImportArguments& to) {
  to.known.encoding = csv::encoding_named(text);
  if (to.known.encoding) return {};
  return invalid("unknown encoding " + text + ". Use one of " + csv::encoding_names());
}

// Names are separated as in a CSV file, so that they can have commas.
Status parse_columns(const std::string& text, ImportArguments& to) {
  csv::RowReader reader(
      [rest = text](Bytes& text_to) mutable {
        text_to += std::exchange(rest, {});
        return Status();
      },
      ',');
  csv::Row row;
  const Result<bool> has_row = reader.next(row);
  if (!has_row.ok() || !*has_row) return invalid("--columns needs names, separated by commas");
  for (std::size_t i = 0; i < row.fields.size(); i++) {
    const std::string_view name = trimmed(row.fields[i]);
    to.columns.emplace_back(name == kLeftOut && !row.are_quoted[i] ? "" : name);
  }
  return {};
}

Status parse_decimal(const std::string& text, ImportArguments& to) {
  if (text != "," && text != ".") {
    return invalid("invalid decimal separator '" + text + "'. Use a comma or a point");
  }
  to.decimal_separator = text.front();
  return {};
}

constexpr std::pair<std::string_view, csv::DateOrder> kDateOrders[] = {
    {"dmy", csv::DateOrder::kDayFirst},
    {"mdy", csv::DateOrder::kMonthFirst},
    {"ymd", csv::DateOrder::kYearFirst}};

Status parse_dates(const std::string& text, ImportArguments& to) {
  for (const auto& [name, order] : kDateOrders) {
    if (equal_ignoring_case(text, name)) to.date_order = order;
  }
  return to.date_order ? Status()
                       : invalid("invalid order of dates '" + text + "'. Use dmy, mdy or ymd");
}

Status parse_null(const std::string& text, ImportArguments& to) {
  to.known.nulls.push_back(text);
  return {};
}

Status parse_key(const std::string& text, ImportArguments& to) {
  to.key = text;
  return {};
}

struct ImportOption {
  std::string_view name;
  Status (*parse)(const std::string& value, ImportArguments& to);
};
constexpr ImportOption kImportOptions[] = {
    {"--separator", parse_separator}, {"--skip", parse_skip},       {"--encoding", parse_encoding},
    {"--columns", parse_columns},     {"--decimal", parse_decimal}, {"--null", parse_null},
    {"--dates", parse_dates},         {"--key", parse_key}};

// Sets the option that `name` stands for, whose value may be the next word of `rest`.
Status set_option(const std::string& name, std::string_view& rest, ImportArguments& to) {
  if (name == "--csv") {
    to.known.separator = ',';
  } else if (name == "--header" || name == "--no-header") {
    to.has_header = name == "--header";
  } else if (name == "--dry-run") {
    to.is_dry_run = true;
  } else if (name == "--infer-types") {
    to.infers_types = true;
    to.known.nulls.emplace_back();  // SQLite sorts an empty text after all numbers
  } else {
    for (const ImportOption& each : kImportOptions) {
      if (name != each.name) continue;
      const std::optional<std::string> value = take_word(rest);
      return value ? each.parse(*value, to) : invalid(name + " needs a value");
    }
    return invalid(
        "unknown option " + name +
        ". Use --separator X, --encoding NAME, --skip N, --header, --no-header, "
        "--columns A,B, --null TEXT, --decimal X, --dates ORDER, --infer-types or --dry-run");
  }
  return {};
}

// Whether the signal has its default effect. On a terminal, the session blocks and handles it.
bool would_end_process(int number) {
  sigset_t mask;
  struct sigaction action{};
  return pthread_sigmask(SIG_BLOCK, nullptr, &mask) == 0 && sigismember(&mask, number) == 0 &&
         sigaction(number, nullptr, &action) == 0 && action.sa_handler == SIG_DFL;
}

}  // namespace

std::string columns_argument(const std::vector<std::string>& columns) {
  std::string list;
  for (const std::string& each : columns) {
    const bool needs_quotes = each == kLeftOut || each.find_first_of(",\"") != std::string::npos;
    const std::string name = each.empty() ? std::string(kLeftOut) : each;
    list += (list.empty() ? "" : ",") + (needs_quotes ? sql::quoted_name(name) : name);
  }
  return as_word(list);
}

Result<ImportArguments> ImportArguments::parse(std::string_view text) {
  ImportArguments arguments;
  std::vector<std::string> names;
  while (const std::optional<std::string> word = take_word(text)) {
    if (word->starts_with("--")) {
      RETURN_IF_ERROR(set_option(*word, text, arguments));
    } else {
      names.push_back(*word);
    }
  }
  if (names.size() != 2) return invalid("please specify a file to import and a table");
  arguments.file = names[0];
  arguments.table = names[1];
  return arguments;
}

std::string ImportArguments::to_go_on(std::uint64_t rows,
                                      const std::vector<std::string>& columns_to_fill) const {
  std::string text = fmt::format("--skip {} --no-header", rows);
  const auto add = [&](std::string_view option, const std::string& value) {
    text += fmt::format(" {} {}", option, value);
  };
  if (!columns_to_fill.empty()) add("--columns", columns_argument(columns_to_fill));
  if (known.separator) {
    const char separator = *known.separator;
    add("--separator", separator == '\t'                           ? "tab"
                       : separator == csv::RowReader::kNoSeparator ? "none"
                                                                   : as_word({separator}));
  }
  if (known.encoding) add("--encoding", std::string(csv::name_of(*known.encoding)));
  for (const std::string& each : known.nulls) add("--null", as_word(each));
  if (decimal_separator) add("--decimal", {*decimal_separator});
  for (const auto& [name, order] : kDateOrders) {
    if (date_order == order) add("--dates", std::string(name));
  }
  return text + " " + as_word(file) + " " + as_word(table);
}

Status import_file(Session& session, const std::string& argument) {
  Result<ImportArguments> arguments = ImportArguments::parse(argument);
  if (!arguments.ok()) return arguments.error();
  const std::string& separator = session.settings().style.separator;
  if (!separator.empty() && !arguments->known.separator) {
    const Status status = parse_separator(separator, *arguments);
    if (!status.ok()) return status.with_context("without --separator, .import uses .separator");
    arguments->has_session_separator = true;
  }
  RETURN_IF_ERROR(session.check_may_change_data());
  const Result<bool> is_temporary = session.script().is_temporary(arguments->table);
  if (!is_temporary.ok()) return is_temporary.error();
  if (*is_temporary) {
    session.script().stop();
    return invalid(".import cannot fill a temporary table: import into an ordinary one");
  }
  Importer importer(session, *std::move(arguments));
  if (!would_end_process(SIGINT)) return importer.run();

  // The import should end between two requests, and say how to go on. Then the process ends, as
  // scripts expect.
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  Status status;
  {
    const terminal::InterruptWatch watch([&] { session.interrupt(); });
    status = importer.run();
  }
  pthread_sigmask(SIG_SETMASK, &mask, nullptr);
  if (!session.is_interrupted()) return status;
  if (!status.ok()) session.console().write_error(status.text());
  (void)std::fflush(nullptr);
  (void)raise(SIGINT);
  return {};
}

}  // namespace rqlite::shell
