#include "queue/pipeline_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// Batches merge up to 1,000 bytes.
class PipelineMergingTest : public PipelineTest {
 protected:
  using Sizes = std::vector<std::size_t>;
  static constexpr std::size_t kMerged = 1000;

  // Adds one request, and returns the sizes of the batches that are due then.
  Sizes merge(std::size_t bytes, bool is_awaited = false) {
    std::vector<Request> requests;
    requests.push_back({next_++, Bytes(bytes, 'x'), nullptr});
    requests.back().is_awaited = is_awaited;
    pipeline_.add(std::move(requests), now(), now(), kMerged);
    return sent();
  }
  Sizes sent() {
    Sizes sizes;
    while (const auto each = pipeline_.next_to_send(now())) {
      EXPECT_FALSE(each->is_repeated);
      sizes.push_back(each->batch.size());
    }
    return sizes;
  }
};

TEST_F(PipelineMergingTest, SendsBatchWhenTheNextOneDoesNotFit) {
  EXPECT_EQ(merge(400), Sizes());
  EXPECT_EQ(merge(400), Sizes());
  EXPECT_EQ(pipeline_.possible_to(), 9);
  EXPECT_EQ(merge(400), Sizes{800});
  EXPECT_EQ(merge(3000), (Sizes{400, 3000}));
}

TEST_F(PipelineMergingTest, SendsAtOnceWhatAClientAwaits) {
  merge(10);
  EXPECT_EQ(merge(10, /*is_awaited=*/true), Sizes{20});
  merge(10);
  pipeline_.close_through(11);
  EXPECT_EQ(sent(), Sizes());
  pipeline_.close_through(12);
  EXPECT_EQ(sent(), Sizes{10});
}

TEST_F(PipelineMergingTest, SendsWhenTheLoadEndsOrAfterASecond) {
  merge(1);
  EXPECT_EQ(pause(), 50ms);
  for (int i = 1; i < 25; i++) {
    time_ += 40ms;
    EXPECT_EQ(merge(1), Sizes());
  }
  EXPECT_EQ(pause(), 40ms);
}

TEST_F(PipelineMergingTest, PacesAdditionsWhileNothingCompletes) {
  merge(1000);
  EXPECT_EQ(pipeline_.next_slot(kMerged).value().from, TimePoint::min());
  merge(1000);
  const Pipeline::Slot first = pipeline_.next_slot(kMerged).value();
  EXPECT_EQ(first.from, now() + Pipeline::kPace);
  merge(1000);
  EXPECT_EQ(pipeline_.next_slot(kMerged).value().bytes_max, first.bytes_max / 2);
  EXPECT_EQ(merge(1000), Sizes());
  EXPECT_FALSE(pipeline_.next_slot(kMerged).has_value());
  EXPECT_TRUE(pipeline_.applied(10, {}, now()).has_value());
  EXPECT_EQ(sent(), Sizes{1000});
}

TEST_F(PipelineMergingTest, KeepsAThirdMergedBatchOutOfTheLog) {
  for (const Sizes& expected : {Sizes{1000}, Sizes{1000}, Sizes()}) {
    merge(500);
    EXPECT_EQ(merge(500), expected);
  }
  EXPECT_TRUE(pipeline_.next_slot(kMerged).has_value());
  EXPECT_TRUE(pipeline_.applied(10, {}, now()).has_value());
  EXPECT_EQ(sent(), Sizes{1000});
}

TEST_F(PipelineMergingTest, BoundsTheNumberOfSmallBatches) {
  while (pipeline_.next_slot(kMerged)) merge(1, /*is_awaited=*/true);
  EXPECT_EQ(pipeline_.batches(), 6);
}

TEST_F(PipelineMergingTest, AddsNothingAfterAFailure) {
  merge(1000);
  merge(10);
  pipeline_.failed(10, {Code::kUnknown, "lost"}, now());
  EXPECT_FALSE(pipeline_.next_slot(kMerged).has_value());
}

}  // namespace
}  // namespace rqlite::queue
