// Deployments whose file has no "history", so that only backups carry the writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "deployments/scenario_fixture.h"

namespace rqlite::deployments {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The parameter says whether the backups have time stamps.
class WithoutArchiveTest : public ::testing::WithParamInterface<bool>, public ScenarioTest {
 protected:
  WithoutArchiveTest() { keys_ = GetParam() ? R"("timestamp": true, )" : ""; }

  void turn_handover_off() { keys_ += R"("handover": false, )"; }
  // The acknowledged rows of one container.
  [[nodiscard]] std::vector<std::string> rows_of(const Container& container) const {
    std::vector<std::string> rows = acknowledged_rows();
    std::erase_if(rows, [&](const std::string& row) {
      return !row.ends_with(" of " + std::to_string(container.id()) + ")");
    });
    return rows;
  }
};

TEST_P(WithoutArchiveTest, StopLosesNoWrite) {
  turn_handover_off();
  simulate([&] {
    stop_cleanly(deploy(kWrites));
    EXPECT_THAT(deploy(kNeverWrites).lacks(acknowledged_rows()), IsEmpty());
  });
}

TEST_P(WithoutArchiveTest, OverlappingDeploymentsLoseNoWrite) {
  simulate([&] {
    Container& first = deploy(kWrites);
    Container& second = deploy(kWrites);
    stop_cleanly(first);
    Container& third = deploy(kNeverWrites);
    stop_cleanly(second);
    EXPECT_THAT(third.lacks(acknowledged_rows()), IsEmpty());
  });
}

TEST_P(WithoutArchiveTest, OldContainerResumesAfterAnAbandonedDeployment) {
  simulate([&] {
    Container& old = deploy(kWrites);
    stop_cleanly(deploy(kNeverWrites));
    EXPECT_TRUE(old.takes_writes());
  });
}

TEST_P(WithoutArchiveTest, OldContainerDoesNotResumeWithoutTheWritesOfItsSuccessor) {
  simulate([&] {
    Container& old = deploy(kWrites);
    stop_cleanly(deploy(kWrites));
    EXPECT_FALSE(old.takes_writes());
    EXPECT_THAT(deploy(kNeverWrites).lacks(acknowledged_rows()), IsEmpty());
  });
}

TEST_P(WithoutArchiveTest, LateBackupWithoutAHandoverDoesNotEndTheBackupsOfTheNewCluster) {
  turn_handover_off();
  simulate([&] {
    Container& old = deploy(kWrites);
    Container& next = deploy(kWrites);
    stop_cleanly(old);
    stop_cleanly(next);
    EXPECT_THAT(log(), HasSubstr("the cluster before has stored a backup"));
    EXPECT_THAT(deploy(kNeverWrites).lacks(rows_of(next)), IsEmpty());
  });
}

TEST_P(WithoutArchiveTest, ContainerThatStopsAfterItsSuccessorHasStoredABackupFails) {
  turn_handover_off();
  simulate([&] {
    Container& old = deploy(kWrites);
    stop_cleanly(deploy(kWrites));
    old.terminate();
    settle();
    EXPECT_EQ(old.exit_status(), 1);
    EXPECT_EQ(launch(kNeverWrites).exit_status(), 1);
    EXPECT_THAT(log(), HasSubstr("two clusters have stored backups there"));
  });
}

TEST_P(WithoutArchiveTest, ContainerThatHasWrittenUnseenByItsSuccessorFails) {
  simulate([&] {
    Container& first = deploy(kWrites);
    stop_cleanly(first);
    Container& unseen = start(first.volume(), kWrites);
    unseen.link().share = 1.0;
    unseen.link().fault = Fault::kRefused;
    unseen.link().bad_until = scheduler::elapsed() + std::chrono::seconds(30);
    deploy(kNeverWrites);
    EXPECT_THAT(log(), HasSubstr("this node takes writes before"));
    unseen.terminate();
    settle();
    EXPECT_EQ(unseen.exit_status(), 1);
    EXPECT_THAT(log(), HasSubstr("the next cluster has not waited for this node"));
  });
}

TEST_P(WithoutArchiveTest, ContainerThatStartsDuringAnOutageStopsCleanlyAfterIt) {
  simulate([&] {
    Container& first = deploy(kWrites);
    stop_cleanly(first);
    Container& again = start(first.volume(), kWrites);
    again.link().share = 1.0;
    again.link().fault = Fault::kRefused;
    again.link().bad_until = scheduler::elapsed() + std::chrono::seconds(30);
    settle();
    EXPECT_THAT(log(), HasSubstr("this node takes writes before"));
    stop_cleanly(again);
    EXPECT_THAT(deploy(kNeverWrites).lacks(acknowledged_rows()), IsEmpty());
  });
}

INSTANTIATE_TEST_SUITE_P(Timestamps, WithoutArchiveTest, ::testing::Bool());

}  // namespace
}  // namespace rqlite::deployments
