#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "fakes/captured_log.h"
#include "fakes/machine_fixture.h"
#include "storage/execution/request_runner.h"

namespace rqlite::execution {

inline constexpr sqlite::Budget kSmallBudget{
    .steps = 2'000'000, .disk_bytes = 1'000'000, .memory_bytes = 2'000'000};
inline constexpr const char* kOutOfSteps =
    "execute timeout: the request exceeds its limit of 2000000 steps (-write-timeout)";
inline constexpr const char* kOutOfDisk =
    "disk is full: the request exceeds its limit of 1.0 MB of disk space";
inline constexpr const char* kOutOfMemory =
    "out of memory: the request exceeds its limit of 2.0 MB for values";

// Its parameter: whether requests share transactions. The view `n` counts for ever.
class BudgetFixture : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    prepare({"CREATE TABLE t(a)",
             "CREATE VIEW n AS WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) "
             "SELECT i FROM c"});
  }

  void prepare(const std::vector<std::string>& sql) {
    ASSERT_TRUE(machine_.apply({{.sql = sql}}).ok());
    ASSERT_TRUE(machine_.results[0][0].ok()) << text_of_last();
    (void)log_.lines();  // about the schema
  }
  // The errors of all statements of the entry, in order.
  std::vector<std::string> errors(replica::TestEntry entry,
                                  const sqlite::Budget& budget = kSmallBudget) {
    entry.front().budget = budget;
    EXPECT_EQ(machine_.apply(entry).text(), "");
    std::vector<std::string> all;
    for (const command::RequestResult& request : machine_.results[0]) {
      if (!request.error.empty()) all.push_back(request.error);
      for (const command::StatementResult& each : request.statements) all.push_back(each.error);
    }
    return all;
  }
  std::string error_of(const std::string& sql, const sqlite::Budget& budget = kSmallBudget) {
    return errors({{.sql = {sql}, .unified = true}}, budget).at(0);
  }
  // Of a request whose budget is for the database as it is now.
  std::string last_error_of(std::vector<std::string> sql,
                            const sqlite::Budget& budget = kSmallBudget) {
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = std::move(sql), .growth = growth}}, budget).back();
  }
  std::string text_of_last() const { return replica::text_of(machine_.results[0]); }
  // The rows of t, such as "1|\n2|\n".
  std::string rows() {
    const std::string all = machine_.dump();
    return all.substr(all.rfind("\nt:\n") + 4);
  }

  CapturedLog log_;
  SimFileSystem files_;
  replica::MachineOnDisk machine_{files_, {.group_max = GetParam() ? GroupApply::kGroupMax : 0}};
};

}  // namespace rqlite::execution
