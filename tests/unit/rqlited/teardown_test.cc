#include "rqlited/teardown.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::rqlited {
namespace {

TEST(TeardownTest, RunsPhasesInOrderAndTheirStepsInReverseOnce) {
  using enum Teardown::Phase;
  std::string order;
  Teardown teardown;
  teardown.add(kServices, [&] { order += "port "; });
  teardown.add(kHttp, [&] { order += "threads"; });
  teardown.add(kStore, [&] { order += "store "; });
  teardown.add(kServices, [&] { order += "backups "; });
  teardown.add(kClients, [&] { order += "clients "; });
  teardown.run();
  teardown.run();
  EXPECT_EQ(order, "clients backups port store threads");
}

}  // namespace
}  // namespace rqlite::rqlited
