#include "storage/dedup/queue_sessions.h"

#include <gtest/gtest.h>

#include "common/base/random.h"
#include "fakes/seeds.h"

namespace rqlite::dedup {
namespace {

using BatchAdmission = QueueSessions::Admission;
using State = QueueSessions::Verdict::State;
using command::RequestResult;
using command::StreamPlace;

// The members in these tests are 1, "one", and 2, "two".
class QueueSessionsTest : public ::testing::Test {
 protected:
  QueueSessionsTest() { members({{1, "one"}, {2, "two"}}); }

  // Sets the members. Previous ones become former members.
  void members(const std::map<std::uint64_t, std::string>& node_ids) {
    for (const auto& [id, node_id] : members_) former_.insert_or_assign(id, node_id);
    members_.clear();
    for (const auto& [id, node_id] : node_ids) {
      members_.emplace(id, node_id);
      former_.erase(raft::RaftId(id));
    }
    table_.members_changed(members_, former_, level_);
  }
  BatchAdmission admit(const StreamPlace& place, std::size_t requests) {
    index_ = index_.next();
    return table_.admit(place, requests, index_);
  }
  // Admits and applies a batch. The requests in `failing` fail with the given errors.
  BatchAdmission apply(const StreamPlace& place, std::size_t requests,
                       const std::map<std::size_t, std::string>& failing = {}) {
    const BatchAdmission admission = admit(place, requests);
    if (admission != BatchAdmission::kNew) return admission;
    std::vector<RequestResult> results(requests);
    for (const auto& [i, error] : failing) results[i].error = error;
    for (OutcomeRecord& each : table_.applied(place, index_, results))
      records_.push_back(std::move(each));
    return admission;
  }
  // Begins a stream of "one" at `level`. Of 60,000 requests, those divisible by 3 fail.
  void fail_a_third(std::uint32_t level) {
    level_ = level;
    members({{1, "one"}});
    std::map<std::size_t, std::string> failing;
    for (std::size_t i = 2; i < 15'000; i += 3) failing[i] = "no";
    for (std::uint64_t first = 1; first < 60'000; first += 15'000)
      apply({1, 1, first}, 15'000, failing);
  }
  State state(std::string_view node_id, std::uint64_t number) {
    return table_.verdict(node_id, number).state;
  }

  std::uint32_t level_ = command::kThirdLevel;
  QueueSessions table_;
  QueueSessions::NodeIds members_;
  QueueSessions::NodeIds former_;
  raft::Index index_;
  std::vector<OutcomeRecord> records_;
};

TEST_F(QueueSessionsTest, ABatchIsNewOnceAndInOrder) {
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kSeen);
  EXPECT_EQ(apply({1, 100, 104}, 1), BatchAdmission::kEarly);
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 104}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kSeen);
}

TEST_F(QueueSessionsTest, AStreamBeginsWithItsFirstBatch) {
  EXPECT_EQ(apply({1, 100, 103}, 2), BatchAdmission::kEarly);
  EXPECT_EQ(state("one", 103), State::kUnknown);
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 103}, 2), BatchAdmission::kNew);
}

TEST_F(QueueSessionsTest, PositionOfAFormerMemberIsKeptFromLevelFour) {
  std::uint64_t member = 10;
  for (const std::uint32_t level : {command::kThirdLevel, command::kFourthLevel}) {
    level_ = level;
    const raft::RaftId first(member);
    for (int i = 0; i < 70; i++, member++) {
      members({{member, std::to_string(member)}});
      apply({member, 100, 100}, 3);
    }
    EXPECT_EQ(table_.position(first, 100).last.value_or(0),
              level == command::kFourthLevel ? 102u : 0u);
  }
}

TEST_F(QueueSessionsTest, SuccessorThatHasLeftStillEndsAStreamFromLevelFour) {
  apply({1, 100, 100}, 1);
  members({{3, "one"}});
  apply({3, 200, 200}, 1);
  members({{4, "one"}});
  EXPECT_EQ(apply({1, 100, 101}, 1), BatchAdmission::kNew);
  level_ = command::kFourthLevel;
  members({{4, "one"}});
  EXPECT_EQ(apply({1, 100, 102}, 1), BatchAdmission::kLate);
  EXPECT_TRUE(table_.position(raft::RaftId(1), 100).is_final);
  EXPECT_EQ(apply({3, 200, 201}, 1), BatchAdmission::kNew);
}

TEST_F(QueueSessionsTest, StreamsAreIndependent) {
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kNew);
  EXPECT_EQ(apply({2, 100, 100}, 3), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({2, 100, 103}, 1), BatchAdmission::kNew);
}

