#include "storage/dedup/forwarded_writes.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/random.h"
#include "fakes/seeds.h"

namespace rqlite::dedup {
namespace {

using WriteAdmission = ForwardedWrites::Admission;
using command::Origin;
using command::RequestResult;

constexpr const char* kTooLarge =
    "the write was applied; its result was too large to be kept for a second answer";

RequestResult failed_with(std::string error) {
  RequestResult result;
  result.error = std::move(error);
  return result;
}

// The limits: 10 writes in flight, results of 100 bytes, 1000 bytes per member, 3 former members.
class ForwardedWritesTest : public ::testing::Test {
 protected:
  static constexpr ForwardedWrites::Limits kLimits = {
      .unanswered = 10, .result_bytes = 100, .bytes = 1000, .gone = 3};

  WriteAdmission admit(const Origin& origin) {
    index_ = index_.next();
    return table_.admit(origin, index_);
  }
  // Admits and applies a write that fails with `error`.
  WriteAdmission apply(const Origin& origin, const std::string& error = "no") {
    const WriteAdmission admission = admit(origin);
    if (admission == WriteAdmission::kNew) table_.applied(origin, index_, failed_with(error));
    if (admission == WriteAdmission::kSeen) table_.repeated(origin);
    return admission;
  }
  // The answer to a repeated write; "-" if nothing is kept.
  std::string answer(const Origin& origin) {
    const auto answer = table_.find(origin);
    return answer ? answer->index.to_string() + " " + answer->result.error : "-";
  }
  void members(const std::set<std::uint64_t>& ids) {
    table_.members_changed([&](raft::RaftId id) { return ids.contains(id.value()); });
  }
  // Restores the table as a restart does, from a snapshot whose journal has `records`.
  void restart(const std::vector<OutcomeRecord>& records) {
    const std::vector<SenderPosition> positions = table_.positions();
    table_.restore(positions);
    for (const OutcomeRecord& each : records) table_.restore(each, *read_record(*each));
  }

  ForwardedWrites table_{kLimits};
  raft::Index index_;
};

TEST_F(ForwardedWritesTest, AWriteIsNewOnceAndItsResultIsKept) {
  EXPECT_EQ(apply({1, 100, 5, 5}, "five"), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 6, 5}, "six"), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 5, 5}, "again"), WriteAdmission::kSeen);
  EXPECT_EQ(answer({1, 100, 5, 5}), "1 five");
  EXPECT_EQ(answer({1, 100, 6, 5}), "2 six");
  EXPECT_EQ(answer({1, 100, 7, 5}), "-");
}

TEST_F(ForwardedWritesTest, MembersDoNotShareNumbers) {
  EXPECT_EQ(apply({1, 100, 5, 5}, "one"), WriteAdmission::kNew);
  EXPECT_EQ(apply({2, 100, 5, 5}, "two"), WriteAdmission::kNew);
  EXPECT_EQ(answer({1, 100, 5, 5}), "1 one");
  EXPECT_EQ(answer({2, 100, 5, 5}), "2 two");
}

TEST_F(ForwardedWritesTest, NumbersCanArriveInAnyOrder) {
  EXPECT_EQ(apply({1, 100, 7, 5}), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 6, 5}), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 7, 5}), WriteAdmission::kSeen);
}

TEST_F(ForwardedWritesTest, AnsweredWriteIsForgottenAndNotRepeated) {
  (void)apply({1, 100, 5, 5});
  (void)apply({1, 100, 6, 5});
  EXPECT_EQ(apply({1, 100, 7, 6}), WriteAdmission::kNew);
  EXPECT_EQ(answer({1, 100, 5, 5}), "-");
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kStale);
  // The bound never decreases.
  EXPECT_EQ(apply({1, 100, 8, 5}), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kStale);
  EXPECT_EQ(answer({1, 100, 6, 5}), "2 no");
  // A repeated write moves the bound too.
  EXPECT_EQ(apply({1, 100, 8, 8}), WriteAdmission::kSeen);
  EXPECT_EQ(answer({1, 100, 7, 5}), "-");
  EXPECT_EQ(table_.records().size(), 1u);
}

