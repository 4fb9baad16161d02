#include "services/cdc/config.h"

#include <gtest/gtest.h>

namespace rqlite::cdc {
namespace {

TEST(ConfigTest, ALoginFollowsRedirectsOnlyToTheSameServer) {
  const std::string from = "http://u:p@hook:80/a";
  EXPECT_EQ(redirected_endpoint(from, "http://HOOK:80/b?c=1"), "http://u:p@HOOK:80/b?c=1");
  EXPECT_EQ(redirected_endpoint(from, "http://other:80/a"), "http://other:80/a");
  EXPECT_EQ(redirected_endpoint(from, "http://hook:81/a"), "http://hook:81/a");
  EXPECT_EQ(redirected_endpoint(from, "https://hook:80/a"), "https://hook:80/a");
  EXPECT_EQ(redirected_endpoint(from, "http://v:q@hook:80/a"), "http://v:q@hook:80/a");
  EXPECT_EQ(redirected_endpoint("http://hook/a", "http://hook/b"), "http://hook/b");
}

}  // namespace
}  // namespace rqlite::cdc
