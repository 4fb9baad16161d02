#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/database.h"

namespace rqlite::undo {

struct Column {
  std::string name;
  std::string affinity;              // TEXT, NUMERIC (also for INTEGER), REAL or BLOB
  std::string default_sql = "NULL";  // as in the definition
  bool is_generated = false;
  std::string type = {};  // gives a column of a table that is not STRICT the same affinity
};

// Positions in Table::columns.
using Columns = std::vector<std::size_t>;

bool overlap(const Columns& a, const Columns& b);

// Columns, and how their values are compared.
struct Key {
  Columns columns;
  std::vector<std::string> collations;

  static Key binary(std::size_t column) { return {{column}, {"binary"}}; }
  friend bool operator==(const Key&, const Key&) = default;
};

struct Index {
  std::string name;  // empty for the rowid
  Key key;           // up to the first expression
  bool is_unique = false;
  bool is_plain = true;  // neither partial nor with expressions

  [[nodiscard]] bool makes_unique(const Columns& columns) const;
  // How many columns of `wanted` a search can use.
  [[nodiscard]] std::size_t searched_columns(const Key& wanted) const;
  // Whether such a search reads hardly more rows than it finds. A part of a key, such as a tenant,
  // may select most of the table.
  [[nodiscard]] bool serves(const Key& wanted) const;
};

struct ForeignKey {
  Columns columns;
  std::string parent;                       // in lower case
  std::vector<std::string> parent_columns;  // empty: its primary key
};

// What an undo must know of a table, as SQLite reports it.
struct Table {
  enum class Kind : std::uint8_t {
    kOrdinary,
    kVirtual,          // its columns show all that it stores
    kExternalContent,  // a full-text index of the table `content`
    kComputed,         // a virtual table that stores nothing
    kUnsupported,      // see `why_unsupported`
  };

  std::string name;
  Kind kind = Kind::kOrdinary;
  std::string module = {};
  std::string content = {};
  std::string why_unsupported = {};

  // The rest is set only if has_rows().
  std::vector<Column> columns = {};
  // The first column is the rowid, and no part of the primary key. VACUUM and REPLACE can change
  // it.
  bool has_hidden_rowid = false;
  bool key_is_rowid = false;
  Key key = {};                     // the primary key, if there is one
  std::vector<Index> indexes = {};  // that of the primary key first
  std::vector<ForeignKey> foreign_keys = {};

  [[nodiscard]] bool has_rows() const { return kind == Kind::kOrdinary || kind == Kind::kVirtual; }
  // The primary key, or else the rowid.
  [[nodiscard]] Key identity() const { return key.columns.empty() ? Key::binary(0) : key; }
  // The primary key, and then a hidden rowid, which tells apart rows with NULL in that key.
  [[nodiscard]] Columns locator() const;
  // Such rows have no value by which to tell one holder of an id from another.
  [[nodiscard]] bool has_only_ids() const { return key_is_rowid && columns.size() == 1; }
  // All columns but a hidden rowid.
  [[nodiscard]] Columns visible() const;
  [[nodiscard]] std::optional<std::size_t> find(std::string_view column) const;
  // The columns with the names that `positions` have in `other`; nullopt if one is missing.
  [[nodiscard]] std::optional<Columns> find(const Table& other, const Columns& positions) const;
  // The foreign key with the columns that `link` has in `other`. Its parent may differ. Null: none.
  [[nodiscard]] const ForeignKey* counterpart(const Table& other, const ForeignKey& link) const;
  // The columns of this table that `link` refers to; nullopt if it has no such columns.
  [[nodiscard]] std::optional<Key> parent_key(const ForeignKey& link) const;
  // Whether its INTEGER PRIMARY KEY is among them.
  [[nodiscard]] bool has_id_in_key_of(const ForeignKey& link) const;
  [[nodiscard]] bool is_unique(const Columns& positions) const;
  // The unique keys whose values come from this table: no foreign key consists of their columns.
  [[nodiscard]] std::vector<Key> own_keys() const;
  [[nodiscard]] bool is_any_generated(const Columns& positions) const;
  // The columns whose values follow from the primary key and `found_by`. A row with the same keys
  // means the same only while the parents in these columns stay the same. A generated column may
  // follow from any other.
  [[nodiscard]] std::set<std::size_t> columns_fixed_by(const Key& found_by) const;
  // Whether `link` has one of these columns.
  [[nodiscard]] bool may_pass_on(const ForeignKey& link, const Key& found_by) const;
  // Whether ADD COLUMN has brought this column since `earlier`.
  [[nodiscard]] bool has_added(std::size_t column, const Table& earlier) const {
    return column >= earlier.columns.size() && extends(earlier);
  }
  // Whether it is `earlier`, at most with more columns at its end and other constraints.
  [[nodiscard]] bool extends(const Table& earlier, bool in_any_order = false) const;
  [[nodiscard]] bool is_wider_than(const Table& other) const {
    return module.empty() && columns.size() > other.columns.size() && extends(other, true);
  }
};

// Whether both keys have columns of the same names, which compare alike.
bool is_same_key(const Table& was, const Key& old_key, const Table& is, const Key& key);
// The same for their primary keys. Either both are the rowid, or neither is.
inline bool has_same_primary_key(const Table& was, const Table& is) {
  return was.key_is_rowid == is.key_is_rowid && is_same_key(was, was.key, is, is.key);
}

// From PRAGMA table_list.
struct TableOptions {
  bool is_virtual = false;
  bool has_rowid = true;
  bool is_strict = false;
};

Table read_table(Database& database, const std::string& name, const std::string& definition,
                 const TableOptions& options);

}  // namespace rqlite::undo
