#include "storage/sqlite/functions/vector.h"

#include <fmt/format.h>

#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <numeric>
#include <optional>
#include <string>

#include "common/base/text.h"

namespace rqlite::sqlite {
namespace {

static_assert(std::endian::native == std::endian::little);

using enum Vector::Type;

constexpr std::size_t bytes_of(Vector::Type type) {
  return type == kFloat32 ? sizeof(float) : sizeof(double);
}

void append_number(Bytes& blob, double number, Vector::Type type) {
  const auto narrow = static_cast<float>(number);
  blob.append(type == kFloat32 ? reinterpret_cast<const char*>(&narrow)
                               : reinterpret_cast<const char*>(&number),
              bytes_of(type));
}

void append_type(Bytes& blob, Vector::Type type) {
  if (type != kFloat32) blob += static_cast<char>(type);
}

std::optional<double> parse_number(const std::string& text) {
  const std::size_t sign = text.starts_with('+') || text.starts_with('-') ? 1 : 0;
  if (!is_digit(text[sign]) && text[sign] != '.') return std::nullopt;  // such as "nan"
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data() + sign, end, number);
  if (stop != end) return std::nullopt;
  if (error != std::errc()) return std::strtod(text.c_str(), nullptr);  // zero or infinity
  return text.starts_with('-') ? -number : number;
}

// A compiler may not reorder a sum of floats. These independent sums fix one order, which it can
// still compute with vector instructions of any width.
template <typename Number>
struct Sums {
  static constexpr std::size_t kLanes = 32 / sizeof(Number);
  std::array<Number, kLanes> lanes{};

  [[nodiscard]] double total() const { return std::accumulate(lanes.begin(), lanes.end(), 0.0); }
};

// Calls `add` with the lane and the two numbers of each dimension.
template <typename Number, typename Add>
void for_each_dimension(const Vector& a, const Vector& b, const Add& add) {
  constexpr std::size_t kLanes = Sums<Number>::kLanes;
  const auto add_lanes = [&](std::size_t first, std::size_t lanes) {
    for (std::size_t lane = 0; lane < lanes; lane++) {
      const std::size_t at = (first + lane) * sizeof(Number);
      add(lane, load_number<Number>(a.numbers.data() + at),
          load_number<Number>(b.numbers.data() + at));
    }
  };
  const std::size_t rest = a.dimensions() % kLanes;
  const std::size_t whole = a.dimensions() - rest;
  for (std::size_t first = 0; first < whole; first += kLanes) add_lanes(first, kLanes);
  add_lanes(whole, rest);
}

template <typename Number>
double cosine(const Vector& a, const Vector& b) {
  Sums<Number> product, square_a, square_b;
  for_each_dimension<Number>(a, b, [&](std::size_t lane, Number x, Number y) {
    product.lanes[lane] += x * y;
    square_a.lanes[lane] += x * x;
    square_b.lanes[lane] += y * y;
  });
  return product.total() / std::sqrt(square_a.total() * square_b.total());
}

template <typename Number>
double squared_distance(const Vector& a, const Vector& b) {
  Sums<Number> square;
  for_each_dimension<Number>(
      a, b, [&](std::size_t lane, Number x, Number y) { square.lanes[lane] += (x - y) * (x - y); });
  return square.total();
}

}  // namespace

Result<Vector> Vector::in_blob(BytesView blob) {
  Vector vector{.numbers = blob};
  if (blob.size() % 2 == 1) {
    constexpr unsigned char kLastCompressedType = 6;
    const auto type = static_cast<unsigned char>(blob.back());
    if (type == 0 || type > kLastCompressedType) {
      return invalid(fmt::format("vector: unexpected binary type: {}", type));
    }
    vector = {static_cast<Type>(type), blob.substr(0, blob.size() - 1)};
    if (vector.type != kFloat32 && vector.type != kFloat64) return invalid(kCompressedVectors);
  }
  if (const std::size_t bytes = bytes_of(vector.type); vector.numbers.size() % bytes != 0) {
    return invalid(
        fmt::format("vector: float{} vector blob length must be divisible by {}: length={}",
                    8 * bytes, bytes, vector.numbers.size()));
  }
  if (vector.dimensions() <= kDimensionsMax) return vector;
  return invalid(
      fmt::format("vector: max size exceeded: {} > {}", vector.dimensions(), kDimensionsMax));
}

std::size_t Vector::dimensions() const { return numbers.size() / bytes_of(type); }

double Vector::at(std::size_t index) const {
  const char* const bytes = numbers.data() + index * bytes_of(type);
  return type == kFloat32 ? load_number<float>(bytes) : load_number<double>(bytes);
}

Bytes Vector::to_blob(Type wanted) const {
  Bytes blob(wanted == type ? numbers : "");
  for (std::size_t i = 0; wanted != type && i < dimensions(); i++) {
    append_number(blob, at(i), wanted);
  }
  append_type(blob, wanted);
  return blob;
}

Result<Bytes> parse_vector(std::string_view text, Vector::Type type) {
  constexpr std::size_t kNumberBytesMax = 1025;
  text = trimmed(text.substr(0, text.find('\0')));
  if (!text.starts_with('[')) return invalid("vector: must start with '['");
  Bytes blob;
  std::string number;
  for (std::size_t at = 1; at < text.size(); at++) {
    const char next = text[at];
    if (next != ',' && next != ']') {
      // As in libSQL, blanks do not end a number.
      if (!trimmed(text.substr(at, 1)).empty()) number += next;
      if (number.size() <= kNumberBytesMax) continue;
      return invalid("vector: float string length exceeded 1024 characters");
    }
    if (next == ',' || !number.empty() || !blob.empty()) {
      const std::size_t position = blob.size() / bytes_of(type);
      const std::optional<double> value = parse_number(number);
      if (!value) {
        return invalid(fmt::format("vector: invalid float at position {}: '{}'", position, number));
      }
      if (position == Vector::kDimensionsMax) {
        return invalid(fmt::format("vector: max size exceeded {}", position));
      }
      append_number(blob, *value, type);
      number.clear();
    }
    if (next == ',') continue;
    if (at + 1 < text.size()) {
      return invalid("vector: non-space symbols after closing ']' are forbidden");
    }
    append_type(blob, type);
    return blob;
  }
  return invalid("vector: must end with ']'");
}

float cosine_distance(const Vector& a, const Vector& b) {
  return static_cast<float>(1 - (a.type == kFloat32 ? cosine<float>(a, b) : cosine<double>(a, b)));
}

float euclidean_distance(const Vector& a, const Vector& b) {
  return static_cast<float>(std::sqrt(a.type == kFloat32 ? squared_distance<float>(a, b)
                                                         : squared_distance<double>(a, b)));
}

}  // namespace rqlite::sqlite
