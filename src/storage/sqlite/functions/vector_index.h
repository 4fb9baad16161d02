#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "storage/sqlite/functions/vector.h"

namespace rqlite::sqlite {

// libSQL's CREATE INDEX … ON table (libsql_vector_idx(column, 'setting'…)) WHERE condition. Here it
// is an ordinary index of an expression that is always NULL, and searches scan the table.
struct VectorIndex {
  std::string table;
  std::string column;
  bool is_euclidean = false;
  std::string condition = "1";

  // Nullopt if `sql` is another statement. Precondition for any meaning: SQLite can parse it.
  static Result<std::optional<VectorIndex>> parse(std::string_view sql);
};

// What a declared type such as F32_BLOB(384) allows.
struct VectorColumn {
  Vector::Type type;
  std::size_t dimensions;

  static Result<VectorColumn> parse(std::string_view declared_type);
  // `use` is "insert" or "search", for the error.
  [[nodiscard]] Status check(const Vector& vector, std::string_view use) const;
};

}  // namespace rqlite::sqlite
