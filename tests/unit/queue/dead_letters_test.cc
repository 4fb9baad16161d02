#include "services/queue/letters/dead_letters.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/sim_file_system.h"
#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

using ::testing::ElementsAre;

class DeadLettersTest : public ::testing::Test {
 protected:
  DeadLettersTest() { reopen(); }
  void reopen() {
    letters_ = std::move(*DeadLetters::open({"/data/queue/failed", bytes_max_, 5000}, files_));
  }
  void add(std::uint64_t first, std::uint64_t last) {
    for (std::uint64_t number = first; number <= last; number++) {
      letters_->add({{.stream = {1, 1},
                      .number = number,
                      .encoded = encode_request(std::string(1000, 'x'))}});
    }
    ASSERT_TRUE(letters_->write().ok());
  }
  // Adds letters of the user until the node leaves its failures with it, and returns their count.
  int fill_as(const std::string& user, int count_max = 1000) {
    int count = 0;
    for (; count < count_max && !letters_->is_full_for(user); count++) {
      letters_->add({{.stream = {1, 1},
                      .number = ++last_number_,
                      .encoded = encode_request(std::string(1000, 'x'), user)}});
      EXPECT_TRUE(letters_->write().ok());
    }
    return count;
  }
  std::vector<std::uint64_t> numbers(DeadLetters::Range range = {}) {
    std::vector<std::uint64_t> all;
    const auto take = [&all](const std::vector<DeadLetter>& some) {
      for (const DeadLetter& each : some) all.push_back(each.number);
      return true;
    };
    EXPECT_TRUE(letters_->read(range, take).ok());
    return all;
  }

  DeadLetter letter(std::uint64_t number) {
    DeadLetter found;
    const auto take = [&found](const std::vector<DeadLetter>& some) {
      found = some.front();
      return true;
    };
    EXPECT_TRUE(letters_->read({number, number}, take).ok());
    return found;
  }
  void fail_again(const DeadLetter& resent, const std::string& error) {
    letters_->add({{.stream = {1, 1},
                    .number = 1000,
                    .encoded = resent.encoded,
                    .resends = resent.number,
                    .error = error}});
  }

  std::uint64_t bytes_max_ = 40'000;
  std::uint64_t last_number_ = 0;
  SimFileSystem files_;
  std::unique_ptr<DeadLetters> letters_;
};

TEST_F(DeadLettersTest, RemovesARangeAcrossSegments) {
  add(1, 14);
  EXPECT_EQ(*letters_->remove({3, 12}), 10u);
  add(15, 15);
  reopen();
  EXPECT_THAT(numbers({2, 15}), ElementsAre(2, 13, 14, 15));
  EXPECT_EQ(letters_->usage().letters, 5u);
}

TEST_F(DeadLettersTest, RemovedLetterIsNotAddedAgain) {
  add(1, 2);
  ASSERT_TRUE(letters_->remove({}).ok());
  reopen();
  add(1, 3);
  EXPECT_THAT(numbers(), ElementsAre(3));
}

TEST_F(DeadLettersTest, LimitDropsNothing) {
  add(1, 10);
  EXPECT_FALSE(letters_->is_full());
  add(11, 200);
  reopen();
  EXPECT_TRUE(letters_->is_full());
  EXPECT_EQ(numbers().size(), 200u);
  EXPECT_EQ(letters_->summary().groups.begin()->second.rows, 200u);
  EXPECT_EQ(*letters_->remove({1, 190}), 190u);
  EXPECT_FALSE(letters_->is_full());
  EXPECT_EQ(letters_->summary().groups.begin()->second.rows, 10u);
}

TEST_F(DeadLettersTest, OnlyTheUsersWhoHaveFilledThemFindThemFull) {
  fill_as("healthy", 1);
  fill_as("faulty");
  reopen();
  EXPECT_TRUE(letters_->is_full_for("faulty"));
  EXPECT_FALSE(letters_->is_full_for("healthy"));
  EXPECT_FALSE(letters_->is_full_for("new"));
  EXPECT_EQ(*letters_->remove({}, {.user = "faulty"}), last_number_ - 1);
  EXPECT_FALSE(letters_->is_full_for("faulty"));
  EXPECT_THAT(numbers(), ElementsAre(1));
  EXPECT_EQ(letters_->summary().last_number, 1u);
}

TEST_F(DeadLettersTest, TwoFaultyUsersDoNotOvertakeEachOtherUpToTheLimitForAll) {
  while (fill_as("a", 1) + fill_as("b", 2) > 0) continue;
  EXPECT_FALSE(letters_->is_full_for("healthy"));
}

TEST_F(DeadLettersTest, AtTwiceTheLimitTheyAreFullForAll) {
  for (int user = 0; fill_as(std::to_string(user), 1) > 0;) user++;
  EXPECT_GE(letters_->usage().bytes, 2 * bytes_max_);
  EXPECT_LT(letters_->usage().bytes, 3 * bytes_max_);
}