// The process that sent them is dead, and numbers must be in order of execution.
TEST_F(QueueSessionsTest, BatchesOfEarlierStartAreLateAfterFirstBatchOfNextStart) {
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 500, 500}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kLate);
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kSeen);  // a second copy
  EXPECT_EQ(apply({1, 100, 107}, 1), BatchAdmission::kLate);
  EXPECT_EQ(apply({1, 500, 501}, 1), BatchAdmission::kNew);
  EXPECT_EQ(state("one", 102), State::kApplied);
  EXPECT_EQ(state("one", 103), State::kUnknown);
}

TEST_F(QueueSessionsTest, FirstBatchOfEarlierStartIsLate) {
  EXPECT_EQ(apply({1, 500, 500}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kLate);
  EXPECT_EQ(apply({1, 500, 501}, 1), BatchAdmission::kNew);
}

TEST_F(QueueSessionsTest, PrematureBatchChangesNothing) {
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 500, 501}, 1), BatchAdmission::kEarly);
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kNew);
}

TEST_F(QueueSessionsTest, AMembersQueueGoesOnWhenItsNodeIdChanges) {
  EXPECT_EQ(apply({1, 100, 100}, 3, {{2, "no"}}), BatchAdmission::kNew);
  members({{1, "uno"}, {2, "two"}});
  EXPECT_EQ(apply({1, 100, 100}, 3), BatchAdmission::kSeen);
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kNew);
  EXPECT_EQ(state("uno", 102), State::kFailed);
  EXPECT_EQ(state("uno", 103), State::kApplied);
  EXPECT_EQ(state("one", 103), State::kUnknown);
}

TEST_F(QueueSessionsTest, TwoMembersMayExchangeTheirNodeIds) {
  apply({1, 100, 100}, 3);
  apply({2, 500, 500}, 3);
  members({{1, "two"}, {2, "one"}});
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({2, 500, 503}, 1), BatchAdmission::kNew);
  EXPECT_EQ(state("two", 103), State::kApplied);
  EXPECT_EQ(state("one", 503), State::kApplied);
  EXPECT_EQ(state("one", 103), State::kUnknown);
}

// The new node's clock may differ, so its numbers may be lower.
TEST_F(QueueSessionsTest, ReplacementOfNodeHasOwnStreamAndKnowsBoth) {
  EXPECT_EQ(apply({1, 500, 500}, 1), BatchAdmission::kNew);
  members({{2, "two"}, {3, "one"}});
  EXPECT_EQ(apply({1, 500, 501}, 1), BatchAdmission::kNew);  // accepted before it was replaced
  EXPECT_EQ(apply({3, 100, 100}, 1), BatchAdmission::kNew);
  EXPECT_EQ(apply({1, 500, 502}, 1), BatchAdmission::kLate);
  EXPECT_EQ(apply({1, 900, 900}, 1), BatchAdmission::kLate);
  EXPECT_EQ(apply({3, 100, 101}, 1), BatchAdmission::kNew);
  EXPECT_EQ(state("one", 500), State::kApplied);
  EXPECT_EQ(state("one", 101), State::kApplied);
}

TEST_F(QueueSessionsTest, RemovedMemberCanStoreAcceptedBatches) {
  apply({1, 100, 100}, 3);
  members({{2, "two"}});
  EXPECT_EQ(apply({1, 100, 103}, 1), BatchAdmission::kNew);
  members({});
  EXPECT_EQ(apply({2, 500, 500}, 1), BatchAdmission::kNew);  // its queue had not begun to send
  EXPECT_EQ(state("two", 500), State::kApplied);
}

TEST_F(QueueSessionsTest, DuplicateNumberBelongsToCurrentMember) {
  apply({1, 100, 100}, 1, {{0, "no"}});
  members({{2, "two"}, {3, "one"}});
  EXPECT_EQ(state("one", 100), State::kFailed);
  apply({3, 100, 100}, 1);
  EXPECT_EQ(state("one", 100), State::kApplied);
}

TEST_F(QueueSessionsTest, NonMemberCannotStartStream) {
  EXPECT_EQ(apply({3, 100, 100}, 1), BatchAdmission::kLate);
  EXPECT_TRUE(table_.positions().empty());
}

TEST_F(QueueSessionsTest, SeveralBatchesAreAdmittedBeforeTheFirstIsApplied) {
  EXPECT_EQ(admit({1, 100, 100}, 2), BatchAdmission::kNew);
  EXPECT_EQ(admit({1, 100, 102}, 2), BatchAdmission::kNew);
  EXPECT_EQ(admit({1, 100, 100}, 2), BatchAdmission::kSeen);
  EXPECT_EQ(state("one", 100), State::kUnknown);  // not applied yet
  (void)table_.applied({1, 100, 100}, index_, std::vector<RequestResult>(2));
  EXPECT_EQ(state("one", 101), State::kApplied);
  EXPECT_EQ(state("one", 102), State::kUnknown);
}

