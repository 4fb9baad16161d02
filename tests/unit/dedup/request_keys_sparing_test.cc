// Tests the keys that are no longer among the newest.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "fakes/seeds.h"
#include "storage/command/level.h"
#include "storage/dedup/request_keys.h"

namespace rqlite::dedup {
namespace {

struct Keyed {
  std::string user;
  std::uint64_t number = 0;
  std::size_t result_bytes = 0;
  std::uint32_t level = command::kNinthLevel;

  [[nodiscard]] Bytes request() const {
    Bytes batch;
    command::RequestBuilder(batch, {}, std::to_string(number))
        .set_user({.name = user, .limits = {}});
    return Bytes(command::first_request(batch));
  }
  void add_to(RequestKeys& keys) const {
    command::RequestResult result;
    result.error = std::string(result_bytes, 'x');
    keys.add(command::RequestReader(request()), {.level = level, .index = 1}, result);
  }
};

class RequestKeysSparingTest : public ::testing::Test {
 protected:
  void send(const std::string& user, std::uint64_t count, std::size_t result_bytes = 0) {
    for (std::uint64_t i = 0; i < count; i++) Keyed{user, i, result_bytes, level_}.add_to(keys_);
    keys_.commit();
  }
  // Of the first thousand keys of `user`.
  int known(const std::string& user) {
    int count = 0;
    for (std::uint64_t i = 0; i < 1000; i++)
      count += keys_.find(command::RequestReader(Keyed{user, i}.request())) ? 1 : 0;
    return count;
  }

  std::uint32_t level_ = command::kNinthLevel;
  RequestKeys keys_{{.keys = 10, .spared_keys = 6, .spared_bytes = 6000}};
};

TEST_F(RequestKeysSparingTest, BusyUserLeavesTheKeysOfAQuietOne) {
  send("shop", 2);
  send("gateway", 1000);
  EXPECT_EQ(known("shop"), 2);
  EXPECT_EQ(known("gateway"), 14);
}

TEST_F(RequestKeysSparingTest, BusyUsersShareAlike) {
  send("a", 100);
  send("b", 100);
  EXPECT_EQ(known("a"), 3);
  EXPECT_EQ(known("b"), 13);
}

TEST_F(RequestKeysSparingTest, LargeResultsCountForMore) {
  send("shop", 3);
  send("reports", 100, /*result_bytes=*/2500);
  EXPECT_EQ(known("shop"), 3);
  EXPECT_EQ(known("reports"), 11);
}

TEST_F(RequestKeysSparingTest, ManyFormerUsersTakeNoneOfTheNewestKeys) {
  for (int i = 0; i < 100; i++) send("device " + std::to_string(i), 1);
  send("shop", 10);
  EXPECT_EQ(known("shop"), 10);
  EXPECT_EQ(known("device 93"), 0);
  EXPECT_EQ(known("device 94"), 1);
}

TEST_F(RequestKeysSparingTest, NothingIsSparedOrMarkedAtLevelEight) {
  level_ = command::kEighthLevel;
  send("shop", 2);
  send("gateway", 10);
  EXPECT_EQ(known("shop"), 0);
  for (const OutcomeRecord& each : keys_.records())
    EXPECT_EQ(read_record(*each).value().sparing, KeptOutcome::Sparing::kNever);
}

Bytes content_of(const RequestKeys& keys) { return frames_of(keys.records()); }

// One member rolls groups back, and restarts from its journal or from a rewritten one. The other
// only applies each request.
TEST_F(RequestKeysSparingTest, MembersKeepTheSameKeys) {
  for (const std::uint64_t seed : seeds(300)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    const RequestKeys::Limits limits{.keys = 1 + random.below(8),
                                     .bytes = 200 + random.below(1000),
                                     .spared_keys = 1 + random.below(8),
                                     .spared_bytes = 200 + random.below(1000)};
    RequestKeys plain(limits);
    auto member = std::make_unique<RequestKeys>(limits);
    std::vector<OutcomeRecord> journal;
    for (std::uint64_t round = 0; round < 40; round++) {
      std::vector<Keyed> group(random.below(12));
      for (Keyed& each : group) {
        const bool is_raised = round + random.below(4) > 10;
        each = {"user " + std::to_string(random.below(4)), random.below(20), random.below(300),
                is_raised ? command::kNinthLevel : command::kEighthLevel};
        each.add_to(*member);
      }
      if (random.chance(0.3)) {
        member->roll_back();
        group.clear();
      }
      for (OutcomeRecord& each : member->commit()) journal.push_back(each);
      for (const Keyed& each : group) {
        each.add_to(plain);
        plain.commit();
      }
      if (random.chance(0.2)) journal = member->records();
      if (random.chance(0.3)) {
        member = std::make_unique<RequestKeys>(limits);
        for (const OutcomeRecord& each : journal) member->restore(each, read_record(*each).value());
      }
      ASSERT_EQ(content_of(*member), content_of(plain));
      ASSERT_EQ(member->size(), plain.records().size());
      ASSERT_EQ(member->record_bytes(), plain.record_bytes());
    }
  }
}

}  // namespace
}  // namespace rqlite::dedup
