#include "storage/replica/time_zone_keeper.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <optional>
#include <protozero/pbf_writer.hpp>
#include <string>
#include <vector>

#include "fakes/fake_clock.h"

namespace rqlite::replica {
namespace {

class TimeZoneKeeperTest : public testing::Test {
 protected:
  // The offsets of the zone `like`, under another name and release.
  static TimeZone zone(const char* name, const char* release, const char* like = "Europe/Berlin") {
    Bytes bytes = TimeZone::named(like)->encode();
    protozero::pbf_writer writer(bytes);
    writer.add_string(1, name);
    writer.add_string(2, release);
    return TimeZone::decode(bytes).value_or(TimeZone());
  }

  void start(OwnTimeZone own) {
    keeper_.emplace(
        std::move(own),
        [this](const TimeZone& next, std::function<void()> ended) {
          proposed_ = next;
          ended_ = std::move(ended);
        },
        clock_, [this](std::string_view) { return Result<TimeZone>(in_files_); });
  }
  // What the leader proposes in a cluster with this zone; not set: nothing.
  TimeZone look(const TimeZone& of_cluster) {
    if (keeper_) keeper_->look(of_cluster);
    return std::exchange(proposed_, {});
  }

  FakeClock clock_;
  TimeZone in_files_ = zone("A", "2026a");
  TimeZone proposed_;
  std::function<void()> ended_;
  std::optional<TimeZoneKeeper> keeper_;
};

TEST_F(TimeZoneKeeperTest, AnExistingClusterNeverTakesTheZoneOfAMachine) {
  start({zone("B", "2026a")});
  EXPECT_FALSE(look(TimeZone()).is_set());
  EXPECT_FALSE(look(zone("A", "2026a")).is_set());
}

TEST_F(TimeZoneKeeperTest, OnlyTheOperatorReplacesAnUnknownZone) {
  start({});
  EXPECT_FALSE(look(TimeZone::without_offsets("A")).is_set());
  start({in_files_, true});
  EXPECT_EQ(look(TimeZone::without_offsets("A")), in_files_);
}

TEST_F(TimeZoneKeeperTest, ProposesAChosenZoneUntilTheClusterHasIt) {
  start({in_files_, true});
  EXPECT_EQ(look(TimeZone()), in_files_);
  clock_.advance(std::chrono::seconds(5));
  EXPECT_FALSE(look(TimeZone()).is_set());  // the first proposal is still on its way
  ended_();
  EXPECT_EQ(look(TimeZone()), in_files_);
  ended_();
  EXPECT_FALSE(look(in_files_).is_set());
}

TEST_F(TimeZoneKeeperTest, TakesOnlyOffsetsThatAreNewerAndDifferent) {
  start({in_files_, true});
  EXPECT_FALSE(look(zone("A", "2026b", "Asia/Tokyo")).is_set());
  EXPECT_FALSE(look(zone("A", "2025b")).is_set());
  EXPECT_EQ(look(zone("A", "2025b", "Asia/Tokyo")), in_files_);
}

TEST_F(TimeZoneKeeperTest, NoticesNewZoneFilesWithinAnHour) {
  start({});
  const TimeZone old = in_files_;
  EXPECT_FALSE(look(old).is_set());
  in_files_ = zone("A", "2027a", "Asia/Tokyo");
  EXPECT_FALSE(look(old).is_set());
  clock_.advance(std::chrono::hours(1));
  EXPECT_EQ(look(old), in_files_);
}

TEST_F(TimeZoneKeeperTest, ReadsRefuseUtcAsTheLocalTimeOfAnotherZone) {
  const TimeZone utc = *TimeZone::named("UTC");
  EXPECT_FALSE(OwnTimeZone{in_files_}.for_reads(TimeZone()).has_offsets());
  EXPECT_TRUE(OwnTimeZone{utc}.for_reads(TimeZone()).is_utc());
  EXPECT_EQ(OwnTimeZone{in_files_}.for_reads(utc), utc);
}

}  // namespace
}  // namespace rqlite::replica
