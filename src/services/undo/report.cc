#include "services/undo/report.h"

namespace rqlite::undo {
namespace {

Bytes json_of(const Report::Rows& rows) {
  JsonMembers json;
  json.add("table", rows.table);
  json.add_json("restore", std::to_string(rows.restore));
  json.add_json("revert", std::to_string(rows.revert));
  json.add_json("remove", std::to_string(rows.remove));
  json.add_json("conflicts", std::to_string(rows.conflicts));
  if (rows.changed_since > 0) json.add_json("changed_since", std::to_string(rows.changed_since));
  return json.to_json();
}

Bytes json_of(const Report::SchemaAction& action) {
  JsonMembers json;
  json.add("action", action.action);
  json.add("type", action.type);
  json.add("name", action.name);
  return json.to_json();
}

Bytes json_of(const Conflict& conflict) {
  JsonMembers json;
  json.add("table", conflict.table);
  json.add("key", conflict.key);
  json.add("reason", conflict.reason);
  if (!conflict.before.empty()) json.add_json("before", conflict.before);
  if (!conflict.after.empty()) json.add_json("after", conflict.after);
  if (!conflict.now.empty()) json.add_json("now", conflict.now);
  return json.to_json();
}

Bytes json_of(const std::string& text) {
  Bytes json;
  append_json_string(json, text);
  return json;
}

template <typename T>
Bytes json_array(const std::vector<T>& all) {
  Bytes json;
  append_json_list(json, all, [&json](const T& each) { json += json_of(each); });
  return json;
}

}  // namespace

void Report::add_to(JsonMembers& json) const {
  json.add_json("tables", json_array(tables));
  json.add_json("schema", json_array(schema));
  json.add_json("conflict_count", std::to_string(conflict_count));
  json.add_json("conflicts", json_array(conflicts));
  json.add_json("warnings", json_array(warnings));
  if (!undone_by.empty()) json.add("undone_by", undone_by);
}

}  // namespace rqlite::undo
