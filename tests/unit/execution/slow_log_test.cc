#include "storage/execution/slow_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/captured_log.h"

namespace rqlite::execution {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

TEST(SlowLogTest, IsOffByDefault) {
  EXPECT_FALSE(SlowLog().is_slow(1h));
  EXPECT_FALSE(SlowLog({.threshold = 10ms}).is_slow(9ms));
  EXPECT_TRUE(SlowLog({.threshold = 10ms}).is_slow(10ms));
}

TEST(SlowLogTest, ShowsParametersOnlyOnRequest) {
  const std::string text = "a\nb" + std::string(98, 'x');
  const std::vector<command::Parameter> parameters = {{{}, sqlite::ValueView::of_integer(7)},
                                                      {{}, sqlite::ValueView::null()},
                                                      {{}, sqlite::ValueView::of_blob("1234")},
                                                      {"name", sqlite::ValueView::of_text(text)}};
  CapturedLog log;
  SlowLog({.threshold = 1ms}).add("read", "SELECT\n1", parameters, 1234567us);
  EXPECT_THAT(log.lines(), ElementsAre("slow read, 1.234567s: SELECT 1"));
  SlowLog({.threshold = 1ms, .shows_parameters = true}).add("write", "x", parameters, 2ms);
  EXPECT_THAT(log.lines(), ElementsAre("slow write, 2ms: x [parameters: 7, NULL, a blob of 4 "
                                       "bytes, name='a b" +
                                       std::string(97, 'x') + "...']"));
}

}  // namespace
}  // namespace rqlite::execution
