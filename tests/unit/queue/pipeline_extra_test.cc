// A pipeline whose target commits late.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "queue/pipeline_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

class PipelineExtraTest : public PipelineTest {
 protected:
  using enum Pipeline::Commit;

  PipelineExtraTest() { add_and_send({"aa", "bb", "cc"}); }
  Pipeline::Commit execute(const std::string& batch) {
    return pipeline_.executed(first_of_[batch] + batch.size() - 1, now());
  }
};

TEST_F(PipelineExtraTest, ExecutedBatchCountsAgainIfTheLeaderIsFarBehind) {
  (void)execute("aa");
  EXPECT_EQ(pipeline_.in_flight().unexecuted_bytes, 4U);
  time_ += 3s;
  (void)execute("bb");
  EXPECT_EQ(pipeline_.in_flight().unexecuted_bytes, 4U);
}

TEST_F(PipelineExtraTest, OnlyTheBatchOfAWaitingClientIsAwaited) {
  pipeline_.await(first_of_["bb"] + 1);
  EXPECT_EQ(execute("aa"), kMayBeLate);
  EXPECT_EQ(execute("bb"), kIsAwaited);
  EXPECT_EQ(execute("cc"), kIsOfLastBatch);
  pipeline_.await(next_);
  add("d");
  (void)send();
  EXPECT_EQ(execute("d"), kIsAwaited);
}

TEST_F(PipelineExtraTest, BatchBeforeALostOneIsAwaited) {
  (void)fail("cc");
  EXPECT_EQ(execute("aa"), kMayBeLate);
  EXPECT_EQ(execute("bb"), kIsAwaited);
}

}  // namespace
}  // namespace rqlite::queue
