#include "storage/raft/pending_proposals.h"

#include <gtest/gtest.h>

#include <vector>

namespace rqlite::raft {
namespace {

class PendingProposalsTest : public ::testing::Test {
 protected:
  class Writing final : public Proposal {
   public:
    explicit Writing(std::vector<Code>& told) : told_(told) {}
    [[nodiscard]] BytesView data() const override { return "a write"; }
    void failed(const Status& why) override { told_.push_back(why.code()); }

   private:
    std::vector<Code>& told_;
  };

  void add(std::uint64_t index, std::uint64_t term, EntryKind kind = EntryKind::kNormal) {
    pending_.add(Index(index), Term(term), kind, std::make_unique<Writing>(told_));
  }
  // Whether the committed entry brings the proposal that is pending at its index.
  bool take(std::uint64_t index, std::uint64_t term) {
    return pending_.take({Index(index), Term(term), EntryKind::kNormal, {}}) != nullptr;
  }

  PendingProposals pending_;
  std::vector<Code> told_;
};

TEST_F(PendingProposalsTest, EntryBringsItsOwnProposal) {
  add(5, 2);
  EXPECT_FALSE(take(4, 2));  // the leader's own
  EXPECT_TRUE(take(5, 2));
  EXPECT_EQ(told_, std::vector<Code>());
  EXPECT_TRUE(pending_.is_empty());
}

// Its writer must not be told that it is stored.
TEST_F(PendingProposalsTest, ProposalFailsIfAnotherLeadersEntryTakesItsIndex) {
  add(5, 2);
  add(6, 2);
  EXPECT_TRUE(pending_.has_older_than(Term(4)));
  EXPECT_FALSE(take(5, 3));
  EXPECT_EQ(told_, std::vector{Code::kNotLeader});
  EXPECT_FALSE(take(6, 4));
  EXPECT_TRUE(pending_.is_empty());
}

TEST_F(PendingProposalsTest, ChangeOfMembersThatTheCoreHasRefusedFails) {
  add(5, 2, EntryKind::kChange);
  EXPECT_FALSE(take(5, 2));  // an empty entry took its place
  EXPECT_EQ(told_, std::vector{Code::kUnavailable});
}

TEST_F(PendingProposalsTest, EntryOfAProposerWhoWasToldBringsNoProposal) {
  add(5, 2);
  pending_.tell({Code::kUnknown, "no majority answers"});
  EXPECT_FALSE(take(5, 2));
  EXPECT_EQ(told_, std::vector{Code::kUnknown});
}

}  // namespace
}  // namespace rqlite::raft
