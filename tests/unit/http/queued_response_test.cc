#include "api/http/queue/queued_response.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <vector>

namespace rqlite::http {
namespace {

// For /db/execute without and with `wait`, and then for /db/rows.
std::vector<std::optional<int>> statuses_of(QueuedState state, bool is_safe,
                                            bool may_repeat = false) {
  std::vector<std::optional<int>> statuses;
  for (const ClientReads reads : {ClientReads::kBody, ClientReads::kStatusOnly}) {
    for (const bool waits : {false, true})
      statuses.push_back(queued_status({reads, waits, may_repeat}, state, is_safe));
  }
  return statuses;
}

TEST(QueuedStatus, SafeRequestIsAcknowledged) {
  EXPECT_THAT(statuses_of(QueuedState::kQueued, true), testing::ElementsAre(200, 200, 200, 202));
  EXPECT_THAT(statuses_of(QueuedState::kExecuted, true), testing::Each(200));
  EXPECT_THAT(statuses_of(QueuedState::kInDoubt, true), testing::Each(200));
}

TEST(QueuedStatus, RequestThatACrashCouldLoseIsNotAcknowledged) {
  EXPECT_THAT(statuses_of(QueuedState::kQueued, false), testing::Each(std::nullopt));
  EXPECT_THAT(statuses_of(QueuedState::kExecuted, false), testing::Each(408));
  EXPECT_THAT(statuses_of(QueuedState::kInDoubt, false), testing::ElementsAre(408, 200, 408, 408));
}

TEST(QueuedStatus, OnlyAHarmlessRepetitionIsInvitedWhileTheRequestIsQueued) {
  EXPECT_THAT(statuses_of(QueuedState::kQueued, true, true),
              testing::ElementsAre(200, 408, 200, 202));
  EXPECT_THAT(statuses_of(QueuedState::kQueued, false, true), testing::Each(408));
}

TEST(QueuedStatus, ClientKeepsWhatTheNodeDoesNot) {
  EXPECT_THAT(statuses_of(QueuedState::kReturned, true), testing::ElementsAre(503, 200, 503, 503));
  EXPECT_THAT(statuses_of(QueuedState::kAbandoned, true), testing::Each(503));
}

}  // namespace
}  // namespace rqlite::http
