#include <gtest/gtest.h>

#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {
namespace {

using Paths = std::vector<std::string>;

Paths copies_in(std::string_view sql) { return check_text(sql).copies; }

TEST(VacuumIntoTest, FilesAreFoundInAnySpelling) {
  EXPECT_EQ(copies_in("VACUUM; SELECT 'VACUUM INTO'; VACUUM main"), Paths());
  EXPECT_EQ(copies_in("vacuum/**/into'/a''b' -- c"), Paths({"/a'b"}));
  EXPECT_EQ(copies_in("SELECT 1;; VACUUM main INTO '/a'; VACUUM \"into\" INTO '/b';"),
            Paths({"/a", "/b"}));
}

TEST(VacuumIntoTest, NonLiteralPathIsUnknown) {
  for (const char* sql : {"VACUUM INTO ?", "VACUUM INTO '/a' || '/b'", "VACUUM INTO \"/a\"",
                          "VACUUM INTO x'2f61'", "VACUUM INTO ('/a')", "VACUUM INTO"}) {
    EXPECT_EQ(copies_in(sql), Paths({""})) << sql;
  }
}

}  // namespace
}  // namespace rqlite::sqlite
