#include "services/requests/statements.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "common/sql/outline.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::requests {

void StatementsWriter::take_session(BytesView text) {
  texts_ = Texts::kToRun;
  const std::optional<command::Session> session = command::session_in(text);
  if (!session) {
    written_.forbidden = "the first text must be empty, or the session of the last response";
    return;
  }
  const sqlite::CheckedText checked = sqlite::check_text(session->setup);
  if (checked.forbidden) written_.forbidden = *checked.forbidden;
  if (!checked.copies.empty()) written_.forbidden = "a session cannot have a VACUUM INTO";
  builder_->set_session(*session);
}

// A copy may fail on only some members, and all must go on alike. So its error ends no request.
void StatementsWriter::check_order_of_copies(BytesView sql) {
  for (const std::string_view statement : sql::split_statements(sql)) {
    if (sql::first_keyword(statement) == sql::Keyword::kVacuumInto) {
      has_copied_ = true;
    } else if (has_copied_ && !sql::only_selects(statement) && written_.forbidden.empty()) {
      written_.forbidden =
          "only reads may follow VACUUM INTO, because its failure would not stop the script: send "
          "the other statements once you have its result";
    }
  }
}

void StatementsWriter::begin_statement(BytesView sql) {
  if (texts_ == Texts::kAfterSession) return take_session(sql);
  written_.count++;
  if (sql.empty() || sql != last_sql_) {
    // The copy of a dump would take much memory, and no request repeats one.
    constexpr std::size_t kRepeatedBytesMax = 1 << 20;
    last_sql_ = sql.size() <= kRepeatedBytesMax ? sql : BytesView();
    to_run_.clear();
    sqlite::CheckedText checked = sqlite::check_text(sql);
    std::ranges::move(checked.copies, std::back_inserter(written_.copies));
    if (checked.forbidden && written_.forbidden.empty()) written_.forbidden = *checked.forbidden;
    const BytesView shorter = sql::without_empty_end(sql);
    if (texts_ == Texts::kToRun && (shorter.size() != sql.size() || checked.has_settings)) {
      to_run_ = shorter;
      if (checked.has_settings) sqlite::take_out_settings(to_run_);
    }
  }
  if (stops_at_errors_ && !written_.copies.empty()) check_order_of_copies(sql);
  builder_->begin_statement(to_run_.empty() ? sql : to_run_);
}

Statements StatementsWriter::finish() {
  builder_.reset();  // completes the request
  return std::move(written_);
}

bool surely_reads(BytesView request) {
  if (request.empty()) return false;
  for (command::RequestReader reader(command::first_request(request)); reader.next_text();) {
    if (!sql::only_selects(reader.sql())) return false;
  }
  return true;
}

std::string refusal(const Statements& statements, const std::string& copies) {
  if (!statements.forbidden.empty()) return statements.forbidden;
  if (statements.copies.empty()) return "";
  if (copies.empty()) {
    return "VACUUM INTO needs a folder for its files, which the flag -vacuum-into-dir of the "
           "server names";
  }
  const auto is_in_folder = [&copies](const std::string& path) {
    const std::string_view name = std::string_view(path).substr(path.rfind('/') + 1);
    return path.size() == copies.size() + 1 + name.size() && path.starts_with(copies) &&
           path[copies.size()] == '/' && !name.empty() && name != "." && name != "..";
  };
  if (std::ranges::all_of(statements.copies, is_in_folder)) return "";
  return "VACUUM INTO writes only to the folder of the flag -vacuum-into-dir: name the file as '" +
         copies + "/NAME', not as an expression or a parameter";
}

}  // namespace rqlite::requests
