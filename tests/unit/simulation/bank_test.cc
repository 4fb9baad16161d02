#include "simulation/bank.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace rqlite::simulation::bank {
namespace {

// A correct history: transaction 0 moves 10 to the savings, 1 audits, and 2 moves 5 more.
class BankTest : public testing::Test {
 protected:
  using Outcome = Transaction::Outcome;

  static Transaction transfer(std::int64_t number, std::int64_t balance, std::int64_t amount,
                              std::int64_t id, std::uint64_t entry) {
    return {.statements =
                {{"SELECT balance FROM checking WHERE id = 0", {}, std::to_string(balance)},
                 {"UPDATE checking SET balance = ? WHERE id = 0", {balance - amount}},
                 {"UPDATE savings SET balance = balance + ? WHERE id = 0", {amount}},
                 {std::string(kSign), {std::nullopt, number}, "1 with id " + std::to_string(id)}},
            .outcome = Outcome::kStored,
            .entry = entry};
  }
  [[nodiscard]] std::string breach() const {
    const std::string content = "ok|\nchecking:\n0|" + balance_ + "|\n1|100|\n2|100|\ncommits:\n" +
                                commits_ + "savings:\n0|115|\n1|100|\n2|100|\n";
    return check(all_, {{0, content}});
  }

  std::vector<Transaction> all_ = {
      transfer(0, 100, 10, /*id=*/17, /*entry=*/10),
      {.statements = {{std::string(kPlace), {}, "1"},
                      {std::string(kSum), {}, "600"},
                      {"SELECT balance FROM savings", {}, "110 100 100"}},
       .view = 15},
      transfer(2, 90, 5, /*id=*/1, /*entry=*/20)};
  std::string balance_ = "85";
  std::string commits_ = "1|1|2|\n17|0|0|\n";
};

TEST_F(BankTest, SerialHistoryPasses) { EXPECT_EQ(breach(), ""); }

TEST_F(BankTest, CommitWithUnknownOutcomeHasThePlaceOfItsRow) {
  all_[0].outcome = Outcome::kUnknown;
  all_[0].entry = 0;
  all_.push_back({.outcome = Outcome::kUnknown});
  EXPECT_EQ(breach(), "");
}

TEST_F(BankTest, LostUpdateIsFound) {
  all_[2] = transfer(2, 100, 5, 1, 20);
  balance_ = "95";
  EXPECT_EQ(
      breach(),
      "transaction 2 saw '100' instead of '90' for SELECT balance FROM checking WHERE id = 0");
}

TEST_F(BankTest, RowWithAnotherIdThanItsClientSawIsFound) {
  commits_ = "2|1|2|\n17|0|0|\n";
  EXPECT_TRUE(breach().starts_with("transaction 2 saw '1 with id 1' instead of '1 with id 2'"));
}

TEST_F(BankTest, ViewOfTwoMomentsIsFound) {
  all_[1].statements[2].seen = "115 100 100";
  EXPECT_TRUE(breach().starts_with("transaction 1 saw '115 100 100' instead of '110 100 100'"));
  all_[1].statements[1].seen = "605";
  EXPECT_EQ(breach(), "transaction 1 saw the sum '605'");
}

TEST_F(BankTest, OutcomeThatIsNotWhatIsStoredIsFound) {
  all_[2].outcome = Outcome::kNotStored;
  EXPECT_EQ(breach(), "transaction 2 was refused, and is stored");
  commits_ = "1|1|2|\n";
  EXPECT_EQ(breach(), "transaction 0 was acknowledged, and is lost");
  commits_ = "1|1|0|\n17|0|0|\n";
  EXPECT_EQ(breach(), "transaction 0 is stored 2 times");
}

TEST_F(BankTest, IndexThatContradictsTheOrderIsFound) {
  all_[1].view = 9;
  EXPECT_EQ(breach(), "transaction 1 saw entry 10 in its view of entry 9");
  all_[1].view = 20;
  EXPECT_EQ(breach(), "transaction 2 is not stored at the place of its entry 20");
  all_[1].view_min = 21;
  EXPECT_EQ(breach(), "transaction 1 misses entry 21, which was acknowledged before");
}

TEST_F(BankTest, RowThatNoTransactionWroteIsFound) {
  balance_ = "84";
  EXPECT_EQ(breach(), "the table checking has other rows than its transactions give");
}

}  // namespace
}  // namespace rqlite::simulation::bank
