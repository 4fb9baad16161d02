#include <fmt/format.h>

#include <utility>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "tools/output/sql_literal.h"
#include "tools/shell/commands.h"
#include "tools/shell/json_document.h"
#include "tools/shell/script_client.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"

namespace rqlite::shell {
namespace {

// Writes the object at `url`, or only its member `key`.
Status show_object(Session& session, std::string url, const std::string& key = "") {
  const Result<JsonDocument> object = json_in(session.request({.url = std::move(url)}));
  if (!object.ok()) return object.error();
  NamedValues members = sorted_members(*object);
  if (!key.empty()) std::erase_if(members, [&](const auto& each) { return each.first != key; });
  if (!key.empty() && members.empty()) session.console().explain("There is no key " + key);
  session.say(key_value_text(members));
  return {};
}

Bytes json_with_id(const std::string& id) {
  JsonMembers members;
  members.add("id", id);
  return members.to_json();
}

// The end of a WHERE clause that limits a query to the name in `argument`, in any case, or to those
// that match if it has a `%`; empty without an argument.
std::string condition(const std::string& column, const std::string& argument) {
  if (argument.empty()) return "";
  const std::string name = single_name(argument);
  const bool is_pattern = name.find('%') != std::string::npos;
  return " AND " + column + (is_pattern ? " LIKE " : " COLLATE NOCASE = ") +
         output::text_literal(name);
}

const curl::Headers kJsonBody{{"Content-Type", "application/json"}};

std::string error_in(const Bytes& body) {
  const Result<JsonDocument> json = JsonDocument::parse(body);
  return json.ok() ? text_of((*json)["error"]) : std::string(trimmed(body));
}

// `action` is also the route.
Status change_member(Session& session, const std::string& method, const std::string& action,
                     const std::string& id) {
  if (id.empty()) return invalid("please specify the ID of the node to " + action);
  const Result<curl::Response> response = session.request_any(
      {.method = method, .url = action, .headers = kJsonBody, .body = json_with_id(id)});
  if (!response.ok()) return response.error();
  if (response->status != 200) {
    const std::string why = error_in(response->body);
    const std::string error = "server responded with: " + status_text(response->status);
    if (action != "remove" && !why.empty()) return {Code::kFailed, error + ": " + why};
    session.console().give_reason(why);
    return {Code::kFailed, error};
  }
  session.console().give_reason(response->header("X-Rqlite-Warning").value_or(""));
  return {};
}

}  // namespace

Status show_expvar(Session& session, const std::string& argument) {
  return show_object(session, "debug/vars", argument);
}

Status show_status(Session& session, const std::string& argument) {
  return show_object(session, "status", argument);
}

Status show_nodes(Session& session, const std::string& argument) {
  return show_object(session, argument.empty() ? "nodes" : "nodes?nonvoters");
}

Status show_leader(Session& session, const std::string& /*argument*/) {
  const Result<JsonDocument> nodes = json_in(session.request({.url = "nodes"}));
  if (!nodes.ok()) return nodes.error();
  for (const auto& [id, node] : sorted_members(*nodes)) {
    if (text_of(node["leader"]) != "true") continue;
    session.say(key_value_text(sorted_members(node)));
    return {};
  }
  return {Code::kNoLeader, "no leader found"};
}

Status show_extensions(Session& session, const std::string& /*argument*/) {
  const Result<JsonDocument> extensions =
      json_in(session.request({.url = "status?key=extensions"}));
  if (!extensions.ok()) return extensions.error();
  for (const JsonView each : (*extensions)["names"].elements()) session.say(text_of(each) + "\n");
  return {};
}

Status show_tables(Session& session, const std::string& argument) {
  return session.run_query("SELECT name FROM sqlite_master WHERE type = 'table'" +
                           condition("name", argument) + " ORDER BY name");
}

Status show_indexes(Session& session, const std::string& argument) {
  return session.run_query("SELECT sql FROM sqlite_master WHERE type = 'index'" +
                           condition("tbl_name", argument));
}

Status show_schema(Session& session, const std::string& argument) {
  return session.run_query("SELECT sql FROM sqlite_master WHERE sql IS NOT NULL" +
                           condition("tbl_name", argument) + " ORDER BY rowid");
}

Status describe_table(Session& session, const std::string& argument) {
  if (argument.empty()) {
    return session.run_query(
        "SELECT name, type FROM sqlite_master WHERE type IN ('table', 'view') ORDER BY name");
  }
  return session.run_query(
      "SELECT name, type, iif(\"notnull\", 'NOT NULL', '') AS \"null\", ifnull(dflt_value, '') AS "
      "\"default\", "
      "iif(pk, 'PRIMARY KEY', '') AS \"key\" FROM pragma_table_xinfo(" +
      output::text_literal(single_name(argument)) + ") WHERE hidden <> 1");
}

Status check_ready(Session& session, const std::string& /*argument*/) {
  const Result<curl::Response> response = session.node().send({.url = "readyz"});
  if (!response.ok()) return response.error();
  const bool is_ready = response->status == 200;
  session.say(is_ready ? "ready\n" : "not ready\n");
  if (!is_ready) session.set_failed();
  return {};
}

Status reap_snapshots(Session& session, const std::string& /*argument*/) {
  const Result<JsonDocument> counts = json_in(session.request({.method = "POST", .url = "reap"}));
  if (!counts.ok()) return counts.error();
  session.say(fmt::format("snapshots reaped: {}, WALs checkpointed: {}\n",
                          count_of((*counts)["snapshots_reaped"]),
                          count_of((*counts)["wals_checkpointed"])));
  return {};
}

Status remove_node(Session& session, const std::string& argument) {
  return change_member(session, "DELETE", "remove", argument);
}

Status promote_node(Session& session, const std::string& argument) {
  return change_member(session, "POST", "promote", argument);
}

Status demote_node(Session& session, const std::string& argument) {
  return change_member(session, "POST", "demote", argument);
}

Status take_snapshot(Session& session, const std::string& argument) {
  if (!argument.empty() && !to_number(argument)) {
    return invalid("invalid trailing logs value: " + argument);
  }
  const std::string entries = argument.empty() ? "0" : argument;
  return session.request({.method = "POST", .url = "snapshot?trailing_logs=" + entries}).status();
}

Status change_leader(Session& session, const std::string& argument) {
  curl::Request request{.method = "POST", .url = "leader?wait=true"};
  if (!argument.empty()) {
    request.headers = kJsonBody;
    request.body = json_with_id(argument);
  }
  const Result<curl::Response> response = session.request_any(std::move(request));
  if (!response.ok() || response->status == 200) return response.status();
  return refusal(response->status, error_in(response->body));
}

}  // namespace rqlite::shell
