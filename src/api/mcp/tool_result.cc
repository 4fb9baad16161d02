#include "api/mcp/tool_result.h"

#include <fmt/format.h>

#include <array>
#include <utility>
#include <vector>

#include "api/mcp/short_json.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/json/json_view.h"
#include "storage/command/session.h"
#include "storage/execution/statement_runner.h"

namespace rqlite::mcp {

using json::JsonView;

namespace {

// An error can quote a whole value.
constexpr std::size_t kErrorBytesMax = 2000;
// For what follows the JSON of a result.
constexpr std::size_t kNotesBytesMax = 400;
// Of a longer script, a result shows only the statements that return rows.
constexpr std::size_t kShownStatementsMax = 20;
constexpr const char* kRepeatLater = "Repeat the call in a few seconds.";

std::string short_error(std::string_view text) { return shortened(text, kErrorBytesMax); }

void add_line(std::string& text, std::string_view line) {
  if (!text.empty() && !line.empty()) text += '\n';
  text += line;
}

// Most of these errors have no code of their own. Only advice depends on their text.
std::string_view next_step_after(std::string_view error) {
  constexpr auto kAdvice = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"(max_rows)",
       "Rows of triggers and cascades count too. Check the WHERE. If so many rows must change, ask "
       "the user: the limit is there on purpose."},
      {"not authorized", "schema shows your rights. Only an operator can grant more."},
      {"no such table", "schema lists the tables."},
      {"no such column", "schema shows the columns."},
      {"via query operation", "query only reads. Use write, if you have that tool."},
      {"query timeout", "The limit is 10 s. Read fewer rows, or check EXPLAIN QUERY PLAN."},
      {"took too long",
       "As a write, this would block all other writes. Change fewer rows, or make the SQL faster: "
       "check EXPLAIN QUERY PLAN."},
      {"execute timeout",
       "All other writes wait for a write, so its time is limited. Change fewer rows, or make the "
       "SQL faster: check EXPLAIN QUERY PLAN."},
      {"too large", "Change or return fewer rows in one call."},
      {execution::kLeftOpen, "Send all statements of a transaction in one call, with the COMMIT."},
      {"cannot select a user", "Undo the writes one by one, the newest first."},
      {"not enough args", "Give params one value for each placeholder."},
  });
  for (const auto& [part, advice] : kAdvice) {
    if (error.find(part) != std::string_view::npos) return advice;
  }
  return "";
}

std::string next_step_after(const Tool& tool, const RouteResponse& response) {
  switch (response.status()) {
    case 401:
      return fmt::format("{} needs {}. Ask an operator to do this, or to grant that.", tool.name,
                         tool.permissions);
    case 409:
      return "Ask the user before you accept conflicts with skip.";
    case 422:
      return "Use a new key for a new write.";
    case 429:
    case 502:
    case 503:
      return kRepeatLater;
    default:
      return response.is_replayed()
                 ? "This is the outcome of an earlier call. Use a new key to try again."
                 : "";
  }
}

JsonView view_of(const Bytes& json) {
  const Result<JsonView> view = JsonView::parse(json);
  return view.ok() ? *view : JsonView();
}

// Of a statement, or else of the request; empty if there is none.
std::string first_error(const RouteResponse& response, JsonView body) {
  if (!body.is_object()) {
    std::string text(trimmed(response.body()));
    if (!text.empty()) return text;
    return response.status() == 401 ? "unauthorized" : fmt::format("status {}", response.status());
  }
  const std::vector<JsonView> results = body["results"].elements();
  for (std::size_t i = 0; i < results.size(); i++) {
    if (const auto error = results[i]["error"].string()) {
      return results.size() == 1 ? *error : fmt::format("statement {}: {}", i + 1, *error);
    }
  }
  return body["error"].string().value_or("");
}

void add_within_limit(std::string& text, const Tool& tool, std::string_view more) {
  add_line(text, more);
  if (text.size() <= kResultBytesMax) return;
  text = fmt::format("{}\n[The result is cut at 10 KB. {}]",
                     shortened(text, kResultBytesMax - kNotesBytesMax), tool.how_to_see_more);
}

// The members that mean something to a model, with the long lists last.
Bytes shown_members(JsonView body) {
  JsonMembers shown;
  const std::initializer_list<std::string_view> lists{"writes", "conflicts", "results"};
  for (const auto& [name, value] : body.members()) {
    if (!is_one_of(name, lists) && !is_one_of(name, {"session", "raft_index"})) {
      shown.add_json(name, value.json());
    }
  }
  for (const std::string_view name : lists) {
    std::vector<JsonView> items = body[name].elements();
    if (body["changes"].has_value() && items.size() > kShownStatementsMax) {
      std::erase_if(items, [](JsonView each) { return each["columns"].is_missing(); });
      shown.add_json("statement_count", std::to_string(body[name].elements().size()));
    }
    Bytes list;
    for (const JsonView each : items) list.append(list.empty() ? "" : ",").append(each.json());
    if (body[name].is_array()) shown.add_json(name, "[" + list + "]");
  }
  return shown.to_json();
}