TEST_F(ForwardedWritesTest, ANewerEpochEndsTheOneBefore) {
  (void)apply({1, 100, 5, 5});
  EXPECT_TRUE(table_.begins_epoch({1, 101, 1, 1}));
  EXPECT_EQ(apply({1, 101, 1, 1}), WriteAdmission::kNew);
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kStale);
  EXPECT_EQ(apply({1, 100, 9, 5}), WriteAdmission::kStale);
  EXPECT_EQ(answer({1, 100, 5, 5}), "-");
  EXPECT_EQ(apply({1, 101, 5, 1}), WriteAdmission::kNew);
  EXPECT_EQ(table_.records().size(), 2u);
}

TEST_F(ForwardedWritesTest, OnlyTheEndOfAKnownEpochIsABeginning) {
  EXPECT_FALSE(table_.begins_epoch({1, 100, 5, 5}));
  (void)apply({1, 100, 5, 5});
  EXPECT_FALSE(table_.begins_epoch({1, 100, 6, 5}));
  EXPECT_FALSE(table_.begins_epoch({1, 99, 6, 5}));
  EXPECT_FALSE(table_.begins_epoch({2, 101, 6, 5}));
  EXPECT_FALSE(table_.begins_epoch({1, 101, 5, 6}));  // is stale
}

TEST_F(ForwardedWritesTest, InconsistentOriginIsRefused) {
  (void)apply({1, 100, 5, 5});
  EXPECT_EQ(apply({1, 100, 6, 7}), WriteAdmission::kStale);
  EXPECT_EQ(apply({1, 101, 6, 7}), WriteAdmission::kStale);
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kSeen);
}

TEST_F(ForwardedWritesTest, LowestNumbersBeyondLimitCountAsAnswered) {
  for (std::uint64_t number = 1; number <= 11; number++) (void)apply({1, 100, number, 1});
  EXPECT_EQ(apply({1, 100, 1, 1}), WriteAdmission::kStale);
  EXPECT_EQ(apply({1, 100, 2, 1}), WriteAdmission::kSeen);
  EXPECT_EQ(apply({1, 100, UINT64_MAX, 1}), WriteAdmission::kNew);
  EXPECT_EQ(table_.records().size(), 1u);
}

TEST_F(ForwardedWritesTest, LargeResultIsKeptAsFact) {
  (void)apply({1, 100, 1, 1}, std::string(80, 'x'));
  (void)apply({1, 100, 2, 1}, std::string(120, 'x'));
  EXPECT_EQ(answer({1, 100, 1, 1}), "1 " + std::string(80, 'x'));
  EXPECT_EQ(answer({1, 100, 2, 1}), std::string("2 ") + kTooLarge);
  EXPECT_EQ(apply({1, 100, 2, 1}), WriteAdmission::kSeen);
}

TEST_F(ForwardedWritesTest, ResultsBeyondLimitOfMemberAreKeptAsFacts) {
  std::uint64_t number = 1;
  for (; answer({1, 100, number, 1}) == "-"; number++) {
    (void)apply({1, 100, number, 1}, std::string(80, 'x'));
    if (answer({1, 100, number, 1}).ends_with(kTooLarge)) break;
    ASSERT_LT(number, 9u);
  }
  EXPECT_GT(number, 6u);
  EXPECT_EQ(answer({1, 100, 1, 1}), "1 " + std::string(80, 'x'));
  // Other members have their own space, and answers free some of this member's.
  (void)apply({2, 100, 1, 1}, std::string(80, 'y'));
  EXPECT_TRUE(answer({2, 100, 1, 1}).ends_with("y"));
  (void)apply({1, 100, number + 1, number}, std::string(80, 'z'));
  EXPECT_TRUE(answer({1, 100, number + 1, 1}).ends_with("z"));
}

TEST_F(ForwardedWritesTest, ResultIncludesUseOfKey) {
  for (const auto use :
       {RequestResult::Key::kFirst, RequestResult::Key::kReplayed, RequestResult::Key::kReused}) {
    RequestResult result = failed_with("");
    result.key = use;
    result.statements.emplace_back().last_insert_id = 17;
    const Origin origin{1, 100, 1 + static_cast<std::uint64_t>(use), 1};
    ASSERT_EQ(admit(origin), WriteAdmission::kNew);
    table_.applied(origin, index_, result);
    const auto answer = table_.find(origin);
    ASSERT_TRUE(answer && answer->result.statements.size() == 1);
    EXPECT_EQ(answer->result.key, use);
    EXPECT_EQ(answer->result.statements[0].last_insert_id, 17);
  }
}

