#include "services/transactions/turns.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::transactions {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Answer = Turns::Answer;

// The keys 1 and 2 are contested.
class TurnsTest : public ::testing::Test {
 protected:
  TurnsTest() {
    turns.note_conflict(1, now);
    turns.note_conflict(2, now);
  }
  Answer take(Turns::Key key, Turns::Id id) { return turns.take(key, id, now); }

  TimePoint now;
  Turns turns;
};

TEST_F(TurnsTest, UncontestedStatementNeedsNoTurn) {
  EXPECT_EQ(take(3, 10), Answer::kGoOn);
  EXPECT_EQ(take(3, 11), Answer::kGoOn);
}

TEST_F(TurnsTest, WaitersGetTurnInOrder) {
  EXPECT_EQ(take(1, 10), Answer::kTaken);
  EXPECT_EQ(take(1, 10), Answer::kGoOn);
  EXPECT_EQ(take(1, 11), Answer::kWait);
  EXPECT_EQ(take(1, 12), Answer::kWait);
  EXPECT_THAT(turns.leave(10, now), ElementsAre(11));
  EXPECT_THAT(turns.leave(11, now), ElementsAre(12));
  EXPECT_THAT(turns.leave(12, now), IsEmpty());
}

TEST_F(TurnsTest, TransactionThatWouldCloseCircleDoesNotWait) {
  take(1, 10);
  take(2, 11);
  EXPECT_EQ(take(2, 10), Answer::kWait);
  EXPECT_EQ(take(1, 11), Answer::kGoOn);
}

TEST_F(TurnsTest, SlowHolderLosesTurnToWaiter) {
  take(1, 10);
  take(1, 11);
  now += Turns::kWaitMax;
  turns.stop_waiting(11, now);
  EXPECT_EQ(take(1, 12), Answer::kWait);
  EXPECT_THAT(turns.leave(10, now), IsEmpty());
  EXPECT_THAT(turns.leave(11, now), ElementsAre(12));
}

TEST_F(TurnsTest, NewHolderKeepsTurnWhenWaiterGivesUp) {
  take(1, 10);
  take(1, 11);
  take(1, 12);
  now += Turns::kWaitMax - 1ms;
  turns.leave(10, now);
  now += 1ms;
  turns.stop_waiting(12, now);
  take(1, 13);
  EXPECT_THAT(turns.leave(11, now), ElementsAre(13));
}

TEST_F(TurnsTest, StatementStaysContestedOnlyWhileTransactionsWait) {
  now += Turns::kContestedFor - 1s;
  take(1, 10);
  take(1, 11);
  turns.leave(10, now);
  turns.leave(11, now);
  now += 1s;
  turns.tidy(now);
  EXPECT_EQ(take(2, 12), Answer::kGoOn);
  EXPECT_EQ(take(1, 12), Answer::kTaken);
}

}  // namespace
}  // namespace rqlite::transactions
