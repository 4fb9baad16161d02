#include "services/queue/spaced_numbers.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "fakes/seeds.h"

namespace rqlite::queue {
namespace {

WallTime new_year(int year) { return std::chrono::sys_days(std::chrono::year(year) / 1 / 1); }

// As JavaScript and jq print a double of 19 digits: the fewest digits that read back, then zeros.
std::string as_printed(double number) {
  std::array<char, 32> text{};
  std::to_chars(text.data(), text.data() + text.size(), number, std::chars_format::scientific);
  std::string digits(text.data(), std::ranges::find(text, 'e'));
  std::erase(digits, '.');
  digits.resize(19, '0');
  return digits;
}

TEST(SpacedNumbersTest, NumberNamesItsRequestAfterADouble) {
  for (const std::uint64_t seed : seeds(20)) {
    Random random(seed);
    const WallTime start = new_year(2020 + static_cast<int>(random.below(100)));
    const std::uint64_t first = first_number_at(start, std::to_string(seed));
    for (std::uint64_t number = first; number < first + 2000; number++) {
      const auto held = static_cast<double>(spaced(number));
      ASSERT_EQ(as_printed(held), std::to_string(spaced(number))) << "seed " << seed;
      ASSERT_EQ(contiguous(spaced(number)), (Neighbors{number, number}));
      ASSERT_EQ(contiguous(static_cast<std::uint64_t>(held)), (Neighbors{number, number}));
    }
  }
}

TEST(SpacedNumbersTest, NumberBetweenTwoNamesNeitherAndBoundsARange) {
  const std::uint64_t number = first_number_at(new_year(2027), "a");
  EXPECT_EQ(contiguous(spaced(number) + 1), (Neighbors{.from = number + 1, .to = number}));
  EXPECT_EQ(contiguous(spaced(number) - 1), (Neighbors{.from = number, .to = number - 1}));
}

TEST(SpacedNumbersTest, OtherNumbersStandForThemselves) {
  constexpr std::uint64_t kOfEarlierRelease = 1'799'089'894'032'211'229;
  const std::uint64_t unspaced = first_number_at(new_year(2027), "a");
  for (const std::uint64_t number : {std::uint64_t{0}, kOfEarlierRelease, unspaced, UINT64_MAX}) {
    EXPECT_EQ(contiguous(number), (Neighbors{number, number}));
  }
  EXPECT_EQ(spaced(0), 0U);
  EXPECT_EQ(spaced(kOfEarlierRelease), kOfEarlierRelease);
}

TEST(SpacedNumbersTest, NumbersAscendFromTheClockOfEarlierReleasesToTheSpacedForm) {
  const auto nanoseconds = Nanos(new_year(2039).time_since_epoch()).count();
  const std::uint64_t lowest = first_number_at(new_year(1960), "a");
  const std::uint64_t highest = first_number_at(new_year(2200), "a");
  EXPECT_LT(static_cast<std::uint64_t>(nanoseconds), lowest);
  EXPECT_LT(first_number_at(new_year(2027), "a"), first_number_at(new_year(2028), "a"));
  EXPECT_LT(highest, spaced(lowest));
  EXPECT_FALSE(is_beyond_all_numbers(spaced(highest + 100'000'000'000'000)));
  EXPECT_TRUE(is_beyond_all_numbers(INT64_MAX));
}

TEST(SpacedNumbersTest, NodesThatStartTogetherAreFarApart) {
  std::vector<std::uint64_t> firsts;
  for (int id = 0; id < 9; id++) {
    firsts.push_back(first_number_at(new_year(2027), fmt::format("rqlite-{}", id)));
  }
  std::ranges::sort(firsts);
  for (std::size_t i = 1; i < firsts.size(); i++) {
    EXPECT_GT(firsts[i] - firsts[i - 1], 10'000'000'000U);
  }
}

}  // namespace
}  // namespace rqlite::queue
