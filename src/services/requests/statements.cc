#include "services/requests/statements.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iterator>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/base/result.h"
#include "common/sql/outline.h"
#include "common/sql/shape.h"
#include "storage/sqlite/files/copy_target.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::requests {
namespace {

// Whether VACUUM INTO may write `path` without a folder that the operator has named. No program
// takes a file with such a name for its configuration, its keys or a script.
Status check_backup_path(const std::string& path, const std::string& data_directory) {
  static constexpr std::array<std::string_view, 5> kEndings{".db", ".sqlite", ".sqlite3", ".bak",
                                                            ".backup"};
  if (path.empty()) return invalid("the path must be plain text, not an expression or a parameter");
  // SQLite would cut a URI at its `?` or `#`, and decode the rest.
  if (path.starts_with("file:")) return invalid("the path must not be a URI");
  if (std::ranges::none_of(kEndings, [&path](auto ending) { return path.ends_with(ending); })) {
    return invalid("the name must end in .db, .sqlite, .sqlite3, .bak or .backup");
  }
  RETURN_IF_ERROR(sqlite::check_copy_target(path, data_directory));
  // SQLite would fill an empty file. A file with content fails only its statement, when that runs:
  // this request may be a repetition of the one that wrote it.
  std::error_code is_missing;
  return std::filesystem::file_size(path, is_missing) == 0 ? invalid("the file exists") : Status();
}

}  // namespace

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

std::string refusal(const Statements& statements, const std::string& copies,
                    const std::string& data_directory) {
  if (!statements.forbidden.empty()) return statements.forbidden;
  if (statements.copies.empty()) return "";
  if (copies.empty() && !data_directory.empty()) {
    for (const std::string& path : statements.copies) {
      const Status status = check_backup_path(path, data_directory);
      if (!status.ok()) return "VACUUM INTO without the flag -vacuum-into-dir: " + status.text();
    }
    return "";
  }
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
