#include "api/mcp/tools.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rqlite::mcp {

using json::JsonTree;

namespace {

using enum Argument::Type;

constexpr Argument kSql{"sql", kText, true, "SQLite statements, separated by semicolons."};
constexpr Argument kParams{"params", kValues, false,
                           "The values for the ? placeholders of a single statement, such as [7, "
                           "\"Ann\", null]. A string such as x'00ff' is a BLOB."};
constexpr Argument kWriteName{"write", kText, true,
                              "The name from write or history, such as 4711 or 4711.37. A range "
                              "such as 4711-4720 covers only your own calls of write."};
constexpr Argument kRangeUser{"user", kText, false,
                              "For a range: take the writes of this user, and not yours."};
constexpr Argument kWholeRows{
    "whole_rows", kSwitch, false,
    "A row that has changed since in any column is a conflict, and stays as it is."};

constexpr std::array kOfSchema{Argument{"table", kText, false, "Show only this table or view."}};
constexpr std::array kOfQuery{kSql, kParams};
constexpr std::array kOfWrite{
    kSql, kParams,
    Argument{"key", kText, false,
             "A new unique text without spaces, such as a UUID. If you repeat the call with the "
             "same key, the write is stored only once."}};
constexpr std::array kOfHistory{
    Argument{"table", kText, false, "Only writes that can change this table."},
    Argument{"user", kText, false, "Only writes of this user."},
    Argument{"since", kText, false, "An age such as 10m or 2d, or a time in RFC 3339."},
    Argument{"min_rows", kCount, false, "Only writes that have changed at least this many rows."},
    Argument{"from", kText, false, "The name of a write: only this one and older ones."},
    Argument{"limit", kCount, false, "At most this many writes."}};
constexpr std::array kOfPreview{kWriteName, kRangeUser, kWholeRows};
constexpr std::array kOfUndo{
    kWriteName, kRangeUser, kWholeRows,
    Argument{"skip", kCount, false,
             "Accept this many conflicts, and undo the rest. The default is 0."}};

constexpr std::string_view kReadParameters = "verbatim&errors=v1&db_timeout=10s";
constexpr std::string_view kToRead = "the permission query or limited";
constexpr std::string_view kToWrite = "the permissions query and execute, or limited";
constexpr std::string_view kToSeeHistory = "the permission history";
constexpr std::string_view kSelectLess = "Add a LIMIT or a WHERE, or select fewer columns.";
constexpr std::string_view kSeeConflicts = "conflict_count has the number of all conflicts.";

constexpr std::array<Tool, kToolCount> kTools{{
    {Tool::kSchema, "schema",
     "Shows the tables, views, indexes and triggers as SQL, your rights on each table, and how "
     "many rows one write may change (max_rows).",
     kOfSchema, "POST", "/db/query", kReadParameters, kToRead,
     "Call schema for one table, or query sqlite_schema."},
    {Tool::kQuery, "query",
     "Runs SQL that only reads, and returns the rows as JSON. Use hex() for BLOBs. It stops after "
     "10 s, and a result has at most 10 KB, so use LIMIT.",
     kOfQuery, "POST", "/db/query", kReadParameters, kToRead, kSelectLess},
    {Tool::kDryRun, "dry_run",
     "Shows what write would do with this SQL, and stores nothing. `changes` counts the rows of "
     "each table, with those of triggers and cascades. `schema_changed` can also mean lost data. "
     "Add RETURNING or a SELECT to see the rows. It stops after 10 s.",
     kOfQuery, "POST", "/db/dry-run", "script&atomic&verbatim&errors=v1&db_timeout=10s", kToWrite,
     kSelectLess},
    // Not /db/request?transaction, where a COMMIT in the text stores a part of a failed request.
    {Tool::kWrite, "write",
     "Runs SQL that changes data or the schema, and returns the name of the write and the changed "
     "rows of each table. If a statement "
     "fails, nothing is stored. No transaction, temporary table or PRAGMA setting outlives the "
     "call. All other writes wait while it runs. Use dry_run before an UPDATE, DELETE, ALTER or "
     "DROP.",
     kOfWrite, "POST", "/db/script", "atomic&raft_index&verbatim&errors=v1", kToWrite,
     "Do not repeat the write: read the rows with query and a LIMIT."},
    {Tool::kHistory, "history",
     "Lists the writes of all clients, newest first, with name, time, user, tables and SQL.",
     kOfHistory, "GET", "/db/history", "", kToSeeHistory,
     "Go on with from, or select by table, user or min_rows."},
    {Tool::kPreviewUndo, "preview_undo",
     "Counts the deleted rows that undo would restore, the updated ones that it would revert and "
     "the inserted ones that it would remove. Lists conflicts with later writes. It changes "
     "nothing.",
     kOfPreview, "GET", "/db/undo/", "", kToSeeHistory, kSeeConflicts},
    {Tool::kUndo, "undo",
     "Takes back a write with its cascades and schema changes, and keeps all later writes. With "
     "more conflicts than `skip`, it changes nothing. Use preview_undo first.",
     kOfUndo, "POST", "/db/undo/", "", "the permissions history and execute", kSeeConflicts},
}};

JsonTree of_type(std::string_view type) {
  JsonTree schema;
  schema["type"] = type;
  return schema;
}

JsonTree schema_of(const Argument& argument) {
  JsonTree schema = of_type(argument.type == kCount    ? "integer"
                            : argument.type == kSwitch ? "boolean"
                            : argument.type == kValues ? "array"
                                                       : "string");
  if (argument.type == kValues) {
    schema["items"]["anyOf"] = JsonTree::array(
        {of_type("string"), of_type("number"), of_type("boolean"), of_type("null")});
  }
  schema["description"] = argument.description;
  return schema;
}

}  // namespace

const std::array<Tool, kToolCount>& all_tools() { return kTools; }

const Tool* find_tool(std::string_view name) {
  const auto* const found = std::ranges::find(kTools, name, &Tool::name);
  return found == kTools.end() ? nullptr : found;
}

JsonTree definition_of(const Tool& tool) {
  JsonTree input = of_type("object");
  input["properties"] = JsonTree::record();
  std::vector<JsonTree> required;
  for (const Argument& argument : tool.arguments) {
    input["properties"][argument.name] = schema_of(argument);
    if (argument.is_required) required.emplace_back(argument.name);
  }
  if (!required.empty()) input["required"] = JsonTree::array(std::move(required));
  input["additionalProperties"] = false;

  JsonTree definition = JsonTree::record();
  definition["name"] = tool.name;
  definition["description"] = tool.description;
  definition["inputSchema"] = std::move(input);
  definition["annotations"]["readOnlyHint"] = !tool.changes_data();
  definition["annotations"]["destructiveHint"] = tool.changes_data();
  definition["annotations"]["openWorldHint"] = false;
  return definition;
}

}  // namespace rqlite::mcp
