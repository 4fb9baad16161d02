#include "storage/sqlite/functions/vector_index.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::sqlite {
namespace {

// Moves behind the next "libsql_vector_idx(". Returns how many tokens came first; nullopt: all.
std::optional<std::size_t> skip_to_call(sql::Scanner& scanner) {
  std::string_view last = scanner.next();
  for (std::size_t skipped = 0; !last.empty(); skipped++) {
    const std::string_view name = std::exchange(last, scanner.next());
    if (last == "(" && equal_ignoring_case(sql::unquoted(name), "libsql_vector_idx"))
      return skipped;
  }
  return std::nullopt;
}

Status read_setting(const std::string& setting, VectorIndex& index) {
  const std::size_t sign = setting.find('=');
  // These tune libSQL's approximation, and cannot improve an exact result.
  if (sign != std::string::npos &&
      is_one_of(setting.substr(0, sign),
                {"type", "compress_neighbors", "max_neighbors", "alpha", "search_l", "insert_l"})) {
    return {};
  }
  index.is_euclidean = equal_ignoring_case(setting, "metric=l2");
  if (index.is_euclidean || is_one_of(setting, {"metric=cosine", "metric=cos"})) return {};
  return invalid(fmt::format("vector index: invalid vector index parameter '{}'", setting));
}

}  // namespace

Result<std::optional<VectorIndex>> VectorIndex::parse(std::string_view sql) {
  const std::optional<VectorIndex> none;
  sql::Scanner scanner(sql);
  std::string_view word = scanner.next();
  while (word == ";") word = scanner.next();
  if (!is_one_of(word, {"create"}) || !is_one_of(scanner.next(), {"index", "unique"})) return none;
  VectorIndex index;
  for (word = scanner.next(); !word.empty() && word != "("; word = scanner.next()) {
    index.table = sql::unquoted(word);
  }
  const std::optional<std::size_t> skipped = skip_to_call(scanner);
  if (!skipped) return none;
  index.column = sql::unquoted(scanner.next());
  for (word = scanner.next(); word == ","; word = scanner.next()) {
    RETURN_IF_ERROR(read_setting(sql::unquoted(scanner.next()), index));
  }
  std::string_view end = scanner.next();
  if (is_one_of(end, {"asc", "desc"})) end = scanner.next();
  if (*skipped > 0 || word != ")" || end != ")") {
    return invalid(
        "vector index: must contain exactly one column wrapped into the libsql_vector_idx "
        "function");
  }
  if (equal_ignoring_case(scanner.next(), "where")) index.condition = sql.substr(scanner.place());
  return std::optional(std::move(index));
}

Result<VectorColumn> VectorColumn::parse(std::string_view declared_type) {
  sql::Scanner scanner(declared_type);
  const std::string_view name = scanner.next();
  if (is_one_of(name, {"F16_BLOB", "FLOAT16", "FB16_BLOB", "FLOATB16", "F8_BLOB", "FLOAT8",
                       "F1BIT_BLOB", "FLOAT1BIT"})) {
    return invalid(kCompressedVectors);
  }
  const bool is_wide = is_one_of(name, {"F64_BLOB", "FLOAT64"});
  const std::size_t dimensions = scanner.next() == "(" ? to_number(scanner.next()).value_or(0) : 0;
  if ((!is_wide && !is_one_of(name, {"F32_BLOB", "FLOAT32"})) || dimensions == 0 ||
      dimensions > Vector::kDimensionsMax) {
    return invalid(fmt::format("vector index: unexpected vector column type: {}", declared_type));
  }
  return VectorColumn{is_wide ? Vector::Type::kFloat64 : Vector::Type::kFloat32, dimensions};
}

Status VectorColumn::check(const Vector& vector, std::string_view use) const {
  if (vector.dimensions() != dimensions) {
    return invalid(fmt::format("vector index({}): dimensions are different: {} != {}", use,
                               vector.dimensions(), dimensions));
  }
  if (vector.type == type) return {};
  return invalid(fmt::format("vector index({}): vector type differs from column type: {} != {}",
                             use, static_cast<int>(vector.type), static_cast<int>(type)));
}

}  // namespace rqlite::sqlite
