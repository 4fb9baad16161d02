// The command .dry-run. It is no mode, so that each line shows whether it stores anything.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "tools/shell/commands.h"
#include "tools/shell/json_document.h"
#include "tools/shell/session.h"

namespace rqlite::shell {
namespace {

Result<ScriptClient::Texts> statements_to_try(std::string_view text) {
  Result<ScriptClient::Texts> statements = statements_in_argument(text);
  if (!statements.ok()) return statements;
  const std::string word = to_lower(trimmed(text, " \t\r\n;"));
  if (statements->empty() || word == "on" || word == "off") {
    return invalid(
        "usage: .dry-run SQL. It is not a mode: statements on other lines are executed for real");
  }
  return statements;
}

// Its cells refer to `changes`.
output::SqlResult table_of_changes(const NamedValues& changes) {
  using Kind = output::Cell::Kind;
  output::SqlResult table;
  table.is_table = true;
  table.columns = {"table", "inserted", "updated", "deleted"};
  for (const auto& [name, counts] : changes) {
    table.cells.push_back({Kind::kText, name});
    for (const char* action : {"insert", "update", "delete"}) {
      const JsonView count = counts[action];
      table.cells.push_back({Kind::kNumber, count.has_value() ? count.json() : "0"});
    }
  }
  return table;
}

// Writes the results, and then what would be stored.
Status show_dry_run(Session& session, Bytes body) {
  const Result<output::SqlResponse> response = output::SqlResponse::parse(body);
  const Result<JsonDocument> json = JsonDocument::parse(std::move(body));
  if (!response.ok() || !json.ok()) return {Code::kFailed, "unexpected server response"};
  if ((*json)["changes"].is_missing()) {
    return {Code::kFailed,
            response->error.empty() ? "unexpected server response" : response->error};
  }
  for (const output::SqlResult& result : response->results) session.show_result(result);
  const NamedValues changes = sorted_members((*json)["changes"]);
  const bool has_rows = !changes.empty();
  const bool schema_changed = !(*json)["schema_changed"].is_missing();
  std::string summary = "Dry run: nothing was stored. ";
  if (schema_changed) summary += "The schema would change. ";
  summary += has_rows         ? "These rows would change:\n"
             : schema_changed ? "No row would be inserted, updated or deleted.\n"
                              : "No row would change.\n";
  session.console().results().write(summary);
  if (has_rows) session.show(table_of_changes(changes));
  for (const JsonView each : (*json)["warnings"].elements()) {
    session.console().advise("warning: " + text_of(each));
  }
  if (!response->error.empty()) return {Code::kFailed, response->error};
  // The statement may go on in the next line, which must not run by itself.
  if (std::ranges::any_of(response->results,
                          [](const auto& each) { return !each.error.empty(); })) {
    session.fail_script();
  }
  return {};
}

}  // namespace

Status dry_run(Session& session, const std::string& argument) {
  const Result<ScriptClient::Texts> statements = statements_to_try(argument);
  if (!statements.ok()) return statements.error();
  if (session.settings().at) return past_is_read_only();
  if (session.script().is_in_transaction()) {
    return invalid("a dry run cannot see the open transaction: run it before or after");
  }
  Result<curl::Response> response =
      session.request_any(session.script().client().dry_run_of(*statements));
  // With kUnknown, the shell would warn that the node may still execute the request.
  if (!response.ok()) return {Code::kFailed, response.error().text()};
  if (response->status / 100 != 2) {
    return refusal(response->status, trimmed(response->body));
  }
  return show_dry_run(session, std::move(response->body));
}

}  // namespace rqlite::shell
