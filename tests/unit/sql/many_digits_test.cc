#include "common/sql/many_digits.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <random>
#include <string_view>
#include <utility>

namespace rqlite::sql {
namespace {

// What the first releases computed.
std::string with_long_double(double value) {
  constexpr int kDigits = 21;
  long double rest = std::fabs(static_cast<long double>(value));
  long double scale = 1;
  int exponent = 0;
  for (const auto& [power, step] : {std::pair(1e100, 100), {1e10, 10}, {10.0, 1}}) {
    for (; rest >= power * scale; exponent += step) scale *= power;
  }
  rest /= scale;
  for (; rest < 1e-8; exponent -= 8) rest *= 1e8;
  for (; rest < 1; exponent--) rest *= 10;
  rest += 0.5 * 1e-10 * 1e-10;
  if (rest >= 10) {
    rest *= 0.1;
    exponent++;
  }
  std::string digits;
  for (int i = 0; i < kDigits; i++) {
    const int digit = static_cast<int>(rest);
    digits += static_cast<char>('0' + digit);
    rest = (rest - digit) * 10;
  }
  while (digits.size() > 2 && digits.back() == '0') digits.pop_back();
  return fmt::format("{}{}.{}e{}{:02}", value < 0 ? "-" : "", digits[0],
                     std::string_view(digits).substr(1), exponent < 0 ? '-' : '+',
                     std::abs(exponent));
}

TEST(ManyDigitsTest, LastDigitsAreThoseOfTheFirstRelease) {
  EXPECT_EQ(many_digits(0.1 + 0.2), "3.00000000000000044408e-01");
  EXPECT_EQ(many_digits(123456789012345678.0), "1.23456789012345680004e+17");
  EXPECT_EQ(many_digits(-1e22 / 7), "-1.42857142857142868381e+21");
  EXPECT_EQ(many_digits(1), "1.0e+00");
}

TEST(ManyDigitsTest, IntegersComputeWhatLongDoubleDoesOnAmd64) {
  if (std::numeric_limits<long double>::digits != 64) GTEST_SKIP() << "long double is another type";
  const auto compare = [](double value) {
    if (!std::isfinite(value) || value == 0) return;
    ASSERT_EQ(many_digits(value), with_long_double(value)) << fmt::format("{:a}", value);
  };
  for (int exponent = -323; exponent <= 308; exponent++) {
    const double power = std::pow(10.0, exponent);
    for (const double towards : {0.0, power, HUGE_VAL}) compare(std::nextafter(power, towards));
  }
  for (int exponent = -1074; exponent <= 1023; exponent++) compare(std::ldexp(1.0, exponent));
  std::mt19937_64 random(1);
  for (int i = 0; i < 10'000 && !HasFailure(); i++) {
    compare(std::bit_cast<double>(random()));
    compare(static_cast<double>(random() % 1'000'000) / 1000);
  }
}

}  // namespace
}  // namespace rqlite::sql
