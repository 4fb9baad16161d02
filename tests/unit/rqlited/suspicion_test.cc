#include "rqlited/start/suspicion.h"

#include <gtest/gtest.h>

#include <optional>

#include "cluster/peer/peer_protocol.h"
#include "common/base/result.h"
#include "common/base/status.h"

namespace rqlite::rqlited::suspicion {
namespace {

TEST(Suspicion, BeginsWithModifiedFileOfMemberOrWithMark) {
  const struct {
    const char* name;
    Evidence evidence;
    bool is_suspect;
  } cases[] = {
      {"untouched member", {.members = 3}, false},
      {"modified member", {.is_modified = true, .members = 3}, true},
      {"one of two", {.is_modified = true, .members = 2}, true},
      {"modified single node", {.is_modified = true, .members = 1}, false},
      {"restarted after a snapshot", {.is_marked = true, .members = 3}, true},
      {"the others were removed meanwhile", {.is_marked = true, .members = 1}, true},
  };
  for (const auto& each : cases) EXPECT_EQ(is_suspect(each.evidence), each.is_suspect) << each.name;
}

TEST(Suspicion, OnlyMemberThatAnswersWithoutSuspicionIsSound) {
  const auto answer = [](bool is_suspect) {
    peer::NodeMeta meta;
    meta.is_suspect = is_suspect;
    return Result<peer::NodeMeta>(peer::decode_node_meta(peer::encode(meta)).value());
  };
  EXPECT_TRUE(is_sound(answer(false)));
  EXPECT_FALSE(is_sound(answer(true)));
  EXPECT_FALSE(is_sound(Result<peer::NodeMeta>(Status(Code::kUnavailable, "refused"))));
  EXPECT_FALSE(is_sound(std::nullopt));
}

TEST(Suspicion, EndsOnlyByComparisonReplacementOrOperator) {
  using enum State::Leader;
  using enum State::Data;
  using enum Step;
  constexpr int kMax = kFailedComparisonsMax;
  const struct {
    const char* name;
    State state;
    Step step;
  } cases[] = {
      {"no majority", {.leader = kNone}, kWait},
      {"suspect leader", {.leader = kUnsound}, kWait},
      {"no database from a suspect", {.leader = kUnsound, .failed_comparisons = kMax}, kWait},
      {"sound leader", {.leader = kSound}, kCompareWithLeader},
      {"found equal", {.leader = kSound, .data = kEqual}, kTrust},
      {"found equal before an election", {.leader = kNone, .data = kEqual}, kTrust},
      {"found different", {.leader = kSound, .data = kDifferent}, kReplace},
      {"found different, and then elected", {.leader = kSelf, .data = kDifferent}, kReplace},
      {"pause after a failure", {.leader = kSound, .may_compare = false}, kWait},
      {"last try", {.leader = kSound, .failed_comparisons = kMax - 1}, kCompareWithLeader},
      {"leader cannot compare", {.leader = kSound, .failed_comparisons = kMax}, kReplace},
      {"leads a sound voter", {.leader = kSelf, .can_transfer = true}, kTransferLeadership},
      {"sound voter comes late",
       {.leader = kSelf, .can_transfer = true, .may_compare = false},
       kTransferLeadership},
      {"leads only suspects", {.leader = kSelf}, kCompareAll},
      {"the suspects differ", {.leader = kSelf, .may_compare = false}, kWait},
      {"operator has chosen it", {.leader = kUnsound, .is_marked = false}, kTrust},
      {"operator is too late",
       {.leader = kSound, .data = kDifferent, .is_marked = false},
       kReplace},
      {"downloads", {.leader = kSound, .data = kDifferent, .awaits_replacement = true}, kWait},
      {"a scrub has found a difference", {.data = kEqual, .awaits_replacement = true}, kWait},
  };
  for (const auto& each : cases) EXPECT_EQ(next_step(each.state), each.step) << each.name;
}

}  // namespace
}  // namespace rqlite::rqlited::suspicion
