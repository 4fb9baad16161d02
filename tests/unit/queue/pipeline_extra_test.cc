// A pipeline whose target commits late.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "queue/pipeline_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

class PipelineExtraTest : public PipelineTest {
 protected:
  static constexpr std::size_t kBytes = 8;

  PipelineExtraTest() { add_and_send({"aa", "bb", "cc"}); }
  bool execute(const std::string& batch, std::size_t bytes_with_extra = kBytes) {
    return pipeline_.executed(first_of_[batch] + batch.size() - 1, bytes_with_extra, now());
  }
};

TEST_F(PipelineExtraTest, ExtraBatchesAreSpacedAndBounded) {
  EXPECT_FALSE(pipeline_.next_slot().has_value());
  EXPECT_EQ(pipeline_.next_slot(kBytes).value_or(Pipeline::Slot()).from,
            now() + Pipeline::kExtraEvery);
  add("dd");
  EXPECT_EQ(send(), std::vector<std::string>{"dd"});
  EXPECT_FALSE(pipeline_.next_slot(kBytes).has_value());
}

TEST_F(PipelineExtraTest, FailuresEndThem) {
  add("dd");
  (void)send();
  std::vector<command::RequestResult> results(2);
  results[1].error = "failed";
  (void)pipeline_.applied(first_of_["aa"], {kHere, std::move(results)}, now());
  EXPECT_FALSE(pipeline_.next_slot(kBytes).has_value());
}

TEST_F(PipelineExtraTest, ExecutedBatchCountsAgainIfTheLeaderIsFarBehind) {
  (void)execute("aa");
  EXPECT_EQ(pipeline_.unexecuted_bytes(), 4U);
  time_ += 3s;
  (void)execute("bb");
  EXPECT_EQ(pipeline_.unexecuted_bytes(), 4U);
}

TEST_F(PipelineExtraTest, OnlyTheBatchOfAWaitingClientIsAwaited) {
  pipeline_.await(first_of_["bb"] + 1);
  EXPECT_FALSE(execute("aa"));
  EXPECT_TRUE(execute("bb"));
  EXPECT_FALSE(execute("cc"));
  pipeline_.await(next_);
  add("d");
  (void)send();
  EXPECT_TRUE(execute("d"));
}

TEST_F(PipelineExtraTest, PipelineThatCannotSendAwaitsItsLastBatch) {
  EXPECT_FALSE(execute("bb", 0));
  EXPECT_TRUE(execute("cc", 0));
}

TEST_F(PipelineExtraTest, BatchBeforeALostOneIsAwaited) {
  (void)fail("cc");
  EXPECT_FALSE(execute("aa"));
  EXPECT_TRUE(execute("bb"));
}

}  // namespace
}  // namespace rqlite::queue
