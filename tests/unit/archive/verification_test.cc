#include "services/archive/verification.h"

#include "archive/archive_fixture.h"

namespace rqlite::archive {
namespace {

using VerificationTest = ArchiveFixture;

TEST_F(VerificationTest, ChecksumsRevealAlteredAndMissingObjects) {
  std::vector<Object> bases{back_up("")};
  const std::vector<std::string> names{archive("a"), archive("b")};
  bases.push_back(back_up("B"));
  EXPECT_TRUE(verify_checksums(bucket_, bases).ok());
  for (const std::string& name : names) {
    const Bytes content = std::exchange(storage_.objects[name], "other");
    EXPECT_THAT(verify_checksums(bucket_, bases).text(), HasSubstr(name));
    storage_.objects.erase(name);
    EXPECT_THAT(verify_checksums(bucket_, bases).text(), HasSubstr("is missing"));
    storage_.objects[name] = content;
  }
}

}  // namespace
}  // namespace rqlite::archive
