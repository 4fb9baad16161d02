#include "api/auth/hash_queue.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::auth {
namespace {

using enum HashQueue::Placement;

// Attempts are written as "client user password".
class HashQueueTest : public ::testing::Test {
 protected:
  HashQueue::Placement push(const std::string& text) {
    const std::size_t user = text.find(' ') + 1;
    const std::size_t password = text.find(' ', user) + 1;
    return queue_.push(
        {text.substr(0, user - 1), text.substr(user, password - user - 1), text.substr(password)},
        [this, text] { order_ += text + ", "; });
  }
  // Runs the checks of the next `turns` attempts, and returns them.
  std::string next(int turns) {
    order_.clear();
    for (; turns > 0; turns--) {
      for (const auto& check : queue_.next()) check();
    }
    return order_;
  }

  HashQueue queue_{{.attempts = 6,
                    .attempts_of_client = 4,
                    .passwords_of_client = 3,
                    .joined = 12,
                    .joined_of_client = 10}};
  std::string order_;
};

TEST_F(HashQueueTest, ManyGuessesOfOneClientDelayAnotherByOne) {
  for (const char* guess : {"x root 1", "x root 2", "x root 3"}) EXPECT_EQ(push(guess), kNew);
  EXPECT_EQ(push("y root right"), kNew);
  EXPECT_EQ(next(4), "x root 1, y root right, x root 2, x root 3, ");
}

TEST_F(HashQueueTest, UsersBehindOneAddressTakeTurns) {
  for (const char* guess : {"x root 1", "x root 2", "x root 3", "x bob right"}) push(guess);
  EXPECT_EQ(next(4), "x root 1, x bob right, x root 2, x root 3, ");
}

TEST_F(HashQueueTest, NewcomersDoNotKeepOthersWaitingForEver) {
  push("x root 1");
  push("x root 2");
  push("y a b");
  EXPECT_EQ(next(1), "x root 1, ");
  push("z a b");
  EXPECT_EQ(next(2), "y a b, x root 2, ");
  EXPECT_EQ(next(2), "z a b, ");
}

TEST_F(HashQueueTest, EqualAttemptsWaitForOneHash) {
  EXPECT_EQ(push("x bob right"), kNew);
  EXPECT_EQ(push("x bob other"), kNew);
  EXPECT_EQ(push("x bob right"), kJoined);
  EXPECT_EQ(next(1), "x bob right, x bob right, ");
  EXPECT_EQ(next(2), "x bob other, ");
}

TEST_F(HashQueueTest, AClientHasLimitsOfItsOwn) {
  for (const char* guess : {"x a 1", "x a 2", "x a 3"}) EXPECT_EQ(push(guess), kNew);
  EXPECT_EQ(push("x a 4"), kClientHasTooMany);
  EXPECT_EQ(push("x b 1"), kNew) << "guesses at one user's password keep no other user out";
  EXPECT_EQ(push("x c 1"), kClientHasTooMany);
  EXPECT_EQ(push("y a 1"), kNew);
  EXPECT_EQ(push("z a 1"), kNew);
  EXPECT_EQ(push("u a 1"), kFull);
  EXPECT_EQ(push("x a 1"), kJoined) << "it costs no hash";
  EXPECT_EQ(next(1), "x a 1, x a 1, ");
  EXPECT_EQ(push("u a 1"), kNew);
}

TEST_F(HashQueueTest, EqualAttemptsHaveHigherLimitsAndKeepNobodyOut) {
  EXPECT_EQ(push("x a 1"), kNew);
  for (int i = 0; i < 10; i++) EXPECT_EQ(push("x a 1"), kJoined);
  EXPECT_EQ(push("x a 1"), kClientHasTooMany);
  EXPECT_EQ(push("y a 1"), kNew);
  for (int i = 0; i < 2; i++) EXPECT_EQ(push("y a 1"), kJoined);
  EXPECT_EQ(push("y a 1"), kFull);
  EXPECT_EQ(push("x b 1"), kNew);
}

}  // namespace
}  // namespace rqlite::auth
