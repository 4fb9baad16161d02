#include "api/http/routing/destination.h"

#include <gtest/gtest.h>

#include <array>
#include <initializer_list>

namespace rqlite::http {
namespace {

using enum Destination;

// kElection: there is no leader, but the node still expects one. kNoLeader: it has given up.
enum class Role : std::uint8_t { kLeader, kFollower, kElection, kNoLeader };
constexpr std::array kRoles{Role::kLeader, Role::kFollower, Role::kElection, Role::kNoLeader};
constexpr std::array kPolicies{Policy::kRead,         Policy::kByLevel, Policy::kWrite,
                               Policy::kByStatements, Policy::kCommand, Policy::kOnce,
                               Policy::kReadyLeader};

struct Asked {
  bool redirect = false;
  bool level_none = false;
  bool forwarded = false;
  bool before_open = false;
};

// Answers as the Forwarder of a node in this role does.
class FakeSituation final : public Situation {
 public:
  using Place = forwarding::Forwarder::Place;
  using Repeat = forwarding::Repeat;

  FakeSituation(Role role, Asked asked) : role_(role), asked_(asked) {}

  bool is_open() override { return !asked_.before_open; }
  bool is_forwarded() override { return asked_.forwarded; }
  bool has_level_none() override { return is_open_for_question() && asked_.level_none; }
  bool wants_redirect() override { return !is(Role::kLeader) && asked_.redirect; }
  bool forwards(Repeat repeat) override {
    if (is(Role::kLeader)) return repeat == Repeat::kCommand;
    return is(Role::kFollower) || (is(Role::kElection) && repeat != Repeat::kOnce);
  }
  Place place_of_ready_leader() override {
    if (is(Role::kLeader)) return Place::kHere;
    return is(Role::kFollower) ? Place::kLeader : Place::kNotYet;
  }

 private:
  bool is_open_for_question() {
    EXPECT_TRUE(is_open()) << "a real node has no cluster to ask yet";
    return is_open();
  }
  bool is(Role role) { return is_open_for_question() && role_ == role; }

  const Role role_;
  const Asked asked_;
};

struct PolicyRow {
  Policy policy;
  std::array<Destination, kRoles.size()> by_role;
};

void expect_destination(Policy policy, Role role, Asked asked, Destination expected) {
  FakeSituation situation(role, asked);
  EXPECT_EQ(destination_of(policy, situation), expected)
      << "policy " << static_cast<int>(policy) << ", role " << static_cast<int>(role);
}

void expect_destinations(Asked asked, std::initializer_list<PolicyRow> rows) {
  for (const PolicyRow& row : rows) {
    for (std::size_t i = 0; i < kRoles.size(); i++) {
      expect_destination(row.policy, kRoles[i], asked, row.by_role[i]);
    }
  }
}

// The columns of these tables: on a leader, on a follower, in an election, without a leader.

TEST(Destination, RequestGoesToTheLeaderIfOneIsExpected) {
  expect_destinations({}, {{Policy::kRead, {kHere, kLeader, kLeader, kHere}},
                           {Policy::kByLevel, {kHere, kLeader, kLeader, kHere}},
                           {Policy::kWrite, {kHere, kLeader, kLeader, kHere}},
                           {Policy::kByStatements, {kHere, kLeader, kLeader, kHere}},
                           {Policy::kCommand, {kLeader, kLeader, kLeader, kHere}},
                           {Policy::kOnce, {kHere, kLeader, kHere, kHere}},
                           {Policy::kReadyLeader, {kHere, kLeader, kNotYet, kNotYet}}});
}

TEST(Destination, OnlyANodeThatDoesNotLeadRedirects) {
  expect_destinations({.redirect = true},
                      {{Policy::kRead, {kHere, kRedirect, kRedirect, kRedirect}},
                       {Policy::kByLevel, {kHere, kRedirect, kRedirect, kRedirect}},
                       {Policy::kWrite, {kHere, kRedirect, kRedirect, kRedirect}},
                       {Policy::kByStatements, {kHere, kRedirect, kRedirect, kRedirect}},
                       {Policy::kCommand, {kLeader, kRedirect, kRedirect, kRedirect}},
                       {Policy::kOnce, {kHere, kRedirect, kRedirect, kRedirect}},
                       {Policy::kReadyLeader, {kHere, kRedirect, kNotYet, kNotYet}}});
}

TEST(Destination, LevelNoneKeepsOnlyReadsThatFollowTheLevelHere) {
  expect_destinations({.level_none = true},
                      {{Policy::kRead, {kHere, kLeader, kLeader, kHere}},
                       {Policy::kByLevel, {kHere, kHere, kHere, kHere}},
                       {Policy::kWrite, {kHere, kLeader, kLeader, kHere}},
                       {Policy::kByStatements, {kHere, kHereIfItReads, kHereIfItReads, kHere}},
                       {Policy::kCommand, {kLeader, kLeader, kLeader, kHere}},
                       {Policy::kOnce, {kHere, kLeader, kHere, kHere}},
                       {Policy::kReadyLeader, {kHere, kLeader, kNotYet, kNotYet}}});
}

TEST(Destination, ReadAtLevelNoneIsNotRedirected) {
  expect_destinations(
      {.redirect = true, .level_none = true},
      {{Policy::kByLevel, {kHere, kHere, kHere, kHere}},
       {Policy::kByStatements, {kHere, kHereIfItReads, kHereIfItReads, kHereIfItReads}}});
}

TEST(Destination, ForwardedRequestIsNeverPassedOnAgain) {
  for (const bool redirect : {false, true}) {
    expect_destinations({.redirect = redirect, .forwarded = true},
                        {{Policy::kRead, {kHere, kHere, kHere, kHere}},
                         {Policy::kByLevel, {kHere, kHere, kHere, kHere}},
                         {Policy::kWrite, {kHere, kHere, kHere, kHere}},
                         {Policy::kByStatements, {kHere, kHere, kHere, kHere}},
                         {Policy::kCommand, {kHere, kHere, kHere, kHere}},
                         {Policy::kOnce, {kHere, kHere, kHere, kHere}},
                         {Policy::kReadyLeader, {kHere, kRefusedLeaderChanged, kNotYet, kNotYet}}});
  }
}

TEST(Destination, NodeThatIsNotOpenAnswersItself) {
  for (const Policy policy : kPolicies) {
    expect_destination(policy, Role::kFollower, {.redirect = true, .before_open = true},
                       policy == Policy::kReadyLeader ? kRefusedNotOpen : kHere);
  }
}

TEST(Destination, PolicySaysHowOftenARequestIsSent) {
  using forwarding::Repeat;
  EXPECT_EQ(repeat_of(Policy::kRead), Repeat::kRead);
  EXPECT_EQ(repeat_of(Policy::kByLevel), Repeat::kRead);
  EXPECT_EQ(repeat_of(Policy::kWrite), Repeat::kWrite);
  EXPECT_EQ(repeat_of(Policy::kByStatements), Repeat::kWrite);
  EXPECT_EQ(repeat_of(Policy::kCommand), Repeat::kCommand);
  EXPECT_EQ(repeat_of(Policy::kOnce), Repeat::kOnce);
  EXPECT_EQ(repeat_of(Policy::kReadyLeader), Repeat::kOnce);
}

}  // namespace
}  // namespace rqlite::http
