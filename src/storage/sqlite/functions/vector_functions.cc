#include "storage/sqlite/functions/vector_functions.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <array>
#include <string>

#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

using enum Vector::Type;
using Arguments = std::span<sqlite3_value*>;

template <Status (*kFunction)(sqlite3_context*, Arguments)>
void call(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const Status status = kFunction(context, {arguments, static_cast<std::size_t>(count)});
  if (status.code() == Code::kFailed) return sqlite3_result_error_nomem(context);
  if (!status.ok()) sqlite3_result_error(context, status.text().c_str(), -1);
}

template <Vector::Type kType>
Status convert(sqlite3_context* context, Arguments arguments) {
  Bytes parsed;
  const Result<Vector> vector = vector_in(arguments[0], parsed, kType);
  if (!vector.ok()) return vector.error();
  const Bytes blob = vector->to_blob(kType);
  sqlite3_result_blob64(context, blob.data(), blob.size(), SQLITE_TRANSIENT);
  return {};
}

Status refuse_compressed(sqlite3_context*, Arguments) { return invalid(kCompressedVectors); }

Status extract(sqlite3_context* context, Arguments arguments) {
  Bytes parsed;
  const Result<Vector> vector = vector_in(arguments[0], parsed);
  if (!vector.ok()) return vector.error();
  std::string text = "[";
  for (std::size_t i = 0; i < vector->dimensions(); i++) {
    std::array<char, 32> number{};
    // libSQL prints six digits, and no sign for zero.
    text +=
        sqlite3_snprintf(number.size(), number.data(), i > 0 ? ",%g" : "%g", vector->at(i) + 0.0);
  }
  text += ']';
  sqlite3_result_text64(context, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  return {};
}

template <float (*kDistance)(const Vector&, const Vector&)>
Status measure(sqlite3_context* context, Arguments arguments) {
  Bytes parsed_a, parsed_b;
  const Result<Vector> a = vector_in(arguments[0], parsed_a);
  if (!a.ok()) return a.error();
  const Result<Vector> b = vector_in(arguments[1], parsed_b);
  if (!b.ok()) return b.error();
  if (a->type != b->type) {
    return invalid(fmt::format("vector_distance: vectors must have the same type: {} != {}",
                               static_cast<int>(a->type), static_cast<int>(b->type)));
  }
  if (a->dimensions() != b->dimensions()) {
    return invalid(fmt::format("vector_distance: vectors must have the same length: {} != {}",
                               a->dimensions(), b->dimensions()));
  }
  sqlite3_result_double(context, kDistance(*a, *b));  // NaN becomes NULL
  return {};
}

// The declared type that the argument must have; null unless it enters an index. Any row must be
// able to leave one.
const char* type_to_check(sqlite3_context* context) {
  if (const char* type = rqlite_indexed_type(context)) return type;
  const char* sql = rqlite_calling_sql(context);
  const Result<std::optional<VectorIndex>> created = VectorIndex::parse(sql != nullptr ? sql : "");
  if (!created.ok() || !created->has_value()) return nullptr;
  return rqlite_declared_type(sqlite3_context_db_handle(context), (*created)->table.c_str(),
                              (*created)->column.c_str());
}

// One vector of another size would fail every search. The result is NULL.
Status check_indexed(sqlite3_context* context, Arguments arguments) {
  if (arguments.empty() || sqlite3_value_type(arguments[0]) == SQLITE_NULL) return {};
  const char* type = type_to_check(context);
  if (type == nullptr) return {};
  const Result<VectorColumn> column = VectorColumn::parse(type);
  if (!column.ok()) return column.error();
  Bytes parsed;
  const Result<Vector> vector = vector_in(arguments[0], parsed);
  return vector.ok() ? column->check(*vector, "insert") : vector.error();
}

constexpr auto kFunctions = std::to_array<ScalarFunction>({
    {"vector", 1, call<convert<kFloat32>>},
    {"vector32", 1, call<convert<kFloat32>>},
    {"vector64", 1, call<convert<kFloat64>>},
    {"vector16", 1, call<refuse_compressed>},
    {"vectorb16", 1, call<refuse_compressed>},
    {"vector8", 1, call<refuse_compressed>},
    {"vector1bit", 1, call<refuse_compressed>},
    {"vector_extract", 1, call<extract>},
    {"vector_distance_cos", 2, call<measure<cosine_distance>>},
    {"vector_distance_l2", 2, call<measure<euclidean_distance>>},
    {"libsql_vector_idx", -1, call<check_indexed>},
});

}  // namespace

std::span<const ScalarFunction> vector_functions() { return kFunctions; }

Result<Vector> vector_in(sqlite3_value* value, Bytes& parsed, Vector::Type type_of_text) {
  const int type = sqlite3_value_type(value);
  if (type != SQLITE_BLOB && type != SQLITE_TEXT) {
    return invalid(fmt::format("vector: unexpected value type: got {}, expected TEXT or BLOB",
                               type == SQLITE_NULL      ? "NULL"
                               : type == SQLITE_INTEGER ? "INTEGER"
                                                        : "FLOAT"));
  }
  const void* data = type == SQLITE_BLOB ? sqlite3_value_blob(value) : sqlite3_value_text(value);
  const auto size = static_cast<std::size_t>(sqlite3_value_bytes(value));
  if (data == nullptr && (size > 0 || type == SQLITE_TEXT)) {
    return Status(Code::kFailed, "out of memory");
  }
  const BytesView bytes(static_cast<const char*>(data), size);
  if (type == SQLITE_BLOB) return Vector::in_blob(bytes);
  Result<Bytes> blob = parse_vector(bytes, type_of_text);
  if (!blob.ok()) return blob.error();
  parsed = *std::move(blob);
  return Vector::in_blob(parsed);
}

Result<VectorColumn> column_of(sqlite3* database, const VectorIndex& index) {
  const char* type = rqlite_declared_type(database, index.table.c_str(), index.column.c_str());
  if (type == nullptr) return invalid("vector index: must be on a column of the main database");
  if (rqlite_single_key(database, index.table.c_str()) != nullptr) return VectorColumn::parse(type);
  return invalid("vector index: unsupported for tables without ROWID and composite primary key");
}

}  // namespace rqlite::sqlite
