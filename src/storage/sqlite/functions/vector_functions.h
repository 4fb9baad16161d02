#pragma once

#include <span>

#include "storage/sqlite/functions/vector_index.h"

struct sqlite3;
struct sqlite3_context;
struct sqlite3_value;

namespace rqlite::sqlite {

struct ScalarFunction {
  const char* name;
  int arguments;  // -1: any number
  void (*call)(sqlite3_context*, int, sqlite3_value**);
};

// libSQL's functions for vectors. All are deterministic and harmless. The meter counts the bytes of
// their arguments and results, and their time grows no faster.
std::span<const ScalarFunction> vector_functions();

// The vector in an SQL value. The result views that value, or `parsed` for a text.
Result<Vector> vector_in(sqlite3_value* value, Bytes& parsed,
                         Vector::Type type_of_text = Vector::Type::kFloat32);

// Fails unless the table can have this index.
Result<VectorColumn> column_of(sqlite3* database, const VectorIndex& index);

}  // namespace rqlite::sqlite
