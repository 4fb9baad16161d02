#include "api/auth/refused_logins.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::auth {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr TimePoint kStart{1h};

TEST(RefusedLoginsTest, FirstIsLoggedAtOnceAndLaterOnesOncePerMinute) {
  RefusedLogins refused;
  EXPECT_THAT(refused.take(kStart), IsEmpty());
  refused.add("bob", "10.0.0.1");
  EXPECT_THAT(refused.take(kStart),
              ElementsAre("refused a request of user \"bob\" from 10.0.0.1: wrong password, or no "
                          "permission"));
  for (int i = 0; i < 57; i++) refused.add("bob", "10.0.0.1");
  refused.add("a\nb", "10.0.0.2");
  EXPECT_THAT(refused.take(kStart + 59s), IsEmpty());
  EXPECT_THAT(refused.take(kStart + 60s),
              ElementsAre("refused a request of user \"a\\nb\" from 10.0.0.2: wrong password, or "
                          "no permission",
                          "refused 57 requests of user \"bob\" from 10.0.0.1: wrong password, or "
                          "no permission"));
  EXPECT_THAT(refused.take(kStart + 1h), IsEmpty());
}

TEST(RefusedLoginsTest, ManyNamesAreSummedUp) {
  RefusedLogins refused;
  for (int i = 0; i < 1000; i++) refused.add(std::to_string(i), "10.0.0.1");
  const std::vector<std::string> lines = refused.take(kStart);
  EXPECT_THAT(lines, SizeIs(RefusedLogins::kNamedMax + 1));
  EXPECT_EQ(lines.back(), "refused 990 requests of other users or clients");
}

}  // namespace
}  // namespace rqlite::auth
