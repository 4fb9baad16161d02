#include "cluster/bootstrap/founding_vote.h"

#include <gtest/gtest.h>

#include "cluster/bootstrap/founding_messages.h"

namespace rqlite::bootstrap {
namespace {

using Answer = FoundingVote::Answer;
using AnswerKind = FoundingVote::Answer::Kind;

constexpr raft::RaftId kA(1);
constexpr raft::RaftId kB(2);

Attempt attempt_of(std::string cluster_id, Ballot birth) {
  Attempt attempt{std::move(cluster_id), birth, {}};
  attempt.parties[kA] = {{"a", "host:1"}, true};
  attempt.parties[kB] = {{"b", "host:2"}, true};
  return attempt;
}

class FoundingVoteTest : public ::testing::Test {
 protected:
  AnswerKind prepare(const Attempt& attempt, Ballot ballot) {
    return vote.prepare(attempt, ballot, cluster_id, true).kind;
  }
  AnswerKind accept(const Attempt& attempt, Ballot ballot, Verdict verdict = Verdict::kFound) {
    return vote.accept(attempt.cluster_id, ballot, verdict, cluster_id).kind;
  }
  [[nodiscard]] std::string bound_to() const {
    return vote.state().attempt ? vote.state().attempt->cluster_id : "";
  }

  FoundingVote vote{FoundingVote::State()};
  std::string cluster_id;
  const Attempt first = attempt_of("first", {1, kA});
  const Attempt second = attempt_of("second", {2, kB});
};

TEST_F(FoundingVoteTest, PromiseBindsNodeToAttempt) {
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kGranted);
  EXPECT_EQ(bound_to(), "first");
  EXPECT_EQ(prepare(second, {2, kB}), AnswerKind::kBusy);
  EXPECT_EQ(bound_to(), "first");
}

TEST_F(FoundingVoteTest, HigherBallotReplacesLowerOne) {
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kGranted);
  EXPECT_EQ(prepare(first, {3, kB}), AnswerKind::kGranted);
  EXPECT_EQ(prepare(first, {2, kA}), AnswerKind::kOutrun);
  EXPECT_EQ(accept(first, {2, kA}), AnswerKind::kOutrun);
  EXPECT_EQ(accept(first, {3, kA}), AnswerKind::kOutrun);
  EXPECT_EQ(accept(first, {3, kB}), AnswerKind::kGranted);
}

TEST_F(FoundingVoteTest, PrepareReturnsAcceptedVerdict) {
  (void)prepare(first, {1, kA});
  (void)accept(first, {1, kA});
  const Answer answer = vote.prepare(first, {2, kB}, "", true);
  EXPECT_EQ(answer.kind, AnswerKind::kGranted);
  EXPECT_EQ(answer.accepted, (FoundingVote::Accepted{{1, kA}, Verdict::kFound}));
  (void)accept(first, {2, kB}, Verdict::kDrop);
  EXPECT_EQ(vote.state().accepted, (FoundingVote::Accepted{{2, kB}, Verdict::kDrop}));
}

TEST_F(FoundingVoteTest, RepeatedRequestGetsSameAnswer) {
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kGranted);
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kGranted);
  EXPECT_EQ(accept(first, {1, kA}), AnswerKind::kGranted);
  EXPECT_EQ(accept(first, {1, kA}), AnswerKind::kGranted);
}

TEST_F(FoundingVoteTest, DroppedAttemptIsNeverGrantedAgain) {
  (void)prepare(first, {1, kA});
  vote.learn("first", Verdict::kDrop);
  EXPECT_EQ(bound_to(), "");
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kNever);
  EXPECT_EQ(prepare(first, {9, kA}), AnswerKind::kNever);
  EXPECT_EQ(accept(first, {9, kA}), AnswerKind::kNever);
  EXPECT_EQ(prepare(second, {2, kB}), AnswerKind::kGranted);
}

TEST_F(FoundingVoteTest, OlderAttemptIsNeverGranted) {
  (void)prepare(second, {2, kB});
  EXPECT_EQ(prepare(first, {5, kA}), AnswerKind::kNever);
}

TEST_F(FoundingVoteTest, VerdictOfOtherAttemptIsIgnored) {
  (void)prepare(second, {2, kB});
  vote.learn("first", Verdict::kDrop);
  vote.learn("first", Verdict::kFound);
  EXPECT_EQ(bound_to(), "second");
  EXPECT_FALSE(vote.state().is_founded);
}

TEST_F(FoundingVoteTest, BootstrappedAttemptIsReported) {
  (void)prepare(first, {1, kA});
  vote.learn("first", Verdict::kFound);
  EXPECT_EQ(prepare(first, {2, kB}), AnswerKind::kIsFounded);
  EXPECT_EQ(accept(first, {2, kB}, Verdict::kDrop), AnswerKind::kIsFounded);
  EXPECT_EQ(prepare(second, {2, kB}), AnswerKind::kBusy);
}

TEST_F(FoundingVoteTest, MemberReportsBootstrappedCluster) {
  cluster_id = "first";
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kIsFounded);
  EXPECT_EQ(accept(first, {1, kA}), AnswerKind::kIsFounded);
}

TEST_F(FoundingVoteTest, MemberOfOtherClusterNeverGrants) {
  cluster_id = "other";
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kNever);
  EXPECT_EQ(bound_to(), "");
}

TEST_F(FoundingVoteTest, NodeThatJoinedOtherClusterStillVotesOnItsAttempt) {
  (void)prepare(first, {1, kA});
  (void)accept(first, {1, kA});
  cluster_id = "other";
  const Answer answer = vote.prepare(first, {2, kB}, cluster_id, true);
  EXPECT_EQ(answer.kind, AnswerKind::kGranted);
  EXPECT_TRUE(answer.accepted.has_value());
  EXPECT_TRUE(answer.is_elsewhere);
  EXPECT_EQ(accept(first, {2, kB}), AnswerKind::kGranted);
}

TEST_F(FoundingVoteTest, NodeThatDoesNotBootstrapIsBusy) {
  EXPECT_EQ(vote.prepare(first, {1, kA}, "", false).kind, AnswerKind::kBusy);
  EXPECT_EQ(vote.state(), FoundingVote::State());
  EXPECT_EQ(prepare(first, {1, kA}), AnswerKind::kGranted);
}

TEST_F(FoundingVoteTest, StateSurvivesEncoding) {
  const auto again = [this] { return decode_vote_state(encode_vote_state(vote.state())); };
  EXPECT_EQ(again(), vote.state());
  (void)prepare(first, {1, kA});
  EXPECT_EQ(again(), vote.state());
  (void)accept(first, {4, kB}, Verdict::kDrop);
  EXPECT_EQ(again(), vote.state());
  vote.learn("first", Verdict::kFound);
  EXPECT_EQ(again(), vote.state());
}

TEST_F(FoundingVoteTest, InvalidStateIsRefused) {
  EXPECT_FALSE(decode_vote_state(""));
  EXPECT_FALSE(decode_vote_state("nonsense"));
  (void)prepare(first, {1, kA});
  (void)accept(first, {1, kA});
  vote.learn("first", Verdict::kFound);
  const Bytes whole = encode_vote_state(vote.state());
  for (std::size_t size = 0; size < whole.size(); size++) {
    const auto cut = decode_vote_state(BytesView(whole).substr(0, size));
    EXPECT_NE(cut, vote.state()) << size;
  }
}

}  // namespace
}  // namespace rqlite::bootstrap
