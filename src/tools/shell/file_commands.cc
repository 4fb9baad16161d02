// Commands that send what a file has to a node.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "common/age/signature.h"
#include "common/base/file_system.h"
#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/error.h"
#include "tools/output/sql_literal.h"
#include "tools/shell/commands.h"
#include "tools/shell/download.h"
#include "tools/shell/json_document.h"
#include "tools/shell/large_dump.h"
#include "tools/shell/session.h"
#include "tools/shell/statement_input.h"
#include "tools/shell/words.h"
#include "tools/terminal/progress_bar.h"

namespace rqlite::shell {
namespace {

constexpr int kContentTooLarge = 413;
constexpr const char* kBinaryType = "application/octet-stream";
constexpr std::string_view kSqliteHeader("SQLite format 3\0", 16);

struct InputFile {
  std::unique_ptr<File> file;
  std::uint64_t size = 0;
  Bytes start;  // its first bytes
  Bytes end;    // its last bytes
};

Result<InputFile> input_from(Result<std::unique_ptr<File>> file) {
  if (!file.ok()) return file.error();
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  InputFile input{.file = *std::move(file), .size = *size, .start = Bytes(16, '\0'), .end = {}};
  const Result<std::size_t> got = input.file->read(0, input.start.data(), input.start.size());
  if (!got.ok()) return got.error();
  input.start.resize(*got);
  input.end.resize(std::min<std::uint64_t>(*size, 4));
  const Result<std::size_t> last =
      input.file->read(*size - input.end.size(), input.end.data(), input.end.size());
  if (!last.ok()) return last.error();
  return input;
}

Result<InputFile> open_input(const std::string& path) {
  return input_from(posix_file_system().open(path, FileSystem::Open::kReadOnly));
}

// Posts the file, followed by `tail`, and shows the progress.
Result<curl::Response> send_file(Session& session, const char* url, const char* content_type,
                                 const InputFile& input, const std::string& tail = "") {
  const auto read = [&](std::uint64_t offset, char* to, std::size_t bytes) -> Result<std::size_t> {
    if (offset >= input.size) return tail.copy(to, bytes, offset - input.size);
    return input.file->read(offset, to, std::min<std::uint64_t>(bytes, input.size - offset));
  };
  terminal::ProgressBar progress("sending");
  return session.request_any(
      {.method = "POST",
       .url = url,
       .headers = {{"Content-Type", content_type}},
       .upload = curl::Upload{read, input.size + tail.size()},
       .on_progress = [&](const curl::Progress& now) { progress.show(now.sent, now.to_send); }},
      NodeClient::Limit::kNone);
}

// kInvalid if a database has changes that are not in its file yet: they are in a second file while
// a program uses the database, or if it crashed.
Status check_that_file_is_whole(const std::string& path) {
  const std::optional<std::string> changes = file_with_changes_of(path);
  if (!changes) return {};
  return invalid(path + " lacks the changes in " + *changes +
                 ". End the program that uses it, or make a whole copy with: sqlite3 '" + path +
                 "' \"VACUUM INTO 'copy.db'\"");
}

// The state of the node, which must have a database.
Result<JsonDocument> state_of_node(Session& session) {
  Result<JsonDocument> state = json_in(session.request({.url = "status"}));
  if (state.ok() && (*state)["store"].is_missing()) {
    return Status(Code::kFailed, "unexpected server response: store status not found");
  }
  return state;
}

// What the shell appends to SQL text. Dumps switch foreign keys off, and a node keeps this setting.
std::string restore_setting(JsonView state, const InputFile& input) {
  const bool has_keys = text_of(state["store"]["db_conf"]["fk_constraints"]) == "true";
  // The last statement may lack its `;`, and a comment its line end.
  std::string sql = trimmed(input.end).ends_with(';') ? "" : "\n;";
  sql += has_keys ? "PRAGMA foreign_keys=ON;" : "PRAGMA foreign_keys=OFF;";
  const bool is_little = input.start.starts_with("\xff\xfe");
  if (!is_little && !input.start.starts_with("\xfe\xff")) return sql;
  std::string utf16;
  for (const char c : sql) utf16 += is_little ? std::string{c, '\0'} : std::string{'\0', c};
  return utf16;
}

Status check_that_database_is_empty(Session& session) {
  const Result<output::SqlResponse> found = session.query(
      "SELECT name FROM sqlite_schema WHERE name NOT LIKE 'sqlite\\_%' ESCAPE '\\' LIMIT 1");
  if (!found.ok()) return found.error();
  if (found->results.front().rows() == 0) return {};
  return invalid("that would replace the node's database, which is not empty");
}

// The PRAGMAs that give a new file the settings of the node's, which no dump has.
Result<std::string> settings_of_file(Session& session) {
  const Result<output::SqlResponse> found = session.query(
      "SELECT * FROM pragma_page_size, pragma_auto_vacuum, pragma_user_version, "
      "pragma_application_id");
  if (!found.ok()) return found.error();
  const output::SqlResult& settings = found->results.front();
  std::string pragmas;
  for (const auto& [name, cell] : std::views::zip(settings.columns, settings.cells)) {
    pragmas +=
        fmt::format("PRAGMA {}={};", sql::quoted_name(name), output::text_literal(cell.text));
  }
  return pragmas;
}

// The database file that has the same effect as the dump at `path`.
Result<InputFile> database_in_place_of(Session& session, const std::string& path) {
  RETURN_IF_ERROR(check_that_database_is_empty(session));
  const Result<std::string> setup = settings_of_file(session);
  if (!setup.ok()) return setup.error();
  Result<InputFile> database =
      input_from(database_from_dump(path, *setup, [&session] { return session.is_interrupted(); }));
  if (database.ok()) RETURN_IF_ERROR(check_that_database_is_empty(session));  // it has taken long
  return database;
}

// Runs the lines of a file, up to one that would leave the shell.
Status run_script(Session& session, File& file, const std::string& name) {
  Place place{.file = std::make_shared<const std::string>(name)};
  ScriptReader script([&file, offset = std::uint64_t{0}](char* to, std::size_t size) mutable {
    Result<std::size_t> got = file.read(offset, to, size);
    if (got.ok()) offset += *got;
    return got;
  });
  while (!session.is_interrupted()) {
    const Result<std::optional<ScriptReader::Piece>> piece = script.next();
    if (!piece.ok()) {
      session.script().stop();
      return piece.error();
    }
    if (!*piece) break;
    place.line = (*piece)->line;
    if ((*piece)->is_ambiguous && !session.refuse_ambiguous(place)) break;
    const std::string& text = (*piece)->text;
    const bool is_blank = trimmed(text).empty() || trimmed(text).starts_with("--");
    if (!is_blank && !session.run_part(text, place, std::bind_front(&ScriptReader::peek, &script)))
      break;
  }
  if (session.is_interrupted()) session.script().stop();
  return {};
}

// Says what became of SQL text. Returns whether all of it succeeded.
Result<bool> say_counts(Session& session, curl::Response response, const std::string& path) {
  const Result<output::SqlResponse> parsed = output::SqlResponse::parse(std::move(response.body));
  if (!parsed.ok()) return parsed.error();
  const auto line = to_number(response.header("X-Rqlite-Error-Line").value_or(""));
  if (!parsed->error.empty()) {
    session.fail_at_exit();
    if (line) session.console().advise(fmt::format("the node refuses line {} of {}", *line, path));
    return Status(Code::kFailed, parsed->error);
  }
  for (const output::SqlResult& result : parsed->results) {
    if (!result.error.empty()) {
      session.set_failed();
      session.fail_script();
      session.say("Error: " + result.error + "\n");
      if (line) session.console().locate(path, *line, result.error);
      if (result.code == sqlite::kTooBigError.extended) session.fail_at_exit();
      return false;
    }
    session.say(fmt::format("last inserted ID: {}\nrows affected: {}\n", result.last_insert_id,
                            result.rows_affected));
  }
  return true;
}

}  // namespace

Status boot_from(Session& session, const std::string& argument) {
  if (argument.empty()) return invalid("please specify an input file to boot with");
  RETURN_IF_ERROR(session.check_may_change_data());
  const std::string path = single_name(argument);
  const Result<InputFile> input = open_input(path);
  if (input.ok() && age::is_encrypted(input->start))
    return invalid(std::string(age::kDecryptFirst));
  if (!input.ok() || input->start != kSqliteHeader) {
    if (!input.ok()) session.console().give_reason(input.error().text());
    return invalid(path + " is not a valid SQLite file");
  }
  RETURN_IF_ERROR(check_that_file_is_whole(path));
  RETURN_IF_ERROR(state_of_node(session).status());
  const Result<curl::Response> response = send_file(session, "boot", kBinaryType, *input);
  if (!response.ok()) return response.error();
  if (response->status != 200) {
    return {Code::kFailed, fmt::format("boot failed, status code: {}, {}",
                                       status_text(response->status), response->body)};
  }
  session.script().client().own_writes() = {0};  // no earlier write is the last one now
  session.say("Node booted successfully.\n");
  return {};
}

Status restore_from(Session& session, const std::string& argument) {
  if (argument.empty()) return invalid("please specify an input file to restore from");
  RETURN_IF_ERROR(session.check_may_change_data());
  const std::string path = single_name(argument);
  const Result<InputFile> input = open_input(path);
  if (!input.ok()) return input.error();
  if (age::is_encrypted(input->start)) return invalid(std::string(age::kDecryptFirst));
  bool is_database = input->start.starts_with("SQLite format");
  if (is_database) RETURN_IF_ERROR(check_that_file_is_whole(path));
  const Result<JsonDocument> state = state_of_node(session);
  if (!state.ok()) return state.error();
  Result<curl::Response> response = is_database
                                        ? send_file(session, "db/load", kBinaryType, *input)
                                        : send_file(session, "db/load?raft_index=", "text/plain",
                                                    *input, restore_setting(*state, *input));
  if (!response.ok()) return response.error();
  std::string advice;
  if (!is_database && response->status == kContentTooLarge) {
    const Result<InputFile> database = database_in_place_of(session, path);
    is_database = database.ok();
    if (is_database) {
      response = send_file(session, "db/load", kBinaryType, *database);
      if (!response.ok()) return response.error();
    } else {
      advice = ". Nor can it be sent as a database file: " + database.error().text();
    }
  }
  if (response->status != 200) {
    if (response->status == kContentTooLarge) {
      session.fail_at_exit();
      session.console().advise(std::string(trimmed(response->body)) + advice);
    } else {
      session.console().give_reason(response->body);
    }
    return {Code::kFailed, "server responded with: " + status_text(response->status)};
  }
  // No earlier write is the last one now, even if the response names no index.
  session.script().client().own_writes().clear();
  session.script().client().note_write(response);
  if (!is_database) {
    const Result<bool> is_done = say_counts(session, *std::move(response), path);
    if (!is_done.ok() || !*is_done) return is_done.status();
  }
  session.say("Database restored successfully.\n");
  return {};
}

Status read_statements(Session& session, const std::string& argument) {
  constexpr int kDepthMax = 20;
  if (argument.empty()) return invalid("please specify an input file to read from");
  const Result<std::unique_ptr<File>> file =
      posix_file_system().open(single_name(argument), FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  int& depth = session.files_open();
  if (depth == kDepthMax) return invalid("too many files that read each other");
  depth++;
  const Status status = run_script(session, **file, single_name(argument));
  depth--;
  return status;
}

}  // namespace rqlite::shell