TEST_F(ForwardedWritesTest, ACopyMayBeAdmittedBeforeTheFirstIsApplied) {
  const Origin origin{1, 100, 5, 5};
  EXPECT_EQ(admit(origin), WriteAdmission::kNew);
  EXPECT_EQ(admit(origin), WriteAdmission::kSeen);
  EXPECT_EQ(admit({1, 100, 6, 6}), WriteAdmission::kNew);
  EXPECT_EQ(answer(origin), "-");
  table_.applied(origin, raft::Index(1), failed_with("five"));
  table_.repeated(origin);
  EXPECT_EQ(answer(origin), "1 five");
  table_.applied({1, 100, 6, 6}, raft::Index(3), failed_with("six"));
  EXPECT_EQ(answer(origin), "-");
}

// Whether a result fits depends on what was applied by then, not on what was admitted.
TEST_F(ForwardedWritesTest, LaterAdmissionsDoNotChangeKeptResults) {
  const auto applied_with = [&](bool grouped) {
    ForwardedWrites table(kLimits);
    std::vector<Origin> origins;
    for (std::uint64_t number = 1; number <= 10; number++) origins.push_back({1, 100, number, 1});
    origins.push_back({1, 100, 11, 3});
    raft::Index admitted;
    raft::Index applied;
    for (const Origin& origin : origins) {
      admitted = admitted.next();
      EXPECT_EQ(table.admit(origin, admitted), WriteAdmission::kNew);
      if (grouped) continue;
      table.applied(origin, admitted, failed_with(std::string(90, 'x')));
    }
    for (const Origin& origin : origins) {
      applied = applied.next();
      if (grouped) table.applied(origin, applied, failed_with(std::string(90, 'x')));
    }
    return table.record_bytes();
  };
  EXPECT_EQ(applied_with(true), applied_with(false));
}

TEST_F(ForwardedWritesTest, NumbersOfRemovedMemberStayUsed) {
  (void)apply({1, 100, 5, 5});
  (void)apply({1, 100, 7, 5});
  (void)apply({2, 100, 5, 5});
  members({2});
  EXPECT_EQ(table_.records().size(), 1u);
  EXPECT_EQ(answer({1, 100, 7, 5}), "-");
  // When the member comes back, late copies are not applied again, and it can continue.
  members({1, 2});
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kStale);
  EXPECT_EQ(apply({1, 100, 7, 5}), WriteAdmission::kStale);
  EXPECT_EQ(apply({1, 100, 8, 5}), WriteAdmission::kNew);
  EXPECT_EQ(answer({2, 100, 5, 5}), "3 no");
}

TEST_F(ForwardedWritesTest, LowestEpochsOfRemovedMembersAreForgotten) {
  for (std::uint64_t member = 1; member <= 6; member++) (void)apply({member, 200 - member, 1, 1});
  members({1, 2});
  std::vector<std::uint64_t> left;
  for (const SenderPosition& each : table_.positions()) left.push_back(each.member.value());
  EXPECT_EQ(left, (std::vector<std::uint64_t>{1, 2, 3, 4, 5}));
}

TEST_F(ForwardedWritesTest, AnsweredWritesAreNotJournaled) {
  for (std::uint64_t number = 1; number <= 100; number++) (void)apply({1, 100, number, number});
  EXPECT_EQ(table_.take_unsaved().size(), 1u);
  EXPECT_EQ(table_.unsaved_bytes(), 0u);
  EXPECT_TRUE(table_.take_unsaved().empty());
  (void)apply({1, 100, 101, 101});
  EXPECT_EQ(table_.unsaved_bytes(), table_.record_bytes());
  EXPECT_EQ(table_.take_unsaved().size(), 1u);
}

// Records from before a member was forgotten do not apply to its later writes.
TEST_F(ForwardedWritesTest, RecordsFromBeforeAMemberWasForgottenAreIgnored) {
  (void)apply({1, 100, 7, 1});
  const std::vector<OutcomeRecord> journal = table_.records();
  for (std::uint64_t member = 2; member <= 4; member++) (void)apply({member, 200, 1, 1});
  members({});
  members({1});
  EXPECT_EQ(apply({1, 100, 5, 5}), WriteAdmission::kNew);
  std::vector<OutcomeRecord> all = journal;
  for (const OutcomeRecord& each : table_.records()) all.push_back(each);
  restart(all);
  EXPECT_EQ(answer({1, 100, 7, 1}), "-");
  EXPECT_EQ(answer({1, 100, 5, 5}), "5 no");
}

