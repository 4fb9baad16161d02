#include "storage/replica/recovery/skipped_requests.h"

#include <gtest/gtest.h>

#include "fakes/captured_log.h"
#include "fakes/machine_fixture.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

TEST(SkippedRequestsTest, ReadsNamesInAnyOrderBetweenWhitespace) {
  EXPECT_EQ(SkippedRequests::parse("\r\n12.1\t 9.30\n12.1\n")->to_text(), " 9.30 12.1");
}

TEST(SkippedRequestsTest, RefusesAnythingElse) {
  for (const char* text :
       {"", " \n", "4711", "7", "4711.", ".3", "4711.0", "1.2.3", "1.2,3.4", "-1.1"}) {
    EXPECT_FALSE(SkippedRequests::parse(text).ok()) << text;
  }
}

TEST(SkippedRequestsTest, RefusesEntriesThatAreAppliedOrMissing) {
  const SkippedRequests skipped = *SkippedRequests::parse("10.1");
  EXPECT_TRUE(skipped.check_range(9, 10).ok());
  EXPECT_EQ(skipped.check_range(10, 20).text(),
            "request 10.1 cannot be left out: this node has applied it");
  EXPECT_EQ(skipped.check_range(1, 9).text(),
            "request 10.1 cannot be left out: the log ends with entry 9");
}

TEST(SkippedRequestsTest, ReplacesOnlyTheNamedRequests) {
  const CapturedLog quiet;
  const Bytes batch = batch_of({{{"DELETE FROM a"}}, {{"DELETE FROM b"}}});
  command::Command command = *command::decode_command(batch);
  const SkippedRequests skipped = *SkippedRequests::parse("9.1 10.2 11.3");
  ASSERT_TRUE(skipped.leave_out(10, command).ok());
  EXPECT_TRUE(command::RequestReader(command.requests[0]).refusal().empty());
  EXPECT_FALSE(command::RequestReader(command.requests[1]).refusal().empty());
  EXPECT_EQ(skipped.leave_out(11, command).text(),
            "request 11.3 cannot be left out: the entry has 2 requests");
}

}  // namespace
}  // namespace rqlite::replica
