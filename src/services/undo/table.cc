#include "services/undo/table.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::undo {
namespace {

// SQLite allows 2,000, and statements here add a few.
constexpr std::size_t kColumnsMax = 1996;

Cursor pragma(Database& database, std::string_view name, std::string_view argument) {
  return database.query(fmt::format("PRAGMA main.{}({})", name, sql::quoted_name(argument)));
}

// "Datatypes In SQLite", 3.1.
std::string affinity_of(const std::string& type) {
  const auto has = [&type](const char* part) { return type.find(part) != std::string::npos; };
  if (has("int")) return "NUMERIC";
  if (has("char") || has("clob") || has("text")) return "TEXT";
  if (has("blob") || type.empty()) return "BLOB";
  return has("real") || has("floa") || has("doub") ? "REAL" : "NUMERIC";
}

void refuse_table(Table& table, std::string why) {
  table.kind = Table::Kind::kUnsupported;
  table.why_unsupported = std::move(why);
}

// SQLite stores the definition as "CREATE VIRTUAL TABLE <name> USING <module>(<arguments>)".
void read_module(Table& table, const std::string& definition) {
  constexpr std::size_t kModuleAt = 5;
  std::vector<std::string> tokens;
  sql::Scanner scanner(definition);
  for (auto each = scanner.next(); !each.empty(); each = scanner.next()) {
    tokens.push_back(to_lower(each));
  }
  if (tokens.size() > kModuleAt) table.module = sql::unquoted(tokens[kModuleAt]);
  static const std::set<std::string> kComputed{"fts5vocab", "fts4aux", "fts3tokenize", "dbstat"};
  static const std::set<std::string> kPlain{"fts3", "rtree", "rtree_i32", "geopoly"};
  table.kind = kComputed.contains(table.module) ? Table::Kind::kComputed : Table::Kind::kVirtual;
  if (table.kind == Table::Kind::kComputed || kPlain.contains(table.module)) return;
  if (table.module != "fts4" && table.module != "fts5") {
    return refuse_table(table, "undo does not know the module " + table.module);
  }
  bool has_languages = false;
  for (std::size_t i = kModuleAt + 1; i + 2 < tokens.size(); i++) {
    if (tokens[i + 1] != "=") continue;
    const bool is_empty = tokens[i + 2] == "," || tokens[i + 2] == ")";
    const std::string value = is_empty ? "" : sql::unquoted(tokens[i + 2]);
    // FTS5 accepts the beginning of an option's name.
    const auto is = [&](std::string_view option) { return option.starts_with(tokens[i]); };
    if (is("content")) {
      if (value.empty()) return refuse_table(table, "it is a full-text index without content");
      table.kind = Table::Kind::kExternalContent;
      table.content = value;
      return;
    }
    has_languages |= (is("languageid") || is("locale")) && value != "0";
  }
  if (has_languages) refuse_table(table, "its columns do not show the language of its rows");
}

// Returns a column of the primary key.
std::optional<std::size_t> read_columns(Database& database, Table& table, bool is_strict) {
  std::optional<std::size_t> key;
  for (Cursor each = pragma(database, "table_xinfo", table.name); each.next();) {
    const std::int64_t hidden = each.integer(6);
    if (hidden == 1) continue;  // a virtual table's
    std::string type = table.module.empty() ? each.text(2) : "";
    if (is_strict && equal_ignoring_case(type, "any")) type.clear();
    table.columns.push_back({each.text(1), affinity_of(to_lower(type)),
                             each.is_null(4) ? "NULL" : each.text(4), hidden != 0, type});
    if (each.integer(5) > 0) key = table.columns.size() - 1;
  }
  return key;
}

// Returns false if columns hide all names of the rowid.
bool add_rowid(Table& table) {
  for (const char* name : {"rowid", "_rowid_", "oid"}) {
    if (table.find(name)) continue;
    table.columns.insert(table.columns.begin(), {name, "NUMERIC"});
    return true;
  }
  return false;
}

// Returns whether one of them is that of the primary key.
bool list_indexes(Database& database, Table& table) {
  std::multimap<int, Index> by_origin;
  for (Cursor each = pragma(database, "index_list", table.name); each.next();) {
    const int origin = each.text(3) == "pk" ? 0 : each.text(3) == "u" ? 1 : 2;
    by_origin.emplace(origin, Index{each.text(1), {}, each.integer(2) != 0, each.integer(4) == 0});
  }
  for (auto& [origin, index] : by_origin) table.indexes.push_back(std::move(index));
  return by_origin.contains(0);
}

void read_index(Database& database, const Table& table, Index& index) {
  Cursor each = pragma(database, "index_xinfo", index.name);
  while (each.next() && each.integer(5) != 0) {
    if (each.integer(1) < 0) {
      index.is_plain = false;
      return;
    }
    index.key.columns.push_back(static_cast<std::size_t>(each.integer(1)) +
                                (table.has_hidden_rowid ? 1 : 0));
    index.key.collations.push_back(to_lower(each.text(4)));
  }
}

void read_foreign_keys(Database& database, Table& table) {
  for (Cursor each = pragma(database, "foreign_key_list", table.name); each.next();) {
    if (each.integer(1) == 0) table.foreign_keys.push_back({{}, to_lower(each.text(2)), {}});
    ForeignKey& link = table.foreign_keys.back();
    link.columns.push_back(table.find(each.text(3)).value_or(0));
    if (!each.is_null(4)) link.parent_columns.push_back(each.text(4));
  }
}

void set_rowid_key(Table& table, std::size_t column) {
  table.key_is_rowid = true;
  table.key = Key::binary(column);
  table.indexes.insert(table.indexes.begin(), {"", table.key, true});
}

void read_ordinary(Database& database, Table& table, const TableOptions& options) {
  const std::optional<std::size_t> key_column = read_columns(database, table, options.is_strict);
  const bool has_key_index = list_indexes(database, table);
  const bool has_alias = key_column && !has_key_index;
  table.has_hidden_rowid = options.has_rowid && !has_alias && add_rowid(table);
  for (Index& index : table.indexes) read_index(database, table, index);
  if (has_key_index) table.key = table.indexes.front().key;
  if (has_alias) set_rowid_key(table, *key_column);
  read_foreign_keys(database, table);
}

}  // namespace

