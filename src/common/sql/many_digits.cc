#include "common/sql/many_digits.h"

#include <fmt/format.h>

#include <bit>
#include <cmath>
#include <compare>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>

namespace rqlite::sql {
namespace {

__extension__ using Wide = unsigned __int128;

// A number that is not negative, with a mantissa of 64 bits. Each operation rounds to the nearest
// such number, and to the even one of two. That is `long double` on amd64, but not elsewhere.
class Extended {
 public:
  explicit Extended(double value) {
    int exponent = 0;
    const double fraction = std::frexp(value, &exponent);
    *this = Extended(static_cast<std::uint64_t>(std::ldexp(fraction, kBits)), exponent - kBits);
  }

  Extended operator*(Extended other) const {
    return {Wide{mantissa_} * other.mantissa_, exponent_ + other.exponent_};
  }

  Extended operator/(Extended other) const {
    // Two more bits of the quotient, and one that says whether anything follows them.
    const Wide dividend = Wide{mantissa_} << kBits;
    const Wide rest = (dividend % other.mantissa_) << 2;
    const Wide quotient = (dividend / other.mantissa_) << 2 | rest / other.mantissa_;
    return {quotient << 1 | (rest % other.mantissa_ != 0 ? 1 : 0),
            exponent_ - other.exponent_ - kBits - 3};
  }

  // Precondition: 1 <= *this < 2^64.
  [[nodiscard]] Extended fraction() const {
    return {mantissa_ - (whole() << -exponent_), exponent_};
  }

  // Precondition: *this < 2^64.
  [[nodiscard]] std::uint64_t whole() const {
    return exponent_ <= -kBits ? 0 : mantissa_ >> -exponent_;
  }

  auto operator<=>(const Extended&) const = default;

 private:
  static constexpr int kBits = 64;

  // Rounds `mantissa` * 2^`exponent`.
  Extended(Wide mantissa, int exponent) {
    if (mantissa == 0) return;
    const auto high = static_cast<std::uint64_t>(mantissa >> kBits);
    const int zeros = high != 0 ? std::countl_zero(high)
                                : kBits + std::countl_zero(static_cast<std::uint64_t>(mantissa));
    mantissa <<= zeros;
    mantissa_ = static_cast<std::uint64_t>(mantissa >> kBits);
    exponent_ = exponent + kBits - zeros;
    constexpr std::uint64_t kHalf = std::uint64_t{1} << (kBits - 1);
    const auto dropped = static_cast<std::uint64_t>(mantissa);
    const bool rounds_up = dropped > kHalf || (dropped == kHalf && mantissa_ % 2 == 1);
    if (rounds_up && ++mantissa_ == 0) {
      mantissa_ = kHalf;
      exponent_++;
    }
  }

  // The number is mantissa_ * 2^exponent_. Unless it is zero, the mantissa's highest bit is set, so
  // the members compare as the numbers do.
  int exponent_ = std::numeric_limits<int>::min() / 2;
  std::uint64_t mantissa_ = 0;
};

}  // namespace

std::string many_digits(double value) {
  constexpr int kDigits = 21;
  const Extended one(1);
  const Extended ten(10);
  Extended rest(std::fabs(value));
  Extended scale = one;
  int exponent = 0;
  for (const auto& [power, step] :
       {std::pair(Extended(1e100), 100), {Extended(1e10), 10}, {ten, 1}}) {
    for (; rest >= power * scale; exponent += step) scale = scale * power;
  }
  rest = rest / scale;
  for (; rest < Extended(1e-8); exponent -= 8) rest = rest * Extended(1e8);
  for (; rest < one; exponent--) rest = rest * ten;
  // SQLite added 5e-21 here to round the last digit, which is too little to change a mantissa.
  if (rest >= ten) {
    rest = rest * Extended(0.1);
    exponent++;
  }
  std::string digits;
  for (int i = 0; i < kDigits; i++) {
    digits += static_cast<char>('0' + rest.whole());
    rest = (rest < one ? rest : rest.fraction()) * ten;
  }
  while (digits.size() > 2 && digits.back() == '0') digits.pop_back();
  return fmt::format("{}{}.{}e{}{:02}", value < 0 ? "-" : "", digits[0],
                     std::string_view(digits).substr(1), exponent < 0 ? '-' : '+',
                     std::abs(exponent));
}

}  // namespace rqlite::sql
