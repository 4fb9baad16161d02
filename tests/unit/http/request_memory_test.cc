#include "api/http/request_memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/fake_reply.h"

namespace rqlite::http {
namespace {

using ::testing::HasSubstr;

// All requests may take 40 MB together, and one alone 100 MB.
class RequestMemoryTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kMega = 1'000'000;

  MemoryBudget budget_{40 * kMega / RequestMemory::kCopies};
  const RequestMemory memory_{{&budget_, 100 * kMega}};
  const std::shared_ptr<FakeReply> client_ = std::make_shared<FakeReply>();
  std::shared_ptr<net::Reply> reply_ = client_;
  std::shared_ptr<net::Reply> other_ = std::make_shared<FakeReply>();
};

TEST_F(RequestMemoryTest, RequestThatCannotFitAloneIsToldTheLimit) {
  const Status status = memory_.admit(101 * kMega, 0, reply_);
  EXPECT_EQ(status.code(), Code::kTooLarge);
  EXPECT_THAT(status.text(), HasSubstr("the limit is 100 MB"));
  EXPECT_THAT(status.text(), HasSubstr("-request-memory"));
}

TEST_F(RequestMemoryTest, MemoryIsHeldUntilTheResponse) {
  ASSERT_TRUE(memory_.admit(30 * kMega, 0, reply_).ok());
  EXPECT_EQ(memory_.admit(30 * kMega, 0, other_).code(), Code::kFull);
  reply_->send(net::Response::bare(200));
  EXPECT_TRUE(client_->response_.has_value());
  EXPECT_TRUE(memory_.admit(30 * kMega, 0, other_).ok());
  other_.reset();
  EXPECT_EQ(budget_.report().bytes, 0u);
}

TEST_F(RequestMemoryTest, ItsOwnBodyIsNotInTheWayOfARequest) {
  MemoryBudget::Share body(budget_);
  ASSERT_TRUE(body.try_hold(5 * kMega));
  EXPECT_TRUE(memory_.admit(100 * kMega, 5 * kMega, reply_).ok());
  EXPECT_EQ(budget_.report().bytes, 100 * kMega / RequestMemory::kCopies);
  EXPECT_TRUE(memory_.admit(kMega, 0, other_).ok()) << "a small one is never held up";
}

TEST_F(RequestMemoryTest, RequestMustFitIntoWhatTheProcessCanStillAllocate) {
  const RequestMemory memory({&budget_, 100 * kMega, true, [] { return 20 * kMega; }});
  EXPECT_EQ(memory.admit(21 * kMega, 0, reply_).code(), Code::kTooLarge);
  ASSERT_TRUE(memory.admit(10 * kMega, 0, other_).ok());
  EXPECT_EQ(memory.admit(21 * kMega, 0, reply_).code(), Code::kFull);
}

TEST_F(RequestMemoryTest, SmallBodyIsHeldUntilTheResponse) {
  MemoryBudget budget(250'000);
  const RequestMemory memory({&budget, 100 * kMega});
  ASSERT_TRUE(memory.admit_small_body(200'000, reply_).ok());
  EXPECT_EQ(memory.admit_small_body(60'000, other_).code(), Code::kFull);
  reply_->send(net::Response::bare(200));
  EXPECT_EQ(budget.report().small_bytes, 0U);
}

command::RequestResult result_with_nulls(const std::string& column, std::uint64_t rows) {
  command::RequestResult result;
  command::StatementResult& statement = result.statements.emplace_back();
  statement.rows = std::make_unique<command::Rows>();
  statement.rows->columns = {column};
  statement.rows->types = {""};
  for (; statement.rows->count < rows; statement.rows->count++) {
    EXPECT_TRUE(statement.rows->add(sqlite::ValueView::null()));
  }
  return result;
}

TEST(FormatWithinTest, TextThatFitsIsUnchanged) {
  const command::RequestResult result = result_with_nulls("a", 30'000);
  for (const bool pretty : {false, true}) {
    results::ResultsJson json({.pretty = pretty});
    json.add(result.statements.front());
    EXPECT_TRUE(format_within(UINT64_MAX, {.pretty = pretty}, result, {}) ==
                std::move(json).finish({}));
  }
}

TEST(FormatWithinTest, TextThatIsTooLargeBecomesAnErrorThatTellsTheOutcome) {
  command::RequestResult result = result_with_nulls(std::string(100, 'a'), 1000);
  EXPECT_THAT(format_within(50'000, {}, result, {}), HasSubstr("[null]"));
  EXPECT_THAT(format_within(50'000, {.pretty = true}, result, {}), HasSubstr("was executed"));
  EXPECT_THAT(format_within(50'000, {.associative = true}, result, {}),
              HasSubstr("No statement has failed"));
  result.statements.emplace_back().error = "no such table";
  EXPECT_THAT(format_within(50'000, {.associative = true}, result, {}),
              HasSubstr("Statement 2 was the first to fail: no such table"));
}

}  // namespace
}  // namespace rqlite::http
