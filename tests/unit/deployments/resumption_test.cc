// restore::Service::resumes(), which a container calls every second. If it returns true, the
// container starts its node again. These tests are here because they need simulated time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "deployments/scenario_fixture.h"

namespace rqlite::deployments {
namespace {

using ::testing::IsEmpty;

using ResumptionTest = ScenarioTest;

TEST_F(ResumptionTest, NodeThatServesDoesNotResume) {
  simulate([this] { EXPECT_EQ(resumptions_of(deploy(kWrites)), 0); });
}

TEST_F(ResumptionTest, NodeDoesNotResumeWhileItsSuccessorLives) {
  simulate([this] {
    const Container& old = deploy(kWrites);
    deploy(kNeverWrites);
    EXPECT_EQ(resumptions_of(old), 0);
    EXPECT_FALSE(old.takes_writes());
  });
}

TEST_F(ResumptionTest, NodeResumesWithItsDataAfterASuccessorWithoutWrites) {
  simulate([this] {
    Container& old = deploy(kWrites);
    const std::uint64_t id = raft_id_of(old);
    const std::vector<std::string> rows = acknowledged_rows();
    ASSERT_FALSE(rows.empty());

    stop_cleanly(deploy(kNeverWrites));
    EXPECT_EQ(resumptions_of(old), 1);
    EXPECT_EQ(raft_id_of(old), id);
    ASSERT_TRUE(old.takes_writes());
    EXPECT_THAT(old.lacks(rows), IsEmpty());
  });
}

TEST_F(ResumptionTest, NodeStartsAfreshAfterASuccessorThatWrote) {
  simulate([this] {
    Container& old = deploy(kWrites);
    const std::uint64_t id = raft_id_of(old);
    Container& successor = deploy(kWrites);
    const std::vector<std::string> rows = acknowledged_rows();
    ASSERT_FALSE(rows.empty());
    ASSERT_FALSE(old.volume().has(rows.back()));

    stop_cleanly(successor);
    EXPECT_EQ(resumptions_of(old), 1);
    EXPECT_NE(raft_id_of(old), id);
    ASSERT_TRUE(old.takes_writes());
    EXPECT_THAT(old.lacks(rows), IsEmpty());
  });
}

}  // namespace
}  // namespace rqlite::deployments