void add_body(std::string& text, const Tool& tool, const RouteResponse& response, JsonView body) {
  if (body["changes"].json() == "{}" && body["schema_changed"].is_missing() &&
      tool.changes_data()) {
    add_line(text, "It has changed no row.");
  }
  const Bytes members = shown_members(body);
  const ShortJson fitted =
      fit_json(view_of(members), kResultBytesMax - kNotesBytesMax - text.size());
  std::string notes;
  if (fitted.has_short_values) {
    add_line(notes, "[Long values are shortened. Never write them back. substr() reads a part.]");
  }
  if (fitted.has_short_lists || response.is_partial()) {
    add_line(notes, fmt::format("[Only the first rows or items fit into 10 KB{}. {}]",
                                response.is_partial() ? ", and no later statement is shown" : "",
                                tool.how_to_see_more));
  }
  add_line(text, notes);
  add_within_limit(text, tool, fitted.json);
}

// Empty unless the response proves that the call is stored.
std::string stored_name(const Tool& tool, const RouteResponse& response, JsonView body) {
  if (!tool.changes_data() || response.status() != 200 || body["undone"].has_value()) return "";
  if (tool.id == Tool::kUndo) return body["write"].string().value_or("");
  return std::string(body["raft_index"].json());
}

// For a failed call without a stored_name().
bool is_outcome_unknown(const RouteResponse& response, JsonView body) {
  if (response.is_not_stored() || body["undone"].has_value()) return false;
  const int status = response.status();
  if (status != 200) return status >= 500 && status != 501 && status != 503 && status != 507;
  // If only statements have errors, the request has run as a read.
  return !body.is_object() || body["error"].has_value();
}

// A model that sends PRAGMA foreign_keys=OFF alone would expect its next DROP TABLE not to cascade.
bool has_lost_session(JsonView body) {
  const auto session = command::session_in(body["session"].string().value_or(""));
  return !session || session->foreign_keys.has_value() || !session->setup.empty();
}

ToolResult unknown_outcome(const Tool& tool, const RouteResponse& response,
                           std::string_view error) {
  // The cluster keeps only a summary of a large result, so another retry would learn no more.
  if (response.is_replayed()) {
    return {fmt::format("An earlier call with this key has ended with: {}\n"
                        "Do not repeat it. Check with query whether it is stored.",
                        short_error(error)),
            true};
  }
  constexpr std::string_view kOfFollower = "the outcome is unknown: ";
  if (error.starts_with(kOfFollower)) error.remove_prefix(kOfFollower.size());
  const std::string_view next_step =
      tool.id == Tool::kUndo
          ? "Look for the undo with history before you repeat the call."
          : "Repeat the call with the same key, which stores it at most once. If you gave no key, "
            "or the error stays, check with query whether the write is stored.";
  return {fmt::format("The outcome is unknown: {}\n{}", short_error(error), next_step), true};
}

ToolResult failed_call(const Tool& tool, const RouteResponse& response, std::string_view error,
                       bool has_unchecked_key) {
  ToolResult result = refused_call(tool, error);
  add_line(result.text, next_step_after(tool, response));
  if (has_unchecked_key) {
    add_line(result.text, "If this was a retry, the earlier call may be stored: keep its key.");
  }
  return result;
}

std::string stored_text(std::string_view name, const RouteResponse& response) {
  if (!response.is_replayed()) return fmt::format("Stored as write {}", name);
  return fmt::format("Stored as write {} by an earlier call with this key", name);
}

ToolResult schema_result(const Tool& tool, const RouteResponse& response, JsonView body,
                         const CallContext& context) {
  const Result<std::string> text =
      schema_text(body, response.is_partial(), context.rights, context.has_history);
  if (!text.ok()) return refused_call(tool, text.error().text());
  ToolResult result;
  add_within_limit(result.text, tool, *text);
  return result;
}

}  // namespace

ToolResult refused_call(const Tool& tool, std::string_view why) {
  ToolResult result{short_error(why), true};
  if (tool.changes_data()) add_line(result.text, "This call stored nothing.");
  add_line(result.text, next_step_after(why));
  return result;
}

ToolResult result_of(const Tool& tool, const RouteResponse& response, const CallContext& context) {
  const Bytes json = response.body();
  const JsonView body = view_of(json);
  const std::string error = first_error(response, body);
  ToolResult result;
  if (const std::string name = stored_name(tool, response, body); !name.empty()) {
    result.text = stored_text(name, response);
    // An error that only some members may have, as in a read of `dbstat`, undoes nothing.
    if (!error.empty()) add_line(result.text, "Do not repeat it, despite: " + short_error(error));
    if (has_lost_session(body)) {
      add_line(result.text,
               "Its PRAGMA settings and temporary tables do not apply to later calls.");
    }
  } else if (!error.empty()) {
    if (tool.changes_data() && is_outcome_unknown(response, body)) {
      return unknown_outcome(tool, response, error);
    }
    const bool has_reached_log = response.status() == 200 || response.status() == 422;
    result = failed_call(tool, response, error, context.has_key && !has_reached_log);
    // The counts of a write that was rolled back would mislead.
    const bool has_other_rows = tool.id == Tool::kQuery && body["results"].elements().size() > 1;
    if (!has_other_rows && !body["conflicts"].has_value()) return result;
  } else if (tool.id == Tool::kSchema) {
    return schema_result(tool, response, body, context);
  } else if (tool.changes_data()) {
    result.text = "This call had nothing to store.";
  }
  add_body(result.text, tool, response, body);
  return result;
}

}  // namespace rqlite::mcp
