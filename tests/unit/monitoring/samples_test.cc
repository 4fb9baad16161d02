#include "api/monitoring/samples.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

namespace rqlite::monitoring {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr WallTime kStart{std::chrono::sys_days(std::chrono::January / 8 / 2027)};

class SampleWindowTest : public ::testing::Test {
 protected:
  void add(Nanos after_start) {
    window_.add({kStart + after_start, {{"http", R"({"queries":1})"}, {"raft", R"({"term":2})"}}});
  }
  static std::vector<Nanos> times(const Samples& samples) {
    std::vector<Nanos> result;
    for (const auto& each : samples) result.push_back(each->time - kStart);
    return result;
  }

  SampleWindow window_;
};

TEST_F(SampleWindowTest, KeepsHalfAnHour) {
  for (const Nanos time : {0min, 1min, 31min}) add(time);
  EXPECT_THAT(times(window_.since()), ElementsAre(1min, 31min));
}

TEST_F(SampleWindowTest, OwnTimestampSelectsASampleWithAtAndExcludesItWithSince) {
  add(10s + 1500us);
  add(20s);
  EXPECT_THAT(times(window_.at(kStart + 10001ms)), ElementsAre(10001ms));
  EXPECT_THAT(times(window_.since(kStart + 10001ms)), ElementsAre(20s));
  EXPECT_THAT(window_.at(kStart + 10s), IsEmpty());
}

TEST_F(SampleWindowTest, StaysInOrderIfTheClockIsSetBack) {
  for (const Nanos time : {10s, 20s, 30s, 15s}) add(time);
  EXPECT_THAT(times(window_.since()), ElementsAre(10s, 15s));
}

TEST_F(SampleWindowTest, JsonHasTheNamedSections) {
  add(1s);
  EXPECT_EQ(to_json(window_.since(), std::array<std::string_view, 1>{"raft"}),
            R"([{"timestamp":"2027-01-08T00:00:01.000000000Z","values":{"raft":{"term":2}}}])");
  EXPECT_EQ(to_json({}), "[]");
}

TEST_F(SampleWindowTest, OnlyTheSameNodeRestoresItsSamples) {
  add(10s);
  add(20001ms);
  SampleWindow same;
  same.restore(window_.save("n1"), "n1");
  EXPECT_EQ(to_json(same.since()), to_json(window_.since()));
  SampleWindow other;
  other.restore(window_.save("n1"), "n2");
  EXPECT_THAT(other.since(), IsEmpty());
}

TEST_F(SampleWindowTest, DamagedFileGivesTheSamplesBeforeTheDamage) {
  add(10s);
  add(20s);
  const Bytes text = window_.save("n1");
  SampleWindow restored;
  restored.restore(text.substr(0, text.size() - 3), "n1");
  EXPECT_THAT(times(restored.since()), ElementsAre(10s));
}

}  // namespace
}  // namespace rqlite::monitoring
