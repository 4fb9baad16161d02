#include "common/net/stop_switch.h"

#include <gtest/gtest.h>

namespace rqlite::net {
namespace {

TEST(StopSwitchTest, HasNoEffectUntilWorkIsConnected) {
  StopSwitch stop_switch;
  EXPECT_FALSE(stop_switch.turn_on());
  stop_switch.connect();
  EXPECT_FALSE(stop_switch.is_on());
  EXPECT_TRUE(stop_switch.turn_on());
  EXPECT_TRUE(stop_switch.is_on());
}

TEST(StopSwitchTest, IsOnWhenItWakesWorkThatWaits) {
  StopSwitch stop_switch;
  const std::stop_source source;
  bool was_on = false;
  const std::stop_callback woken(source.get_token(), [&] { was_on = stop_switch.is_on(); });
  stop_switch.connect(source);
  EXPECT_TRUE(stop_switch.turn_on());
  EXPECT_TRUE(was_on);
}

}  // namespace
}  // namespace rqlite::net
