#include "common/base/time_zone.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <string>

namespace rqlite {
namespace {

class TimeZoneTest : public testing::Test {
 protected:
  void TearDown() override {
    unsetenv("TZ");
    tzset();
  }
  static TimeZone of_machine_with(const char* variable) {
    setenv("TZ", variable, 1);
    return TimeZone::of_machine();
  }
};

TEST_F(TimeZoneTest, SummerTimeBeginsAndEndsAtItsSecond) {
  constexpr std::int64_t kBegins = 1774746000;  // 2026-03-29 01:00 UTC
  constexpr std::int64_t kEnds = 1792890000;    // 2026-10-25 01:00 UTC
  const TimeZone berlin = *TimeZone::named("Europe/Berlin");
  EXPECT_EQ(berlin.offset_at(kBegins - 1), 3600);
  EXPECT_EQ(berlin.offset_at(kBegins), 7200);
  EXPECT_EQ(berlin.offset_at(kEnds - 1), 7200);
  EXPECT_EQ(berlin.offset_at(kEnds), 3600);
}

TEST_F(TimeZoneTest, HasTheOffsetsOfTheCLibrary) {
  for (const char* name : {"America/St_Johns", "Australia/Lord_Howe", "Africa/Casablanca",
                           "Europe/Dublin", "Asia/Kathmandu", "US/Eastern"}) {
    const TimeZone zone = of_machine_with(name);
    ASSERT_EQ(zone.name(), name);
    for (std::time_t time = 0; time < INT32_MAX; time += 1'000'003) {
      std::tm local{};
      ASSERT_EQ(zone.offset_at(time), localtime_r(&time, &local)->tm_gmtoff) << name << " " << time;
    }
  }
}

TEST_F(TimeZoneTest, TheErrorNamesAnUnknownZone) {
  EXPECT_TRUE(TimeZone::named("Europe/Berln")
                  .error()
                  .text()
                  .starts_with(R"(unknown time zone "Europe/Berln")"));
  EXPECT_FALSE(TimeZone::named("").ok());
}

TEST_F(TimeZoneTest, AMachineInAZoneWithoutAKnownNameGivesNoOffsets) {
  for (const char* variable : {"EST5", "Europe/Berln", "CET-1CEST,M3.5.0,M10.5.0/3"}) {
    const TimeZone zone = of_machine_with(variable);
    EXPECT_EQ(zone.name(), variable);
    EXPECT_FALSE(zone.has_offsets());
    EXPECT_FALSE(zone.is_utc());
  }
}

TEST_F(TimeZoneTest, AFileThatIsNotTheZoneOfItsLinkGivesNoOffsets) {
  // No machine that runs this test is on the Chatham Islands.
  EXPECT_FALSE(of_machine_with(":/usr/share/zoneinfo/Pacific/Chatham").has_offsets());
}

TEST_F(TimeZoneTest, UtcHasManyNames) {
  for (const char* variable : {"", "UTC", "UTC0", ":Etc/UTC", "GMT"}) {
    EXPECT_TRUE(of_machine_with(variable).is_utc()) << variable;
  }
  EXPECT_TRUE(TimeZone().is_utc());
  EXPECT_FALSE(of_machine_with("Europe/London").is_utc());
}

TEST_F(TimeZoneTest, SurvivesItsEncoding) {
  for (const TimeZone& zone : {*TimeZone::named("America/Santiago"), *TimeZone::named("UTC"),
                               TimeZone::without_offsets("EST5")}) {
    EXPECT_EQ(TimeZone::decode(zone.encode()), zone);
    EXPECT_NE(zone, TimeZone());
  }
}

TEST_F(TimeZoneTest, RefusesAnEncodingThatIsCutOff) {
  const Bytes whole = TimeZone::named("Europe/Berlin")->encode();
  EXPECT_FALSE(TimeZone::decode(BytesView(whole).substr(0, whole.size() - 1)));
}

}  // namespace
}  // namespace rqlite
