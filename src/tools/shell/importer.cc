#include "tools/shell/importer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <map>
#include <ranges>
#include <utility>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/base/worker.h"
#include "common/sql/scanner.h"
#include "tools/csv/input_file.h"
#include "tools/csv/number_text.h"
#include "tools/output/sql_literal.h"
#include "tools/shell/type_survey.h"

namespace rqlite::shell {
namespace {

// What the server says to a request whose idempotency key it knows.
constexpr std::string_view kResultsNotKept = "executed before; its results were too large to keep";
constexpr int kKeyUsedOtherwise = 422;

// Each request is a commit, which writes every page of an index that it has touched. So requests
// are as large as they can be: with its last row, one stays below the 1 MiB that nginx allows by
// default.
constexpr std::size_t kBytesPerRequest = 1'000'000;
constexpr std::size_t kRowsPerRequest = 10'000;
// A smaller import can wait for the node's daily ANALYZE.
constexpr std::uint64_t kRowsWorthStatistics = 100'000;
constexpr std::uint64_t kComplaintsMax = 10;

std::string counted_rows(std::uint64_t rows) {
  return fmt::format("{} {}", rows, rows == 1 ? "row" : "rows");
}

// What a column with a numeric type makes of a number.
std::string stored_number(std::string_view text) {
  const std::string_view number = trimmed(text, " +");
  if (const auto whole = to_number<std::int64_t>(number)) return std::to_string(*whole);
  return fmt::format("{}", std::strtod(std::string(number).c_str(), nullptr));
}

std::string_view noun_of(csv::ValueKind kind, bool is_one) {
  switch (kind) {
    case csv::ValueKind::kAny:
      break;
    case csv::ValueKind::kNumber:
      return is_one ? "a number" : "numbers";
    case csv::ValueKind::kWholeNumber:
      return is_one ? "a whole number" : "whole numbers";
    case csv::ValueKind::kBoolean:
      return "true or false";
    case csv::ValueKind::kDate:
      return is_one ? "a date such as 2024-01-31" : "dates such as 2024-01-31";
  }
  return "";
}

// Such a row usually has a separator in a value, so that its other values have moved.
bool has_extra_values(const csv::Row& row, std::size_t fields) {
  return !std::ranges::all_of(row.fields | std::views::drop(fields), &std::string_view::empty);
}

bool is_outcome_unknown(Code code) {
  return code == Code::kUnavailable || code == Code::kDeadline || code == Code::kUnknown;
}

}  // namespace

Importer::Importer(Session& session, ImportArguments arguments)
    : session_(session), arguments_(std::move(arguments)) {}

Status Importer::run() {
  RETURN_IF_ERROR(open_file());
  const Result<std::vector<TableColumn>> table = existing_columns();
  if (!table.ok()) return table.error();
  Result<ImportPlan> plan = plan_import(file_->survey(), arguments_, *table);
  if (!plan.ok()) return plan.error().with_context(arguments_.file);
  plan_ = *std::move(plan);
  values_.emplace(csv::ValueReader::Format{
      .nulls = arguments_.known.nulls,
      .has_quoted_nulls = !file_->survey().has_plain_null,
      .has_blanks_after_separators = file_->survey().has_blanks_after_separators,
      .decimal_separator = arguments_.decimal_separator,
      .date_order = arguments_.date_order});
  for (const std::string& note : plan_.notes) say_line(note);
  if (plan_.creates_table) RETURN_IF_ERROR(choose_types());
  if (arguments_.is_dry_run) return try_out();
  if (plan_.creates_table) RETURN_IF_ERROR(create_table());

  const Status status = send_rows();
  progress_.clear();
  say_what_did_not_fit();
  if (rows_failed_ > 0) session_.set_failed();
  if (!status.ok()) {
    return Status(status.code(), status.text() + "; " + progress_so_far());
  }
  session_.console().write_line(
      counted_rows(rows_imported_) + " imported into " + arguments_.table +
      (rows_failed_ > 0 ? ", " + counted_rows(rows_failed_) + " failed" : ""));
  // The rows are stored, so a failure here, as without the permission `optimize`, is no error.
  if (rows_imported_ >= kRowsWorthStatistics)
    (void)session_.node().send_once({.method = "POST", .url = "db/optimize"});
  return {};
}

Status Importer::open_file() {
  const auto stop_if_interrupted = [this] {
    return session_.is_interrupted() ? Status(Code::kFailed, "interrupted") : Status();
  };
  Result<std::unique_ptr<File>> file = csv::open_input(arguments_.file, stop_if_interrupted);
  if (!file.ok()) return file.error();
  Result<csv::TableFile> table =
      csv::TableFile::open(*std::move(file), arguments_.known,
                           [&](std::uint64_t /*bytes*/) { return stop_if_interrupted(); });
  if (!table.ok()) return table.error().with_context(arguments_.file);
  file_ = *std::move(table);
  return {};
}

Result<std::vector<TableColumn>> Importer::existing_columns() {
  constexpr std::string_view kGenerated = "23";  // pragma_table_xinfo: virtual, stored
  const std::string sql = "SELECT name, type, hidden FROM pragma_table_xinfo(" +
                          output::text_literal(arguments_.table) + ") WHERE hidden != 1";
  const Result<output::SqlResponse> found =
      session_.query(sql, "the columns of the table cannot be read: ");
  if (!found.ok()) return found.error();
  std::vector<TableColumn> columns;
  const std::vector<output::Cell>& cells = found->results.front().cells;
  for (std::size_t i = 0; i + 2 < cells.size(); i += 3) {
    columns.push_back(
        {.name = std::string(cells[i].text),
         .type = std::string(cells[i + 1].text),
         .is_generated = kGenerated.find(cells[i + 2].text) != std::string_view::npos});
  }
  return columns;
}

Status Importer::choose_types() {
  csv::RowReader rows = file_->rows([this](std::uint64_t /*bytes*/) {
    return session_.is_interrupted() ? Status(Code::kFailed, "interrupted") : Status();
  });
  const bool infers = arguments_.infers_types;
  const std::size_t columns = plan_.targets.size();
  TypeSurvey survey(columns, file_->survey().separator, arguments_.decimal_separator);
  std::uint64_t first_with_number = 0;  // a row, counted from 0
  csv::Row row;
  // For advice, the first rows are enough.
  for (std::uint64_t n = 0; infers || n < plan_.first_row + csv::TableFile::kFirstRows; n++) {
    const Result<bool> has_row = rows.next(row);
    if (!has_row.ok()) return has_row.error();
    if (!*has_row) break;
    if (n < plan_.first_row || (row.is_blank() && plan_.fields > 1)) continue;
    if (has_extra_values(row, plan_.fields)) continue;
    if (!survey.has_number()) first_with_number = n;
    for (std::size_t i = 0; i < columns; i++) {
      const auto text = values_->read(row, plan_.targets[i].field, csv::ValueKind::kAny).text;
      if (text && (infers || !text->empty())) survey.add(i, *text, row.line);
    }
  }
  if (infers) {
    take_types(survey, first_with_number);
  } else if (survey.has_numeric_column()) {
    session_.console().advise(
        "all columns of " + arguments_.table +
        " are TEXT, so 9 sorts after 10. To store numbers, import with --infer-types");
  }
  return {};
}

void Importer::take_types(const TypeSurvey& survey, std::uint64_t first_with_number) {
  constexpr std::uint64_t kRowsOfUnitsMax = 3;
  for (std::size_t i = 0; i < plan_.targets.size(); i++) {
    ImportPlan::Target& target = plan_.targets[i];
    target.column.type = survey.type(i).name();
    target.kind = target.column.kind();
    for (const std::string& note : survey.notes(i)) say_line(target.column.name + " " + note);
  }
  if (survey.has_words_above_numbers() && first_with_number <= plan_.first_row + kRowsOfUnitsMax) {
    say_line(
        fmt::format("to leave out the rows above the first number: --skip {} --no-header "
                    "--columns {}",
                    first_with_number - (file_->survey().declares_separator ? 1 : 0),
                    columns_argument(plan_.columns())));
  }
  if (!arguments_.is_dry_run) say_line("the table is new: " + table_definition());
}

std::string Importer::table_definition() const {
  std::string sql = "CREATE TABLE " + sql::quoted_name(arguments_.table) + "(";
  for (const ImportPlan::Target& each : plan_.targets) {
    sql += (sql.ends_with('(') ? "" : ", ") + sql::quoted_name(each.column.name) + " " +
           each.column.type;
  }
  return sql + ")";
}

Status Importer::create_table() {
  Bytes body = "[";
  append_json_string(body, table_definition());
  return session_
      .ask({.method = "POST", .url = "db/execute", .body = body + "]"},
           "the table cannot be created: ")
      .status();
}

Status Importer::send_rows() {
  session_.handle_interrupts();  // a request that was sent is worth waiting for
  csv::RowReader rows = file_->rows([this](std::uint64_t bytes) {
    progress_.show(bytes, file_->bytes());
    return Status();
  });
  InsertBatch filling(arguments_.table, plan_.filled_columns());
  InsertBatch sent = filling;
  std::uint64_t rows_read = 0;  // with those of `sent`
  std::optional<Result<curl::Response>> response;
  std::string key = arguments_.key;
  rows_done_ = plan_.first_row;
  Worker sender("import");
  while (true) {
    const Result<bool> has_rows = fill(rows, filling);
    sender.finish();
    if (response) {
      session_.script().client().note_write(*response);
      RETURN_IF_ERROR(take_outcome(sent, *std::exchange(response, std::nullopt)));
      rows_done_ = rows_read;
    }
    rows_read = rows_read_;
    if (!has_rows.ok()) return has_rows.error();
    if (!*has_rows) return {};
    if (session_.is_interrupted()) return {Code::kFailed, "interrupted"};
    std::swap(filling, sent);
    filling.clear();
    sender.post([&] {
      curl::Request request = session_.script().client().request_for(sent.take_body());
      uncertain_key_ = add_key(request, std::exchange(key, {}));
      response = session_.node().send(std::move(request));
    });
  }
}

Result<bool> Importer::fill(csv::RowReader& rows, InsertBatch& batch) {
  csv::Row row;
  while (batch.rows() < kRowsPerRequest && batch.bytes() < kBytesPerRequest) {
    const Result<bool> has_row = rows.next(row);
    if (!has_row.ok()) return has_row.error();
    if (!*has_row) break;
    if (rows_read_++ >= plan_.first_row) add(row, batch);
  }
  return batch.rows() > 0;
}

void Importer::add(const csv::Row& row, InsertBatch& batch) {
  const bool is_value = plan_.fields == 1 && !row.fields.front().empty();
  if (row.is_blank() && !is_value) {
    blank_rows_++;
    return;
  }
  // In a table with one column, a blank line is a value, unless it is at the end of the file.
  for (; blank_rows_ > 0; blank_rows_--) {
    if (plan_.fields != 1) continue;
    add_values({.fields = {""}, .are_quoted = {false}, .line = row.line - blank_rows_}, batch);
  }
  const std::size_t fields = row.fields.size();
  if (has_extra_values(row, plan_.fields)) {
    rows_failed_++;
    return complain(row.line,
                    fmt::format("expected {} columns but found {} - the row is not stored",
                                plan_.fields, fields));
  }
  if (fields < plan_.fields) {
    complain(row.line, fmt::format("expected {} columns but found {} - filling the rest with NULL",
                                   plan_.fields, fields));
  }
  add_values(row, batch);
}

void Importer::add_values(const csv::Row& row, InsertBatch& batch) {
  batch.add_row(row.line);
  for (const ImportPlan::Target& each : plan_.targets) {
    const csv::ValueReader::Value value = values_->read(row, each.field, each.kind);
    batch.add_value(value.text);
    if (!value.fits) batch.mark_value(*value.text);
  }
}

Status Importer::take_outcome(const InsertBatch& batch, Result<curl::Response> response) {
  const std::vector<std::uint64_t>& lines = batch.lines();
  if (!response.ok()) {
    if (!is_outcome_unknown(response.error().code())) return response.error();
    return {response.error().code(),
            fmt::format("{}; it is not known whether the rows of lines {} to {} are stored",
                        response.error().text(), lines.front(), lines.back())};
  }
  if (response->status == kKeyUsedOtherwise && uncertain_key_ == arguments_.key) {
    return invalid(
        "the request with this --key has run, but was a different one. Restore the file, and the "
        "PRAGMAs that came before the first import. Without --key, rows would be stored twice");
  }
  // A repetition would get this answer again, even if it is an error.
  if (response->status / 100 == 4 || response->header("Idempotency-Replayed"))
    uncertain_key_.clear();
  if (response->status != 200) {
    return refusal(response->status, trimmed(response->body));
  }
  std::set<std::size_t> failed;
  if (response->body.find("\"error\"") != Bytes::npos) {
    const Result<output::SqlResponse> parsed =
        output::SqlResponse::parse(std::move(response->body));
    if (!parsed.ok()) return parsed.error();
    if (!parsed->error.empty() && parsed->error != kResultsNotKept) {
      return {Code::kFailed, parsed->error};
    }
    uncertain_key_.clear();
    if (!parsed->results.empty() && parsed->results.size() < lines.size()) {
      return {Code::kFailed,
              fmt::format("line {} has ended the import: {}", lines[parsed->results.size() - 1],
                          parsed->results.back().error)};
    }
    for (std::size_t i = 0; i < parsed->results.size() && i < lines.size(); i++) {
      const std::string& error = parsed->results[i].error;
      if (error.empty()) continue;
      failed.insert(i);
      complain(lines[i], "INSERT failed: " + error);
    }
  }
  uncertain_key_.clear();
  rows_failed_ += failed.size();
  rows_imported_ += batch.rows() - failed.size();
  last_line_ = lines.back();
  count_marks(batch, failed);
  return {};
}

void Importer::count_marks(const InsertBatch& batch, const std::set<std::size_t>& failed_rows) {
  for (const InsertBatch::Mark& each : batch.marks()) {
    if (failed_rows.contains(each.row)) continue;
    Misfits& misfits = misfits_[each.column];
    if (misfits.count++ > 0) continue;
    misfits.first = fmt::format("\"{}\" in line {}{}", each.text, batch.lines()[each.row],
                                advice_on_text(each.text, plan_.targets[each.column].kind));
  }
}

void Importer::complain(std::uint64_t line, std::string_view what) {
  if (complaints_++ >= kComplaintsMax) return;
  progress_.clear();
  session_.console().write_line(fmt::format("{}:{}: {}", arguments_.file, line, what));
}

void Importer::say_line(const std::string& text) {
  session_.console().write_line(arguments_.file + ": " + text);
}

void Importer::say_what_did_not_fit() {
  if (complaints_ > kComplaintsMax) {
    say_line(fmt::format("{} more such messages", complaints_ - kComplaintsMax));
  }
  for (const auto& [target, misfits] : misfits_) {
    const auto& [field, column, kind] = plan_.targets[target];
    const bool is_one = misfits.count == 1;
    say_line(fmt::format("{} of {} {} not {}{}",
                         is_one ? "1 value" : fmt::format("{} values", misfits.count), column.name,
                         is_one ? "is" : "are", noun_of(kind, is_one),
                         (is_one ? ": " : "; the first one is ") + misfits.first));
  }
}

Status Importer::try_out() {
  std::string columns;
  for (const ImportPlan::Target& each : plan_.targets) {
    columns += (columns.empty() ? "" : ", ") + each.column.name;
    if (!each.column.type.empty()) columns += " " + each.column.type;
  }
  say_line(plan_.creates_table ? "the table would be new: " + table_definition()
                               : "the columns to fill are " + columns);
  RETURN_IF_ERROR(show_first_rows());
  csv::RowReader rows = file_->rows([this](std::uint64_t bytes) {
    progress_.show(bytes, file_->bytes());
    return session_.is_interrupted() ? Status(Code::kFailed, "interrupted") : Status();
  });
  InsertBatch batch(arguments_.table, plan_.filled_columns());
  while (true) {
    const Result<bool> has_rows = fill(rows, batch);
    if (!has_rows.ok()) return has_rows.error();
    if (!*has_rows) break;
    rows_imported_ += batch.rows();
    count_marks(batch, {});
    batch.clear();
  }
  progress_.clear();
  say_what_did_not_fit();
  session_.console().write_line(counted_rows(rows_imported_) + " would be imported into " +
                                arguments_.table + "; nothing is stored");
  return {};
}

Status Importer::show_first_rows() {
  constexpr std::size_t kRows = 5;
  csv::RowReader rows = file_->rows([](std::uint64_t /*bytes*/) { return Status(); });
  output::SqlResult table;
  table.columns = plan_.filled_columns();
  std::deque<std::string> texts;  // that the cells refer to
  csv::Row row;
  for (std::uint64_t i = 0; table.rows() < kRows; i++) {
    const Result<bool> has_row = rows.next(row);
    if (!has_row.ok()) return has_row.error();
    if (!*has_row) break;
    if (i < plan_.first_row || row.is_blank() || has_extra_values(row, plan_.fields)) continue;
    for (const ImportPlan::Target& each : plan_.targets) {
      const auto text = values_->read(row, each.field, each.kind).text;
      const bool is_number = text && each.column.stores_numbers() && csv::is_number(*text);
      if (text) texts.push_back(is_number ? stored_number(*text) : std::string(*text));
      table.cells.push_back(!text       ? output::Cell()
                            : is_number ? output::Cell{output::Cell::Kind::kNumber, texts.back()}
                                        : output::Cell{output::Cell::Kind::kText, texts.back()});
    }
  }
  session_.show(table);
  return {};
}

std::string Importer::progress_so_far() const {
  if (rows_imported_ == 0 && uncertain_key_.empty()) return "no rows are imported";
  const std::uint64_t rows = rows_done_ - (file_->survey().declares_separator ? 1 : 0);
  // The same rows form the same request, which the cluster then executes at most once.
  const std::string key = uncertain_key_.empty() ? "" : "--key " + uncertain_key_ + " ";
  const std::string command = ".import " + key + arguments_.to_go_on(rows, plan_.columns());
  if (rows_imported_ == 0) return "no other rows are imported; to go on: " + command;
  return fmt::format("{} imported, up to line {}; to go on after them: {}",
                     counted_rows(rows_imported_), last_line_, command);
}

}  // namespace rqlite::shell
