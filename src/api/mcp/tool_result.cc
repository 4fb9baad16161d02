#include "api/mcp/tool_result.h"

#include <fmt/format.h>

#include <array>
#include <utility>
#include <vector>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/json/json_view.h"
#include "storage/command/session.h"
#include "storage/execution/statement_runner.h"

namespace rqlite::mcp {

using json::JsonView;

namespace {

// For each text that precedes the rows. An error can quote a whole value.
constexpr std::size_t kOutcomeBytesMax = 8 << 10;
constexpr const char* kRepeatLater = "Repeat the call in a few seconds.";

// Cuts between two characters of UTF-8.
std::string_view first_bytes(std::string_view text, std::size_t bytes) {
  while (bytes > 0 && bytes < text.size() && (text[bytes] & 0xc0) == 0x80) bytes--;
  return text.substr(0, bytes);
}

std::string shortened(std::string_view text) {
  const std::string_view start = first_bytes(text, kOutcomeBytesMax);
  return fmt::format("{}{}", start, start.size() < text.size() ? "..." : "");
}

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
std::string first_error(const RouteResponse& response, JsonView outline) {
  if (!outline.is_object()) {
    const std::string_view text = trimmed(response.start());
    if (!text.empty()) return std::string(text);
    return response.status() == 401 ? "unauthorized" : fmt::format("status {}", response.status());
  }
  const std::vector<JsonView> results = outline["results"].elements();
  for (std::size_t i = 0; i < results.size(); i++) {
    if (const auto error = results[i]["error"].string()) {
      return results.size() == 1 ? *error : fmt::format("statement {}: {}", i + 1, *error);
    }
  }
  return outline["error"].string().value_or("");
}

Bytes without(JsonView object, std::initializer_list<std::string_view> names) {
  JsonMembers kept;
  for (const auto& [name, value] : object.members()) {
    if (!is_one_of(name, names)) kept.add_json(name, value.json());
  }
  return kept.to_json();
}

void add_within_limit(std::string& text, const Tool& tool, std::string_view more, bool is_cut) {
  add_line(text, more);
  if (!is_cut && text.size() <= kResultBytesMax) return;
  const std::string note = fmt::format("\n[The result is cut at 32 KiB. {}]", tool.how_to_see_more);
  text.resize(first_bytes(text, kResultBytesMax - note.size()).size());
  text += note;
}

// The fields `session` and `raft_index` mean nothing to a model.
void add_body(std::string& text, const Tool& tool, const RouteResponse& response,
              JsonView outline) {
  if (!response.is_cut() && text.size() + response.start().size() < kResultBytesMax) {
    return add_line(text, without(view_of(response.closed_start()), {"session", "raft_index"}));
  }
  // Fields such as `changes` and `warnings` follow the long lists, so the cut would hide them.
  const Bytes rest = without(outline, {"session", "raft_index", "results", "writes", "conflicts"});
  if (rest != "{}") add_line(text, shortened(rest));
  add_within_limit(text, tool, response.start(), /*is_cut=*/true);
}

// Empty unless the response proves that the call is stored.
std::string stored_name(const Tool& tool, const RouteResponse& response, JsonView outline) {
  if (!tool.changes_data() || response.status() != 200 || outline["undone"].has_value()) return "";
  if (tool.id == Tool::kUndo) return outline["write"].string().value_or("");
  return std::string(outline["raft_index"].json());
}

// For a failed call without a stored_name().
bool is_outcome_unknown(const RouteResponse& response, JsonView outline) {
  if (response.is_not_stored() || outline["undone"].has_value()) return false;
  const int status = response.status();
  if (status != 200) return status >= 500 && status != 501 && status != 503 && status != 507;
  // If only statements have errors, the request has run as a read.
  return !outline.is_object() || outline["error"].has_value();
}

// A model that sends PRAGMA foreign_keys=OFF alone would expect its next DROP TABLE not to cascade.
bool has_lost_session(JsonView outline) {
  const auto session = command::session_in(outline["session"].string().value_or(""));
  return !session || session->foreign_keys.has_value() || !session->setup.empty();
}

ToolResult unknown_outcome(const Tool& tool, const RouteResponse& response,
                           std::string_view error) {
  // The cluster keeps only a summary of a large result, so another retry would learn no more.
  if (response.is_replayed()) {
    return {fmt::format("An earlier call with this key has ended with: {}\n"
                        "Do not repeat it. Check with query whether it is stored.",
                        shortened(error)),
            true};
  }
  constexpr std::string_view kOfFollower = "the outcome is unknown: ";
  if (error.starts_with(kOfFollower)) error.remove_prefix(kOfFollower.size());
  const std::string_view next_step =
      tool.id == Tool::kUndo
          ? "Look for the undo with history before you repeat the call."
          : "Repeat the call with the same key, which stores it at most once. If you gave no key, "
            "or the error stays, check with query whether the write is stored.";
  return {fmt::format("The outcome is unknown: {}\n{}", shortened(error), next_step), true};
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

std::string stored_text(std::string_view name, const RouteResponse& response,
                        const CallContext& context) {
  if (!response.is_replayed()) return fmt::format("Stored as write {}", name);
  return context.retry_names_original
             ? fmt::format("Stored as write {} by an earlier call with this key", name)
             : "Stored by an earlier call with this key. History has its name.";
}

ToolResult schema_result(const Tool& tool, const RouteResponse& response, const Rights& rights) {
  const Result<std::string> text = schema_text(view_of(response.closed_start()), rights);
  if (!text.ok()) return refused_call(tool, text.error().text());
  ToolResult result;
  add_within_limit(result.text, tool, *text, response.is_cut());
  return result;
}

}  // namespace

ToolResult refused_call(const Tool& tool, std::string_view why) {
  ToolResult result{shortened(why), true};
  if (tool.changes_data()) add_line(result.text, "This call stored nothing.");
  add_line(result.text, next_step_after(why));
  return result;
}

ToolResult result_of(const Tool& tool, const RouteResponse& response, const CallContext& context) {
  const Bytes outline_json = response.outline();
  const JsonView outline = view_of(outline_json);
  const std::string error = first_error(response, outline);
  ToolResult result;
  if (const std::string name = stored_name(tool, response, outline); !name.empty()) {
    result.text = stored_text(name, response, context);
    // An error that only some members may have, as in a read of `dbstat`, undoes nothing.
    if (!error.empty()) add_line(result.text, "Do not repeat it, despite: " + shortened(error));
    if (has_lost_session(outline)) {
      add_line(result.text,
               "Its PRAGMA settings and temporary tables do not apply to later calls.");
    }
  } else if (!error.empty()) {
    if (tool.changes_data() && is_outcome_unknown(response, outline)) {
      return unknown_outcome(tool, response, error);
    }
    const bool has_reached_log = response.status() == 200 || response.status() == 422;
    result = failed_call(tool, response, error, context.has_key && !has_reached_log);
    // The counts of a write that was rolled back would mislead.
    const bool has_other_rows = tool.id == Tool::kQuery && outline["results"].elements().size() > 1;
    if (!has_other_rows && !outline["conflicts"].has_value()) return result;
  } else if (tool.id == Tool::kSchema) {
    return schema_result(tool, response, context.rights);
  } else if (tool.changes_data()) {
    result.text = "This call had nothing to store.";
  }
  add_body(result.text, tool, response, outline);
  return result;
}

}  // namespace rqlite::mcp
