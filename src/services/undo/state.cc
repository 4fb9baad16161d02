#include "services/undo/state.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/undo/commit/staging.h"

namespace rqlite::undo {

bool mentions(std::string_view text, std::string_view word) {
  sql::Scanner scanner(text);
  for (auto token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (token.size() >= word.size() && equal_ignoring_case(sql::unquoted(token), word)) return true;
  }
  return false;
}

State::State(sqlite::Connection& connection, Attempt& attempt) : Database(connection, attempt) {
  for (Cursor each = query("SELECT type, name, tbl_name, sql, rowid FROM main.sqlite_schema "
                           "WHERE sql IS NOT NULL ORDER BY rowid");
       each.next();) {
    objects_.push_back(
        {each.text(0), each.text(1), to_lower(each.text(2)), each.text(3), each.integer(4)});
  }
  Names shadows;
  for (Cursor each = query("PRAGMA main.table_list"); each.next();) {
    const std::string name = to_lower(each.text(1));
    if (each.text(2) == "shadow") shadows.insert(name);
    options_[name] = {each.text(2) == "virtual", each.integer(4) == 0, each.integer(5) != 0};
  }
  // SQLite goes by the name alone, but the content of a full-text index can be a user's table.
  for (const Object& each : objects_) {
    if (!each.is_table() || !shadows.contains(each.owner + "_content")) continue;
    shadows.erase(read_table(*this, each.name, each.sql, options_[each.owner]).content);
  }
  std::erase_if(objects_, [&shadows](const Object& each) {
    return each.owner.starts_with("sqlite_") || shadows.contains(each.owner) ||
           is_staging_name(each.owner);
  });
  for (const std::string name : {"user_version", "application_id"}) {
    objects_.push_back(
        {"pragma", name, "sqlite_", fmt::format("PRAGMA {} = {}", name, number("PRAGMA " + name))});
  }
  for (const Object& each : objects_) by_name_[{each.type, to_lower(each.name)}] = &each;
  if (!has_sequences()) return;
  for (Cursor each = query("SELECT name, seq FROM main.sqlite_sequence "
                           "WHERE typeof(seq) = 'integer'");
       each.next();) {
    sequences_.emplace(each.text(0), each.integer(1));
  }
}

const Object* State::find(const std::string& type, std::string_view name) const {
  const auto found = by_name_.find({type, to_lower(name)});
  return found == by_name_.end() ? nullptr : found->second;
}

const Object* State::owner(std::string_view name) const {
  const Object* found = find("table", name);
  return found != nullptr ? found : find("view", name);
}

bool State::has(const Object& object) const {
  const Object* own = find(object);
  return own != nullptr && own->sql == object.sql;
}

bool State::is_virtual(const Object& object) const {
  const auto found = options_.find(object.owner);
  return object.is_table() && found != options_.end() && found->second.is_virtual;
}

const Table* State::table(std::string_view name) {
  const Object* object = find("table", name);
  if (object == nullptr) return nullptr;
  const auto [at, is_new] = tables_.try_emplace(object->owner);
  if (is_new) at->second = read_table(*this, object->name, object->sql, options_[object->owner]);
  return &at->second;
}

const std::vector<State::Child>& State::children_of(std::string_view parent) {
  if (children_.empty()) {
    for (const Object& each : objects_) {
      if (!each.is_table() || !mentions(each.sql, "references")) continue;
      const Table* child = table(each.name);
      for (const ForeignKey& link : child->foreign_keys) {
        children_[link.parent].push_back({child, &link});
      }
    }
  }
  return children_[to_lower(parent)];
}

Names State::descendants_of(std::string_view table) {
  Names all;
  for (std::vector<std::string_view> parents{table}; !parents.empty();) {
    const std::vector<Child>& children = children_of(parents.back());
    parents.pop_back();
    for (const Child& child : children) {
      if (all.insert(to_lower(child.table->name)).second) parents.emplace_back(child.table->name);
    }
  }
  return all;
}

}  // namespace rqlite::undo
