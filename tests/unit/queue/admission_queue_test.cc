#include "services/queue/pacing/admission_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/random.h"
#include "fakes/seeds.h"

namespace rqlite::queue {
namespace {

using ::testing::ElementsAre;

// Tickets count from 1.
class AdmissionQueueTest : public ::testing::Test {
 protected:
  void enter(std::size_t bytes, const std::string& sender = "") {
    line_.enter(++tickets_, sender, {{Bytes(bytes, 'x'), nullptr, TimePoint::max(), {}}});
  }
  std::uint64_t admit() {
    const std::uint64_t ticket = line_.next(passed_bytes_max_).ticket;
    line_.take_next(passed_bytes_max_);
    return ticket;
  }
  std::vector<std::uint64_t> admit_all() {
    std::vector<std::uint64_t> tickets;
    while (!line_.empty()) tickets.push_back(admit());
    return tickets;
  }

  AdmissionQueue line_;
  std::uint64_t tickets_ = 0;
  std::size_t passed_bytes_max_ = SIZE_MAX;
};

TEST_F(AdmissionQueueTest, RequestsOfSimilarSizesKeepTheirOrder) {
  for (const std::size_t bytes : {100U, 99U, 51U, 100U}) enter(bytes);
  EXPECT_THAT(admit_all(), ElementsAre(1, 2, 3, 4));
}

TEST_F(AdmissionQueueTest, SmallestPassesAllLargeOnes) {
  for (const std::size_t bytes : {1000U, 1000U, 100U, 10U}) enter(bytes);
  EXPECT_THAT(admit_all(), ElementsAre(4, 3, 1, 2));
}

TEST_F(AdmissionQueueTest, LessThanItsOwnSizePassesARequest) {
  enter(100);
  enter(100);
  for (int i = 0; i < 4; i++) enter(30);
  EXPECT_EQ(admit(), 3U);
  EXPECT_EQ(admit(), 4U);
  enter(10);
  EXPECT_THAT(admit_all(), ElementsAre(7, 1, 5, 6, 2));
}

TEST_F(AdmissionQueueTest, LessThanTheLimitPassesARequest) {
  passed_bytes_max_ = 30;
  for (const std::size_t bytes : {1000U, 10U, 10U, 10U}) enter(bytes);
  EXPECT_THAT(admit_all(), ElementsAre(2, 3, 1, 4));
}

TEST_F(AdmissionQueueTest, OneRequestPassesHoweverLowTheLimitIs) {
  passed_bytes_max_ = 1;
  for (const std::size_t bytes : {1000U, 10U, 10U}) enter(bytes);
  EXPECT_THAT(admit_all(), ElementsAre(2, 1, 3));
}

TEST_F(AdmissionQueueTest, LargeRequestPassesSmallOnesOnlyAfterAsManyOfTheirBytes) {
  for (int i = 0; i < 100; i++) enter(10, "many");
  enter(100);
  enter(100);
  const std::vector<std::uint64_t> tickets = admit_all();
  EXPECT_EQ(tickets[19], 101U);  // it leaves as much as it takes
  EXPECT_EQ(tickets[30], 102U);
}

TEST_F(AdmissionQueueTest, NothingIsSavedWhileNoSenderWantsToPass) {
  for (int i = 0; i < 100; i++) enter(10, "many");
  for (int i = 0; i < 50; i++) admit();
  enter(100);
  EXPECT_EQ(admit_all()[19], 101U);
}

TEST_F(AdmissionQueueTest, SavingsOutlastTheOldestRequestsThatGiveUp) {
  for (int i = 0; i < 100; i++) enter(10, "many");
  enter(10);
  EXPECT_EQ(admit(), 1U);
  EXPECT_TRUE(line_.take(2).has_value());
  EXPECT_EQ(admit(), 101U);
}

TEST_F(AdmissionQueueTest, SenderDoesNotPassItself) {
  enter(1000, "a");
  enter(10, "a");
  EXPECT_THAT(admit_all(), ElementsAre(1, 2));
}

TEST_F(AdmissionQueueTest, SenderWithManyRequestsTakesTurnsWithOthers) {
  for (int i = 0; i < 6; i++) enter(100, "many");
  enter(100, "b");
  enter(100, "c");
  EXPECT_THAT(admit_all(), ElementsAre(1, 7, 2, 8, 3, 4, 5, 6));
}

TEST_F(AdmissionQueueTest, CancelledRequestNoLongerCountsForItsSender) {
  enter(1000);
  enter(1000, "a");
  enter(10, "a");
  EXPECT_EQ(line_.next(passed_bytes_max_).ticket, 1U);
  EXPECT_TRUE(line_.take(2).has_value());
  EXPECT_THAT(admit_all(), ElementsAre(3, 1));
}

TEST_F(AdmissionQueueTest, EachSenderKeepsItsOrderAndNoRequestStarves) {
  for (const std::uint64_t seed : seeds(200)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    struct Sent {
      std::string sender;
      std::size_t bytes;
    };
    std::map<std::uint64_t, Sent> waiting;
    std::size_t passed_bytes = 0;
    std::size_t oldest_bytes = 0;  // of the requests that were admitted as the oldest
    for (int step = 0; step < 300 || !waiting.empty(); step++) {
      if (step < 300 && (waiting.empty() || random.chance(0.55))) {
        const Sent sent{std::string(random.below(4), 's'), std::size_t{1} << random.below(12)};
        enter(sent.bytes, sent.sender);
        waiting.emplace(tickets_, sent);
        continue;
      }
      const std::uint64_t ticket = admit();
      const Sent sent = waiting.at(ticket);
      for (auto older = waiting.begin(); older->first < ticket; ++older)
        ASSERT_TRUE(sent.sender.empty() || older->second.sender != sent.sender);
      const auto& [oldest_ticket, oldest] = *waiting.begin();
      (ticket == oldest_ticket ? oldest_bytes : passed_bytes) += sent.bytes;
      ASSERT_LE(passed_bytes, oldest_bytes + (ticket == oldest_ticket ? 0 : oldest.bytes));
      waiting.erase(ticket);
    }
    ASSERT_TRUE(line_.empty());
  }
}

}  // namespace
}  // namespace rqlite::queue
