#include "storage/replica/apply/apply_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/machine_fixture.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ApplyWatchTest : public ::testing::Test {
 protected:
  void begin_request() {
    running_.begin(4711, 3, command::first_request(batch_));
    running_.reach(1);
  }
  ApplyWatch::Finding look_after(Nanos time) {
    clock_.advance(time);
    return watch_.look();
  }

  const Bytes batch_ = batch_of({{{"DELETE FROM a", "DELETE\nFROM b", "DELETE FROM c"}}});
  CapturedLog log_;
  FakeClock clock_;
  execution::RunningRequest running_{clock_};
  ApplyWatch watch_{running_, clock_, /*write_timeout=*/60s};
};

TEST_F(ApplyWatchTest, LogsLongRequestWhenItsTimeHasDoubled) {
  begin_request();
  look_after(4s);
  EXPECT_THAT(log_.lines(), IsEmpty());
  for (int i = 0; i < 12; i++) look_after(1s);
  EXPECT_THAT(
      log_.lines(),
      ElementsAre("other writes wait for request 4711.3, which has run for 5s: DELETE FROM b",
                  ::testing::HasSubstr("for 10s")));
}

TEST_F(ApplyWatchTest, RequestIsStuckAfterWriteTimeout) {
  begin_request();
  look_after(59s);
  EXPECT_FALSE(watch_.stuck());
  look_after(1s);
  EXPECT_TRUE(watch_.stuck());
  EXPECT_FALSE(running_.is_interrupted());
  running_.end();
  EXPECT_FALSE(watch_.stuck());
}

TEST_F(ApplyWatchTest, StopInterruptsOnlyALongRequest) {
  watch_.begin_stop();
  begin_request();
  look_after(2s);
  EXPECT_FALSE(running_.is_interrupted());
  look_after(1s);
  EXPECT_TRUE(running_.is_interrupted());
}

TEST_F(ApplyWatchTest, StopDoesNotWaitForAnyNumberOfShorterRequests) {
  watch_.begin_stop();
  for (int i = 0; i < 8; i++) {
    EXPECT_FALSE(running_.is_interrupted());
    begin_request();
    look_after(2s);
  }
  EXPECT_TRUE(running_.is_interrupted());
}

TEST_F(ApplyWatchTest, NoticesRequestThatIgnoresItsInterrupt) {
  watch_.begin_stop();
  begin_request();
  EXPECT_EQ(look_after(60s), ApplyWatch::Finding::kNothing);
  EXPECT_EQ(look_after(4s), ApplyWatch::Finding::kNothing);
  EXPECT_EQ(look_after(1s), ApplyWatch::Finding::kIgnoresInterrupt);
}

}  // namespace
}  // namespace rqlite::replica