TEST_F(ForwardedWritesTest, InvalidRecordIsRefused) {
  KeptOutcome outcome;
  outcome.kind = KeptOutcome::Kind::kForwarded;
  outcome.member = raft::RaftId(3);
  outcome.epoch = 100;
  outcome.number = 7;
  outcome.index = raft::Index(9);
  outcome.key_use = RequestResult::Key::kReplayed;
  outcome.result = "r";
  const Bytes record = *make_record(outcome);
  const std::optional<KeptOutcome> read = read_record(record);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->kind, outcome.kind);
  EXPECT_EQ(read->member, outcome.member);
  EXPECT_EQ(read->epoch, 100u);
  EXPECT_EQ(read->number, 7u);
  EXPECT_EQ(read->index, outcome.index);
  EXPECT_EQ(read->key_use, outcome.key_use);
  Bytes of_two = record;
  protozero::pbf_writer(of_two).add_string(4, "a key");
  EXPECT_FALSE(read_record(of_two));
  Bytes unknown_use = record;
  protozero::pbf_writer(unknown_use).add_uint32(10, 3);
  EXPECT_FALSE(read_record(unknown_use));
}

// However entries are grouped, and whichever snapshot a restart uses, each write is applied once
// and the same results are kept.
TEST_F(ForwardedWritesTest, StateFromSnapshotBehavesLikeOriginal) {
  for (const std::uint64_t seed : seeds(300)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    ForwardedWrites one_by_one(kLimits);
    table_.restore(std::vector<SenderPosition>());
    std::vector<OutcomeRecord> journal;
    std::set<std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>> executed;
    std::vector<Origin> sent;
    struct Turn {
      Origin origin;
      raft::Index index;
      RequestResult result;
      WriteAdmission admission;
    };
    std::vector<Turn> batch;
    const auto finish_batch = [&] {
      for (const Turn& each : batch) {
        if (each.admission == WriteAdmission::kNew)
          table_.applied(each.origin, each.index, each.result);
        if (each.admission == WriteAdmission::kSeen) table_.repeated(each.origin);
      }
      batch.clear();
    };
    raft::Index index;
    for (int step = 0; step < 300; step++) {
      index = index.next();
      Origin origin;
      if (!sent.empty() && random.chance(0.3)) {
        origin = sent[random.below(sent.size())];
      } else {
        origin.member = 1 + random.below(5);
        origin.epoch = 100 + static_cast<std::uint64_t>(step) / 100 + random.below(2);
        origin.number = 1 + static_cast<std::uint64_t>(step) / 4 + random.below(12);
        origin.answered_below = origin.number - random.below(std::min<std::uint64_t>(
                                                    origin.number, random.chance(0.9) ? 4 : 20));
        sent.push_back(origin);
      }
      if (table_.begins_epoch(origin)) finish_batch();
      Turn turn{origin, index, failed_with(std::string(random.below(160), 'x')), {}};
      turn.admission = one_by_one.admit(origin, index);
      ASSERT_EQ(table_.admit(origin, index), turn.admission);
      if (turn.admission == WriteAdmission::kNew) {
        ASSERT_TRUE(executed.emplace(origin.member, origin.epoch, origin.number).second);
        one_by_one.applied(origin, index, turn.result);
      }
      if (turn.admission == WriteAdmission::kSeen) one_by_one.repeated(origin);
      batch.push_back(std::move(turn));
      if (random.chance(0.7)) continue;

      finish_batch();
      if (random.chance(0.1)) {
        const std::uint64_t out = 1 + random.below(5);
        const auto is_member = [&](raft::RaftId id) { return id.value() != out; };
        table_.members_changed(is_member);
        one_by_one.members_changed(is_member);
      }
      if (random.chance(0.2)) {
        for (OutcomeRecord& each : table_.take_unsaved()) journal.push_back(std::move(each));
        if (random.chance(0.3)) journal = table_.records();
        if (random.chance(0.5)) restart(journal);
      }
      ASSERT_EQ(table_.positions(), one_by_one.positions());
      ASSERT_EQ(table_.record_bytes(), one_by_one.record_bytes());
      ASSERT_EQ(table_.records().size(), one_by_one.records().size());
      for (const Origin& each : sent) {
        const auto kept = one_by_one.find(each);
        ASSERT_EQ(answer(each), kept ? kept->index.to_string() + " " + kept->result.error : "-");
      }
    }
  }
}

}  // namespace
}  // namespace rqlite::dedup