TEST_F(QueueSessionsTest, FailedRequestsAreKnown) {
  apply({1, 100, 100}, 3, {{1, "no such table: t"}});
  apply({1, 200, 200}, 2, {{0, "locked"}});
  EXPECT_EQ(state("one", 99), State::kUnknown);
  EXPECT_EQ(state("one", 100), State::kApplied);
  EXPECT_EQ(state("one", 102), State::kApplied);
  EXPECT_EQ(state("one", 103), State::kUnknown);  // of the first stream, and never applied
  EXPECT_EQ(state("one", 201), State::kApplied);
  EXPECT_EQ(state("other", 100), State::kUnknown);
  const QueueSessions::Verdict failed = table_.verdict("one", 101);
  EXPECT_EQ(failed.state, State::kFailed);
  EXPECT_EQ(command::decode_result(failed.result)->error, "no such table: t");
  EXPECT_EQ(command::decode_result(table_.verdict("one", 200).result)->error, "locked");
}

TEST_F(QueueSessionsTest, RequestsWithForgottenFailuresAreUnknown) {
  std::uint64_t next = 1;
  for (int i = 0; i < 20; i++, next += 1000) {
    std::map<std::size_t, std::string> failing;
    for (std::size_t j = 0; j < 1000; j++) failing[j] = "no";
    apply({1, 1, next}, 1000, failing);
  }
  EXPECT_EQ(state("one", 10'000), State::kUnknown);
  EXPECT_EQ(state("one", 10'001), State::kFailed);
  EXPECT_EQ(state("one", 20'000), State::kFailed);
  EXPECT_EQ(table_.records().size(), 10'000u);
}

TEST_F(QueueSessionsTest, SuccessesAmongForgottenFailuresSurviveASnapshot) {
  fail_a_third(command::kFourthLevel);
  table_.restore(table_.positions());
  members({{1, "one"}});
  for (std::uint64_t number = 1; number <= 30'000; number++)
    ASSERT_EQ(state("one", number), number % 3 == 0 ? State::kUnknown : State::kApplied) << number;
}

TEST_F(QueueSessionsTest, SuccessesAreNotKeptBelowLevelFour) {
  fail_a_third(command::kThirdLevel);
  EXPECT_EQ(table_.positions().front().successes, NumberSet());
}

TEST_F(QueueSessionsTest, SuccessesAreKeptOnlyForTheLastRequests) {
  fail_a_third(command::kFourthLevel);
  apply({1, 1, 60'001}, QueueSessions::kKnownRequests - 50'001);
  EXPECT_EQ(state("one", 9'991), State::kUnknown);
  EXPECT_EQ(state("one", 10'000), State::kApplied);
  EXPECT_EQ(state("one", 10'002), State::kUnknown);
}

TEST_F(QueueSessionsTest, SuccessesEndWithTheNextStream) {
  fail_a_third(command::kFourthLevel);
  apply({1, 70'000, 70'000}, 1);
  EXPECT_EQ(state("one", 1), State::kUnknown);
}

TEST_F(QueueSessionsTest, SuccessesOutliveTheMembership) {
  fail_a_third(command::kFourthLevel);
  members({{2, "two"}});
  EXPECT_EQ(state("one", 1), State::kApplied);
}

TEST_F(QueueSessionsTest, FailuresAreBoundedInBytesToo) {
  const std::string long_error(100'000, 'x');  // kept as its first part
  for (std::uint64_t i = 0; i < 1000; i++) {
    apply({1, 1, 1 + i}, 1, {{0, long_error}});
  }
  EXPECT_LE(table_.record_bytes(), 4u << 20);
  EXPECT_EQ(state("one", 1000), State::kFailed);
  EXPECT_EQ(state("one", 1), State::kUnknown);
}

TEST_F(QueueSessionsTest, LastFourStreamsOfMemberAreKept) {
  for (std::uint64_t i = 1; i <= 6; i++) apply({1, i * 100, i * 100}, 1);
  EXPECT_EQ(state("one", 200), State::kUnknown);
  EXPECT_EQ(state("one", 300), State::kApplied);
  EXPECT_EQ(state("one", 600), State::kApplied);
  // Batches of forgotten streams are still late.
  EXPECT_EQ(apply({1, 100, 100}, 1), BatchAdmission::kLate);
}

TEST_F(QueueSessionsTest, AStreamMayBeForgottenBeforeItsBatchIsApplied) {
  for (std::uint64_t i = 1; i <= 6; i++) {
    EXPECT_EQ(admit({1, i * 100, i * 100}, 1), BatchAdmission::kNew);
  }
  for (std::uint64_t i = 1; i <= 6; i++) {
    (void)table_.applied({1, i * 100, i * 100}, index_, std::vector<RequestResult>(1));
  }
  EXPECT_EQ(state("one", 100), State::kUnknown);
  EXPECT_EQ(state("one", 600), State::kApplied);
}

TEST_F(QueueSessionsTest, Last64StreamsOfFormerMembersAreKept) {
  std::map<std::uint64_t, std::string> all{{1, "one"}};
  for (std::uint64_t i = 0; i < 100; i++) all.emplace(1000 - i, "node" + std::to_string(i));
  members(all);
  for (std::uint64_t i = 0; i < 100; i++) apply({1000 - i, 1, 1}, 1);
  apply({1, 1, 1}, 1);
  EXPECT_EQ(table_.positions().size(), 101u);
  members({{1, "one"}});
  EXPECT_EQ(state("node35", 1), State::kUnknown);
  EXPECT_EQ(state("node36", 1), State::kApplied);
  EXPECT_EQ(state("one", 1), State::kApplied);
  EXPECT_EQ(table_.positions().size(), 65u);
}

// A member that starts from a snapshot behaves exactly like one that applied everything.
TEST_F(QueueSessionsTest, StateFromSnapshotBehavesLikeOriginal) {
  for (const std::uint64_t seed : seeds(200)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    QueueSessions whole;
    QueueSessions restarted;
    std::vector<OutcomeRecord> journal;
    raft::Index index;
    QueueSessions::NodeIds members;
    QueueSessions::NodeIds former;
    for (int step = 0; step < 300; step++) {
      if (step == 0 || random.chance(0.05)) {
        const raft::RaftId id(1 + random.below(6));
        if (random.chance(0.3)) {
          if (auto gone = members.extract(id)) former.insert(std::move(gone));
        } else {
          members.insert_or_assign(id, "n" + std::to_string(random.below(6)));
          former.erase(id);
        }
        if (former.size() > 2) former.erase(former.begin());
        whole.members_changed(members, former);
        restarted.members_changed(members, former);
      }
      const std::uint64_t epoch = 1 + 50 * random.below(1 + step / 40);
      const StreamPlace place{1 + random.below(6), epoch, epoch + random.below(6)};
      std::vector<RequestResult> results(1 + random.below(3));
      for (RequestResult& each : results) {
        if (random.chance(0.3)) each.error = "no";
      }
      index = index.next();
      const BatchAdmission admission = whole.admit(place, results.size(), index);
      ASSERT_EQ(restarted.admit(place, results.size(), index), admission);
      if (admission == BatchAdmission::kNew) {
        (void)whole.applied(place, index, results);
        for (auto& each : restarted.applied(place, index, results)) journal.push_back(each);
      }
      if (random.chance(0.05)) {
        const std::vector<StreamPosition> positions = restarted.positions();
        restarted = {};
        restarted.restore(positions);
        restarted.members_changed(members, former);
        for (const OutcomeRecord& each : journal) restarted.restore(each, *read_record(*each));
      }
      ASSERT_EQ(restarted.positions(), whole.positions());
      ASSERT_EQ(restarted.record_bytes(), whole.record_bytes());
    }
    for (std::uint64_t number = 0; number < 500; number++) {
      for (int node = 0; node < 6; node++) {
        const std::string node_id = "n" + std::to_string(node);
        ASSERT_EQ(restarted.verdict(node_id, number).state, whole.verdict(node_id, number).state);
      }
    }
  }
}

TEST_F(QueueSessionsTest, TheLastFailuresAreToldTheNewestFirst) {
  apply({1, 10, 10}, 3, {{0, "a"}, {2, "b"}});
  apply({2, 11, 11}, 1, {{0, "of another"}});
  apply({1, 20, 20}, 2, {{1, "c"}});  // after a restart
  const auto told = [this](std::size_t count) {
    std::string text;
    for (const auto& each : table_.last_failures("one", count)) {
      text += std::to_string(each.number) + command::decode_result(each.result)->error + " ";
    }
    return text;
  };
  EXPECT_EQ(told(10), "21c 12b 10a ");
  EXPECT_EQ(told(2), "21c 12b ");
  EXPECT_EQ(told(0), "");
  EXPECT_TRUE(table_.last_failures("nobody", 10).empty());
}

}  // namespace
}  // namespace rqlite::dedup
