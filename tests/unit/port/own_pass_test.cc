#include "cluster/port/own_pass.h"

#include <gtest/gtest.h>

#include <chrono>

#include "fakes/fake_clock.h"

namespace rqlite::port {
namespace {

using namespace std::chrono_literals;

class OwnPassTest : public ::testing::Test {
 protected:
  FakeClock clock_;
  OwnPass pass_{clock_};
};

TEST_F(OwnPassTest, MembersMustShowTheSecretFromTheStart) {
  pass_.set("cluster", "secret");
  EXPECT_EQ(pass_.text(), "cluster secret");
  EXPECT_TRUE(pass_.check("cluster secret").ok());
  for (const char* wrong : {"cluster", "cluster ", "cluster Secret", "cluster secret2", ""}) {
    EXPECT_EQ(pass_.check(wrong).code(), Code::kUnavailable) << wrong;
  }
}

TEST_F(OwnPassTest, RunningClusterHasTimeToLearnItsNewSecret) {
  pass_.set("cluster", "");
  EXPECT_EQ(pass_.text(), "cluster");
  EXPECT_TRUE(pass_.check("cluster").ok());
  pass_.set("cluster", "secret");
  EXPECT_TRUE(pass_.check("cluster").ok());
  clock_.advance(11s);
  EXPECT_FALSE(pass_.check("cluster").ok());
}

TEST_F(OwnPassTest, MemberThatIsBehindShowsWhatOthersHaveShown) {
  pass_.set("cluster", "");
  pass_.learn("cluster");  // from a member that is behind, too
  EXPECT_EQ(pass_.text(), "cluster");
  pass_.learn("cluster secret");
  EXPECT_EQ(pass_.text(), "cluster secret");
  EXPECT_TRUE(pass_.check("cluster").ok());  // until the log says so
}

TEST_F(OwnPassTest, NewMemberShowsWhatTheFirstOneHasShown) {
  pass_.set("", "");
  pass_.learn("cluster secret");
  EXPECT_EQ(pass_.text(), "cluster secret");
  // It has joined another cluster in the end.
  pass_.set("another", "");
  EXPECT_EQ(pass_.text(), "another");
}

TEST_F(OwnPassTest, NewMemberOfClusterWithoutSecretShowsItsId) {
  pass_.set("", "");
  pass_.learn("cluster");
  EXPECT_EQ(pass_.text(), "cluster");
  pass_.learn("cluster secret");
  pass_.learn("cluster");
  EXPECT_EQ(pass_.text(), "cluster secret");
}

}  // namespace
}  // namespace rqlite::port
