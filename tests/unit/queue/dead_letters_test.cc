#include "services/queue/dead_letters.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/sim_file_system.h"
#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

using ::testing::ElementsAre;

class DeadLettersTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kBytesMax = 40'000;

  DeadLettersTest() { reopen(); }
  void reopen() {
    letters_ = std::move(*DeadLetters::open({"/data/queue/failed", kBytesMax}, files_));
  }
  void add(std::uint64_t first, std::uint64_t last, bool is_pinned = false) {
    for (std::uint64_t number = first; number <= last; number++) {
      letters_->add({{.stream = {1, 1},
                      .number = number,
                      .encoded = encode_request(std::string(1000, 'x')),
                      .is_pinned = is_pinned}});
    }
    ASSERT_TRUE(letters_->write().ok());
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

TEST_F(DeadLettersTest, LimitDropsTheOldestButNoPinnedOnes) {
  add(1, 100, true);
  reopen();
  add(101, 200);
  EXPECT_EQ(numbers({1, 100}).size(), 100u);
  const std::vector<std::uint64_t> newest = numbers({101, 200});
  EXPECT_EQ(newest.size(), 20u);
  EXPECT_EQ(newest.front(), 181u);
  EXPECT_EQ(letters_->usage().dropped, 80u);
}

TEST_F(DeadLettersTest, LetterThatFailsAgainHasOneSuccessorWithItsMarks) {
  letters_->add({{.stream = {1, 1},
                  .number = 1,
                  .encoded = encode_request("a"),
                  .is_pinned = true,
                  .depends_on_stored = true}});
  for (const std::uint64_t copy : {2, 3}) {
    ASSERT_TRUE(letters_->write().ok());
    letters_->add({{.stream = {1, 1},
                    .number = copy,
                    .encoded = encode_request("a"),
                    .resends = 1,
                    .key = command::RequestResult::Key::kReplayed}});
  }
  EXPECT_THAT(numbers(), ElementsAre(2));
  EXPECT_FALSE(letters_->usage().needs_write());
  const auto check = [](const std::vector<DeadLetter>& all) {
    EXPECT_TRUE(all.front().is_pinned && all.front().depends_on_stored);
    return true;
  };
  EXPECT_TRUE(letters_->read({}, check).ok());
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

TEST_F(DeadLettersTest, UnwrittenSuccessorIsListedInPlaceOfItsOriginal) {
  add(1, 1);
  files_.set_capacity(files_.used_bytes());
  letters_->add({{.stream = {1, 1},
                  .number = 2,
                  .encoded = encode_request(std::string(9000, 'x')),
                  .resends = 1}});
  EXPECT_THAT(numbers(), ElementsAre(2));
  files_.set_capacity(files_.used_bytes() + 8192);
  EXPECT_EQ(*letters_->remove({1, 1}), 0u);
  EXPECT_THAT(numbers(), ElementsAre(2));
}

TEST_F(DeadLettersTest, LetterThatIsInTheQueueAgainIsNotReportedAsRemoved) {
  add(1, 3);
  letters_->note_resent(2);
  EXPECT_EQ(letters_->remove({}).status().code(), Code::kInvalid);
  EXPECT_THAT(numbers(), ElementsAre(2));
  letters_->add({{.stream = {1, 1}, .number = 4, .encoded = encode_request("a"), .resends = 2}});
  EXPECT_EQ(*letters_->remove({}), 1u);
}

TEST_F(DeadLettersTest, SuccessorWhoseOriginalIsGoneIsMarked) {
  letters_->add({{.stream = {1, 1}, .number = 2, .encoded = encode_request("a"), .resends = 1}});
  bool is_marked = false;
  const auto note = [&is_marked](const std::vector<DeadLetter>& all) {
    is_marked = all.front().may_have_been_stored;
    return true;
  };
  ASSERT_TRUE(letters_->read({}, note).ok());
  EXPECT_TRUE(is_marked);
}

TEST_F(DeadLettersTest, GoesOnIfItsFilesAreDeleted) {
  add(1, 1);
  ASSERT_TRUE(files_.remove_all("/data/queue/failed").ok());
  add(2, 2);
  EXPECT_THAT(numbers(), ElementsAre(2));
}

}  // namespace
}  // namespace rqlite::queue
