#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "services/requests/statements.h"

namespace rqlite::requests {
namespace {

using ::testing::HasSubstr;

std::string refusal_of(const std::vector<std::string>& texts, const std::string& copies) {
  StatementsWriter writer({});
  for (const std::string& sql : texts) writer.begin_statement(sql);
  return refusal(writer.finish(), copies);
}

TEST(RefusalTest, VacuumIntoWritesOnlyToTheFolderOfTheOperator) {
  EXPECT_EQ(refusal_of({"VACUUM INTO '/copies/a b.sqlite'"}, "/copies"), "");
  for (const char* path : {"/copies", "/copies/", "/copies/.", "/copies/..", "/copies/../a",
                           "/copies/a/b", "/copies2/a", "/a", "a", "file:/copies/a", ""}) {
    EXPECT_THAT(refusal_of({"VACUUM INTO '" + std::string(path) + "'"}, "/copies"),
                HasSubstr("name the file as '/copies/NAME'"))
        << path;
  }
  EXPECT_NE(refusal_of({"VACUUM INTO '/copies/a'; VACUUM INTO '/b'"}, "/copies"), "");
}

TEST(RefusalTest, WithoutAFolderTheFlagIsNamed) {
  EXPECT_THAT(refusal_of({"VACUUM INTO '/a.db'"}, ""), HasSubstr("-vacuum-into-dir"));
  EXPECT_EQ(refusal_of({"VACUUM"}, ""), "");
  EXPECT_EQ(refusal_of({"ATTACH 'a' AS b; VACUUM INTO '/a'"}, ""), "disallowed attach");
}

TEST(RefusalTest, EachStatementOfAListCounts) {
  const std::vector<std::string> texts = {"VACUUM INTO '/copies/a'", "SELECT 1", "VACUUM INTO ?"};
  EXPECT_THAT(refusal_of(texts, "/copies"), HasSubstr("not as an expression or a parameter"));
  EXPECT_EQ(refusal_of({"SELECT 1"}, ""), "");
}

}  // namespace
}  // namespace rqlite::requests
