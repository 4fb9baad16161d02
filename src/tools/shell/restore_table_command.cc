// .restore-table
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/age/signature.h"
#include "common/base/file_system.h"
#include "common/base/gzip.h"
#include "common/base/text.h"
#include "storage/sqlite/text/table_restore.h"
#include "tools/shell/commands.h"
#include "tools/shell/download.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"

namespace rqlite::shell {
namespace {

Status check_is_database_file(const std::string& path) {
  const auto file = posix_file_system().open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  Bytes start(16, '\0');
  RETURN_IF_ERROR((*file)->read(0, start.data(), start.size()).status());
  if (age::is_encrypted(start)) return invalid(std::string(age::kDecryptFirst));
  if (is_gzip(start)) return invalid(path + " is compressed: unpack it first");
  if (!start.starts_with("SQLite format 3")) return invalid(path + " is not a SQLite file");
  if (const std::optional<std::string> changes = file_with_changes_of(path)) {
    return invalid(path + " lacks the changes in " + *changes + ". End the program that uses it");
  }
  return {};
}

Status load_table_text(Session& session, std::string text) {
  // The bytes of the file's texts stay as they are.
  Result<curl::Response> response =
      session.request_any({.method = "POST",
                           .url = "db/load?not_utf8&raft_index=",
                           .headers = {{"Content-Type", "text/plain"}},
                           .body = std::move(text)},
                          NodeClient::Limit::kNone);
  if (!response.ok()) return response.error();
  if (response->status != 200) {
    session.console().give_reason(response->body);
    return {Code::kFailed, "server responded with: " + status_text(response->status)};
  }
  session.script().client().own_writes().clear();
  session.script().client().note_write(response);
  const Result<output::SqlResponse> parsed = output::SqlResponse::parse(std::move(response->body));
  if (!parsed.ok()) return parsed.error();
  if (!parsed->error.empty()) return {Code::kFailed, parsed->error};
  for (const output::SqlResult& result : parsed->results) {
    if (!result.error.empty()) return {Code::kFailed, result.error};
  }
  return {};
}

}  // namespace

Status restore_table(Session& session, const std::string& argument) {
  std::string_view words = argument;
  const std::optional<std::string> path = take_word(words);
  const std::optional<std::string> table = take_word(words);
  if (!table || take_word(words)) return invalid("usage: .restore-table FILE TABLE");
  RETURN_IF_ERROR(session.check_may_change_data());
  RETURN_IF_ERROR(check_is_database_file(*path));
  Result<std::string> text = sqlite::text_to_restore_table(*path, *table);
  if (!text.ok()) return text.error().with_context(*path);
  RETURN_IF_ERROR(load_table_text(session, *std::move(text)));
  session.say("Table " + *table + " restored successfully.\n");
  return {};
}

}  // namespace rqlite::shell