bool overlap(const Columns& a, const Columns& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

bool Index::makes_unique(const Columns& columns) const {
  return is_unique && is_plain && std::ranges::is_permutation(key.columns, columns);
}

std::size_t Index::searched_columns(const Key& wanted) const {
  std::set<std::size_t> searched;
  for (std::size_t i = 0; is_plain && i < key.columns.size(); i++) {
    const auto at = static_cast<std::size_t>(std::ranges::find(wanted.columns, key.columns[i]) -
                                             wanted.columns.begin());
    if (at == wanted.columns.size() || key.collations[i] != wanted.collations[at]) break;
    searched.insert(at);
  }
  return searched.size();
}

bool Index::serves(const Key& wanted) const {
  const std::size_t count = searched_columns(wanted);
  return count > 0 &&
         (count == wanted.columns.size() || (is_unique && count == key.columns.size()));
}

Columns Table::locator() const {
  Columns all = key.columns;
  if (has_hidden_rowid) all.push_back(0);
  return all;
}

Columns Table::visible() const {
  Columns all;
  for (std::size_t i = has_hidden_rowid ? 1 : 0; i < columns.size(); i++) all.push_back(i);
  return all;
}

std::optional<std::size_t> Table::find(std::string_view column) const {
  for (std::size_t i = 0; i < columns.size(); i++) {
    if (equal_ignoring_case(columns[i].name, column)) return i;
  }
  return std::nullopt;
}

std::optional<Columns> Table::find(const Table& other, const Columns& positions) const {
  Columns found;
  for (const std::size_t each : positions) {
    const std::optional<std::size_t> own = find(other.columns[each].name);
    if (!own) return std::nullopt;
    found.push_back(*own);
  }
  return found;
}

const ForeignKey* Table::counterpart(const Table& other, const ForeignKey& link) const {
  const ForeignKey* found = nullptr;
  for (const ForeignKey& each : foreign_keys) {
    if (each.columns != find(other, link.columns)) continue;
    if (each.parent == link.parent && each.parent_columns == link.parent_columns) return &each;
    if (found == nullptr || each.parent == link.parent) found = &each;
  }
  return found;
}

std::optional<Key> Table::parent_key(const ForeignKey& link) const {
  if (link.parent_columns.empty()) {
    return key.columns.size() == link.columns.size() ? std::optional(key) : std::nullopt;
  }
  Key found;
  for (const std::string& column : link.parent_columns) {
    const std::optional<std::size_t> at = find(column);
    if (!at) return std::nullopt;
    found.columns.push_back(*at);
    found.collations.emplace_back("binary");
  }
  const auto index = std::ranges::find_if(
      indexes, [&found](const Index& each) { return each.makes_unique(found.columns); });
  for (std::size_t i = 0; index != indexes.end() && i < found.columns.size(); i++) {
    const auto at = std::ranges::find(found.columns, index->key.columns[i]) - found.columns.begin();
    found.collations[static_cast<std::size_t>(at)] = index->key.collations[i];
  }
  return found;
}

bool Table::has_id_in_key_of(const ForeignKey& link) const {
  const std::optional<Key> found = parent_key(link);
  return key_is_rowid && found && std::ranges::count(found->columns, key.columns.front()) > 0;
}

bool Table::is_unique(const Columns& positions) const {
  return std::ranges::any_of(indexes,
                             [&](const Index& each) { return each.makes_unique(positions); });
}

std::vector<Key> Table::own_keys() const {
  std::vector<Key> keys;
  for (const Index& index : indexes) {
    const auto is_on_key = [&index](const ForeignKey& link) {
      return index.makes_unique(link.columns);
    };
    if (index.is_unique && index.is_plain && std::ranges::none_of(foreign_keys, is_on_key)) {
      keys.push_back(index.key);
    }
  }
  return keys;
}

bool Table::is_any_generated(const Columns& positions) const {
  return std::ranges::any_of(positions,
                             [this](std::size_t each) { return columns[each].is_generated; });
}

std::set<std::size_t> Table::columns_fixed_by(const Key& found_by) const {
  std::set<std::size_t> fixed(key.columns.begin(), key.columns.end());
  fixed.insert(found_by.columns.begin(), found_by.columns.end());
  for (const ForeignKey& link : foreign_keys) {
    if (is_any_generated(link.columns) || is_any_generated(found_by.columns)) {
      fixed.insert(link.columns.begin(), link.columns.end());
    }
  }
  return fixed;
}

bool Table::may_pass_on(const ForeignKey& link, const Key& found_by) const {
  const std::set<std::size_t> fixed = columns_fixed_by(found_by);
  return overlap(link.columns, Columns(fixed.begin(), fixed.end()));
}

bool Table::extends(const Table& earlier, bool in_any_order) const {
  for (std::size_t i = 0; i < earlier.columns.size(); i++) {
    const Column& was = earlier.columns[i];
    const std::optional<std::size_t> at = find(was.name);
    if (!at || (*at != i && (!in_any_order || (has_hidden_rowid && i == 0)))) return false;
    const Column& is = columns[*at];
    if (is.affinity != was.affinity || is.is_generated != was.is_generated) return false;
  }
  return kind == earlier.kind && module == earlier.module &&
         has_hidden_rowid == earlier.has_hidden_rowid && has_same_primary_key(earlier, *this);
}

bool is_same_key(const Table& was, const Key& old_key, const Table& is, const Key& key) {
  const auto is_same_column = [&](std::size_t old_column, std::size_t column) {
    return equal_ignoring_case(was.columns[old_column].name, is.columns[column].name) &&
           was.columns[old_column].affinity == is.columns[column].affinity;
  };
  return old_key.collations == key.collations &&
         std::ranges::equal(old_key.columns, key.columns, is_same_column);
}

Table read_table(Database& database, const std::string& name, const std::string& definition,
                 const TableOptions& options) {
  Table table{.name = name};
  if (options.is_virtual) {
    read_module(table, definition);
    if (!table.has_rows()) return table;
    read_columns(database, table, false);
    // The first column of an R-tree is its rowid.
    if (table.module.starts_with("rtree") || add_rowid(table)) set_rowid_key(table, 0);
  } else {
    read_ordinary(database, table, options);
  }
  if (table.key.columns.empty() && !table.has_hidden_rowid) {
    refuse_table(table, "it has no primary key, and its columns hide the rowid");
  }
  if (table.visible().size() > kColumnsMax) {
    refuse_table(table, fmt::format("it has more than {} columns", kColumnsMax));
  }
  if (!database.attempt().ok()) return {.name = name, .kind = Table::Kind::kUnsupported};
  return table;
}

}  // namespace rqlite::undo
