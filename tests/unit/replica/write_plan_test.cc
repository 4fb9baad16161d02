#include "storage/replica/propose/write_plan.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "storage/command/level.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kMega = 1'000'000;

constexpr Resources disk_with(std::uint64_t free_megabytes) {
  return {.write_timeout = 10min,
          .steps_per_second = 160 * kMega,
          .free_bytes = free_megabytes * kMega,
          .database_bytes = 100 * kMega};
}
constexpr Resources kAmpleDisk = disk_with(10'000);
constexpr Resources kShortDisk = disk_with(130);
constexpr Resources kFullDisk = disk_with(10);

constexpr Resources having(Resources node, bool Resources::* flag) {
  node.*flag = true;
  return node;
}

std::string summary_of(const WritePlan& plan) {
  using Step = WritePlan::Step;
  if (plan.step == Step::kSplit) return "split";
  if (plan.step == Step::kRefuse) return "refuse: " + plan.why.text().substr(0, 24);
  if (plan.step == Step::kRefuseInLog) return "refuse in the log";
  std::string text = plan.step == Step::kOpen     ? "open"
                     : plan.step == Step::kScreen ? "screen"
                                                  : "propose";
  if (plan.header.is_tentative) text += " tentative";
  if (plan.disk) text += plan.disk->may_add_rows ? " measured" : " without new rows";
  return text;
}

struct PlanCase {
  const char* name;
  Resources node;
  WriteFacts write;
  const char* plan;
};

constexpr const char* kNoRows = "refuse: disk is full: no rows ca";
constexpr const char* kNoSpace = "refuse: disk is full: the reques";

const PlanCase kPlanCases[] = {
    {"barrier", kFullDisk, {}, "propose"},
    {"small write", kAmpleDisk, {100}, "propose"},
    {"db_timeout", kAmpleDisk, {.bytes = 100, .timeout = 1s}, "propose"},
    {"db_timeout that is over",
     kAmpleDisk,
     {.bytes = 100, .timeout = 1ns},
     "refuse: context deadline exceede"},
    {"deferred write", kAmpleDisk, {.bytes = 100, .deferrals = 1}, "open"},
    {"write that must be short", kAmpleDisk, {.bytes = 100, .must_be_short = true}, "propose"},
    {"such a write that was deferred",
     kAmpleDisk,
     {.bytes = 100, .must_be_short = true, .deferrals = 1},
     "refuse: the write may take long"},
    {"the same while space is short",
     kShortDisk,
     {.bytes = 100, .must_be_short = true, .deferrals = 1},
     "open measured"},
    {"SQL that was long", kAmpleDisk, {.bytes = 100, .was_long = true}, "open"},
    {"batch that begins with it",
     kAmpleDisk,
     {.bytes = 100, .has_one_request = false, .is_queued = true, .was_long = true},
     "split"},
    {"long write with change capture",
     having(kAmpleDisk, &Resources::captures_changes),
     {.bytes = 100, .deferrals = 1},
     "open measured"},
    {"undo", kShortDisk, {.bytes = 100, .holds_gate = true}, "open measured"},
    {"short disk", kShortDisk, {100}, "propose tentative"},
    {"bulk request that fits a hundred times", kShortDisk, {kMega}, "propose tentative"},
    {"request whose least budget exceeds the disk", kShortDisk, {20 * kMega}, "open measured"},
    {"request that the log cannot take", kShortDisk, {100 * kMega}, kNoSpace},
    {"the same in a queue",
     kShortDisk,
     {.bytes = 100 * kMega, .is_queued = true},
     "refuse in the log"},
    {"batch that could take the reserve",
     kShortDisk,
     {.bytes = 10 * kMega, .has_one_request = false, .is_queued = true},
     "split"},
    {"full disk", kFullDisk, {100}, "open without new rows"},
    {"DELETE on a full disk", kFullDisk, {.bytes = 100, .only_deletes = true}, "open measured"},
    {"large request on a full disk", kFullDisk, {kMega}, "screen without new rows"},
    {"large request for a full majority",
     having(kAmpleDisk, &Resources::is_majority_full),
     {kMega},
     "screen without new rows"},
    {"large request that has passed that",
     kFullDisk,
     {.bytes = kMega, .is_screened = true},
     "open without new rows"},
    {"huge request on a full disk", kFullDisk, {8 * kMega}, kNoRows},
    {"request whose entry would take the reserve", disk_with(30), {15 * kMega}, "screen measured"},
    {"such a request in a queue",
     disk_with(30),
     {.bytes = 15 * kMega, .is_queued = true},
     "refuse in the log"},
    {"large DELETE on a full disk",
     kFullDisk,
     {.bytes = kMega, .only_deletes = true},
     "open measured"},
    {"huge DELETE for a full majority",
     having(kAmpleDisk, &Resources::is_majority_full),
     {.bytes = 5 * kMega, .only_deletes = true},
     kNoSpace},
    {"batch behind many others on a short disk",
     kShortDisk,
     {.bytes = 100, .is_queued = true, .bytes_ahead = 30 * kMega},
     "refuse: the batches in flight ma"},
    {"queue on a full disk", kFullDisk, {.bytes = 100, .is_queued = true}, kNoRows},
    {"full majority",
     having(kAmpleDisk, &Resources::is_majority_full),
     {100},
     "open without new rows"},
    {"queue of a full majority",
     having(kAmpleDisk, &Resources::is_majority_full),
     {.bytes = 100, .is_queued = true},
     kNoRows},
};

TEST(WritePlanTest, FollowsTheTable) {
  for (const PlanCase& each : kPlanCases) {
    for (std::uint32_t level = command::kLevelServed; level <= command::kLevelMax; level++) {
      const WritePlan plan = plan_write({.level = level}, each.node, each.write);
      EXPECT_EQ(summary_of(plan), each.plan) << each.name << " at level " << level;
      EXPECT_EQ(plan.header.is_open, plan.step == WritePlan::Step::kOpen) << each.name;
    }
  }
}

TEST(WritePlanTest, FirstAttemptIsShort) {
  const auto steps = [](const Resources& node, const WriteFacts& write) {
    return plan_write({.level = command::kLevelServed}, node, write).header.first_steps;
  };
  EXPECT_EQ(steps(kAmpleDisk, {100}), 25'006'400U);
  EXPECT_EQ(steps(kAmpleDisk, {.bytes = 100, .must_be_short = true}), 1'000'000U);
  Resources impatient = kAmpleDisk;
  impatient.write_timeout = 125ms;
  EXPECT_EQ(steps(impatient, {100}), 10'006'400U);
  EXPECT_EQ(steps(kAmpleDisk, {.bytes = kMega, .timeout = 10ms}), 100'000U);
  EXPECT_EQ(steps(kAmpleDisk, {.bytes = 100, .timeout = 1s, .user_limit = 10ms}), 100'000U);
  EXPECT_EQ(steps(kAmpleDisk, {.bytes = 100, .is_queued = true, .user_limit = 10ms}), 25'006'400U);
  EXPECT_EQ(steps(having(kShortDisk, &Resources::captures_changes), {kMega}), 130 * kMega / 512);
}

TEST(WritePlanTest, OpenEntryOfAWriteThatMustBeShortHasAPartOfItsTimeout) {
  const WriteFacts write{.bytes = 100, .must_be_short = true, .timeout = 800ms, .deferrals = 1};
  EXPECT_EQ(plan_write({.level = command::kLevelServed}, kShortDisk, write).time_limit, 100ms);
}

TEST(WritePlanTest, OpenEntryHasTheLowerTimeLimit) {
  const auto limit = [](Nanos timeout, Nanos of_user) {
    const WriteFacts write{
        .bytes = 100, .is_queued = true, .timeout = timeout, .user_limit = of_user, .deferrals = 1};
    return plan_write({.level = command::kLevelServed}, kAmpleDisk, write).time_limit;
  };
  EXPECT_EQ(limit(0s, 0s), 0s);
  EXPECT_EQ(limit(2s, 0s), 2s);
  EXPECT_EQ(limit(0s, 3s), 3s);
  EXPECT_EQ(limit(5s, 3s), 3s);
}

TEST(WritePlanTest, OnlyBarriersPassBelowTheServedLevel) {
  const command::Header header{.level = command::kLevelServed - 1};
  EXPECT_EQ(summary_of(plan_write(header, kAmpleDisk, {})), "propose");
  EXPECT_EQ(summary_of(plan_write(header, kAmpleDisk, {100})), "refuse: the cluster has level 7,");
}

}  // namespace
}  // namespace rqlite::replica
