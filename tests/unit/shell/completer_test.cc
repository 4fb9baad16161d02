#include "tools/shell/completer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/sim_file_system.h"

namespace rqlite::shell {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::IsSupersetOf;

class CompleterTest : public ::testing::Test {
 protected:
  std::vector<std::string> words(std::string_view line) { return completer_.complete(line).words; }

  SimFileSystem files_;
  Completer completer_{
      files_,
      [] { return SchemaNames{{{"orders", "id"}, {"orders", "order date"}, {"people", "id"}}}; }};
};

TEST_F(CompleterTest, CommandsAndTheirArguments) {
  EXPECT_THAT(words(".re"),
              ElementsAre(".read", ".ready", ".reap", ".remove", ".restore", ".restore-table"));
  EXPECT_THAT(words(".mode "), IsSupersetOf({"box", "csv", "line"}));
  EXPECT_THAT(words(".tab"), ElementsAre(".tables"));
  EXPECT_THAT(words(".schema o"), ElementsAre("orders"));
  EXPECT_THAT(words(".timer o"), ElementsAre("off", "on"));
  EXPECT_THAT(words(".queue "), ElementsAre("discard", "failed", "resend"));
  EXPECT_THAT(words(".queue discard -"), ElementsAre("--to"));
  EXPECT_THAT(words(".queue resend 7 "), ElementsAre("--force"));
  EXPECT_THAT(words(".show "), IsEmpty());
}

TEST_F(CompleterTest, NamesOfFiles) {
  ASSERT_TRUE(files_.make_directories("/data/old").ok());
  ASSERT_TRUE(files_.replace_file("/data/orders.csv", "").ok());
  EXPECT_THAT(words(".import /data/o"), Contains("/data/orders.csv"));
  EXPECT_THAT(words(".import /data/orders.csv o"), ElementsAre("orders"));
}

TEST_F(CompleterTest, WordsOfSql) {
  EXPECT_THAT(words("SELECT * from "), ElementsAre("orders", "people"));
  EXPECT_THAT(words("SELECT id FROM OR"), ElementsAre("orders"));
  EXPECT_THAT(words("sel"), ElementsAre("select"));
  EXPECT_THAT(words(".watch SELECT * FROM p"), ElementsAre("people"));
  EXPECT_THAT(words("SELECT 1 WHE"), ElementsAre("WHEN", "WHERE"));
  EXPECT_THAT(words("SELECT orders."), ElementsAre("\"order date\"", "id"));
  EXPECT_EQ(completer_.complete("SELECT or").begin, 7u);
}

}  // namespace
}  // namespace rqlite::shell
