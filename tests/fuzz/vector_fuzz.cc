// Vectors as texts and as blobs, and the definitions of their indexes.
#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "storage/sqlite/functions/vector_index.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite::sqlite;
  using enum Vector::Type;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto narrow = parse_vector(text, kFloat32);
  const auto wide = parse_vector(text, kFloat64);
  CHECK(narrow.ok() == wide.ok());
  if (wide.ok()) CHECK(Vector::in_blob(*wide)->to_blob(kFloat32) == *narrow);
  if (const auto vector = Vector::in_blob(text); vector.ok()) {
    CHECK(!(euclidean_distance(*vector, *vector) > 0));
    (void)cosine_distance(*vector, *vector);
  }
  (void)VectorIndex::parse(text);
  (void)VectorColumn::parse(text);
  return 0;
}