TEST_F(DeadLettersTest, WithoutUsersTheyAreFullAtTheLimit) {
  fill_as("");
  EXPECT_TRUE(letters_->is_full());
  ASSERT_TRUE(letters_->remove({last_number_, last_number_}).ok());
  EXPECT_FALSE(letters_->is_full());
}

TEST_F(DeadLettersTest, ResentLetterOfAnotherUserDoesNotFailARemoval) {
  fill_as("a", 1);
  fill_as("b", 1);
  letters_->note_resent(1);
  EXPECT_EQ(*letters_->remove({}, {.user = "b"}), 1u);
}

TEST_F(DeadLettersTest, LimitOfZeroKeepsNoNewLetterAndIsNeverReached) {
  add(1, 1);
  bytes_max_ = 0;
  reopen();
  add(2, 2);
  EXPECT_THAT(numbers(), ElementsAre(1));
  EXPECT_FALSE(letters_->is_full());
}

TEST_F(DeadLettersTest, LetterThatFailsAgainStaysInItsPlaceWithItsMarks) {
  letters_->add({{.stream = {1, 1},
                  .number = 1,
                  .encoded = encode_request("a"),
                  .may_have_been_stored = true}});
  add(2, 2);
  const DeadLetter before = letter(1);
  fail_again(before, std::string(500, 'e'));
  add(3, 3);
  add(4, 4);
  reopen();
  EXPECT_THAT(numbers(), ElementsAre(1, 2, 3, 4));
  EXPECT_EQ(letter(1).error, std::string(500, 'e'));
  EXPECT_TRUE(letter(1).may_have_been_stored);
  EXPECT_NE(letter(1).encoded, before.encoded);
}

TEST_F(DeadLettersTest, OutcomeThatIsReportedAgainChangesNothing) {
  add(1, 1);
  const DeadLetter first = letter(1);
  fail_again(first, "second");
  fail_again(letter(1), "third");
  const DeadLetter third = letter(1);
  reopen();
  fail_again(first, "second");
  EXPECT_EQ(letter(1), third);
  EXPECT_FALSE(letters_->usage().needs_write());
}

TEST_F(DeadLettersTest, ListsLettersThatAFullDiskCannotTake) {
  add(1, 1);
  files_.set_capacity(files_.used_bytes());
  letters_->add(
      {{.stream = {1, 1}, .number = 2, .encoded = encode_request(std::string(9000, 'x'))}});
  ASSERT_FALSE(letters_->write().ok());
  EXPECT_THAT(numbers(), ElementsAre(1, 2));
  files_.set_capacity(std::nullopt);
  EXPECT_THAT(numbers(), ElementsAre(1, 2));
}

TEST_F(DeadLettersTest, RemovesForGoodALetterThatAFullDiskCannotTake) {
  add(1, 1);
  files_.set_capacity(files_.used_bytes());
  letters_->add(
      {{.stream = {1, 1}, .number = 2, .encoded = encode_request(std::string(9000, 'x'))}});
  EXPECT_EQ(*letters_->remove({2, 2}), 1u);
  EXPECT_EQ(letters_->usage().pending + letters_->usage().pending_bytes, 0u);
  files_.set_capacity(std::nullopt);
  reopen();
  add(2, 3);
  EXPECT_THAT(numbers(), ElementsAre(1, 3));
}

TEST_F(DeadLettersTest, ListShowsUpdatesThatAFullDiskCannotTake) {
  add(1, 2);
  files_.set_capacity(files_.used_bytes());
  fail_again(letter(1), "again");
  letters_->add({{.stream = {1, 1}, .encoded = {}, .resends = 2, .is_resolved = true}});
  ASSERT_FALSE(letters_->write().ok());
  EXPECT_THAT(numbers(), ElementsAre(1));
  EXPECT_EQ(letter(1).error, "again");
  files_.set_capacity(std::nullopt);
  EXPECT_EQ(*letters_->remove({}), 1u);
}

TEST_F(DeadLettersTest, LetterThatIsInTheQueueAgainIsNotReportedAsRemoved) {
  add(1, 3);
  letters_->note_resent(2);
  EXPECT_EQ(letters_->remove({}).status().code(), Code::kInvalid);
  EXPECT_THAT(numbers(), ElementsAre(2));
  letters_->add({{.stream = {1, 1}, .number = 4, .encoded = encode_request("a"), .resends = 2}});
  EXPECT_EQ(*letters_->remove({}), 1u);
}

TEST_F(DeadLettersTest, RemovedLetterDoesNotReturnWithTheOutcomeOfItsCopy) {
  add(1, 1);
  const DeadLetter resent = letter(1);
  EXPECT_EQ(*letters_->remove({}), 1u);
  fail_again(resent, "again");
  EXPECT_THAT(numbers(), ElementsAre());
}

TEST_F(DeadLettersTest, GoesOnIfItsFilesAreDeleted) {
  add(1, 1);
  ASSERT_TRUE(files_.remove_all("/data/queue/failed").ok());
  add(2, 2);
  EXPECT_THAT(numbers(), ElementsAre(2));
}

}  // namespace
}  // namespace rqlite::queue
