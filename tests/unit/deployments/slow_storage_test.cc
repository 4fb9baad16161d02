// A storage that is slow, but works, must not cost a stop its last writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "deployments/scenario_fixture.h"

namespace rqlite::deployments {
namespace {

using namespace std::chrono_literals;

class SlowStorageTest : public ::testing::WithParamInterface<Provider>, public ScenarioTest {
 protected:
  SlowStorageTest() : ScenarioTest(GetParam()) {}

  // Stops a container that takes writes, right after `change` has changed its link.
  void expect_clean_stop(const std::function<void(Link&)>& change) {
    simulate([&] {
      Container& old = deploy(500ms);
      change(old.link());
      scheduler::sleep(1s);
      stop_cleanly(old);
      const std::vector<std::string> rows = acknowledged_rows();
      EXPECT_THAT(deploy(kNeverWrites).lacks(rows), ::testing::IsEmpty());
    });
  }

  // For the next `time`, `fault` delays each request by up to 4 s.
  static void delay(Link& link, Fault fault, Nanos time) {
    link.bad_until = scheduler::elapsed() + time;
    link.share = 1;
    link.fault = fault;
    link.delay_max = 4s;
  }
};

TEST_P(SlowStorageTest, StopFinishesItsUploadsOnASlowLink) {
  expect_clean_stop([](Link& link) {
    link.bytes_per_second = 200;
    link.slow_until = scheduler::elapsed() + 1h;
  });
}

TEST_P(SlowStorageTest, StopWaitsOutAConflictWithItsOwnUpload) {
  expect_clean_stop([](Link& link) {
    delay(link, Fault::kTakesEffectSlowly, 2s);
    link.only_uploads = true;
  });
}

TEST_P(SlowStorageTest, StopRepeatsRequestsThatHaveTakenEffect) {
  expect_clean_stop([](Link& link) { delay(link, Fault::kResponseIsSlow, 3s); });
}

INSTANTIATE_TEST_SUITE_P(Providers, SlowStorageTest,
                         ::testing::Values(Provider::kAmazon, Provider::kGoogle));

}  // namespace
}  // namespace rqlite::deployments
