#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::sqlite {

// A vector in libSQL's format: a blob of little-endian numbers. If its size is odd, its last byte
// is the type, and otherwise the type is kFloat32. Clients match the texts of libSQL's errors.
struct Vector {
  enum class Type : std::uint8_t { kFloat32 = 1, kFloat64 = 2 };
  static constexpr std::size_t kDimensionsMax = 65536;

  Type type = Type::kFloat32;
  BytesView numbers;

  // The result views `blob`.
  static Result<Vector> in_blob(BytesView blob);

  [[nodiscard]] std::size_t dimensions() const;
  [[nodiscard]] double at(std::size_t index) const;
  [[nodiscard]] Bytes to_blob(Type wanted) const;
};

inline constexpr const char* kCompressedVectors =
    "vector: compressed types are not supported: use vector32 and F32_BLOB";

// The blob for a text such as "[1, 2.5]".
Result<Bytes> parse_vector(std::string_view text, Vector::Type type);

// Both have the same bits on every processor. Precondition: equal types and dimensions.
float cosine_distance(const Vector& a, const Vector& b);  // NaN for a vector of zeros
float euclidean_distance(const Vector& a, const Vector& b);

}  // namespace rqlite::sqlite
