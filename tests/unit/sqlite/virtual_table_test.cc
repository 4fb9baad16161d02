#include "storage/sqlite/text/virtual_table.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace rqlite::sqlite {
namespace {

std::optional<std::string> content_of(const std::string& module) {
  return VirtualTable::parse("CREATE VIRTUAL TABLE f USING " + module).value().content;
}

TEST(VirtualTableDeclarationTest, ContentIsFoundHoweverItIsSpelled) {
  for (const char* module : {"fts5(a, content='')", "FTS5(CONTENT = \"\", a)", "fts4(a, content=)",
                             "fts5(a, /* none */ cont=[])"}) {
    EXPECT_EQ(content_of(module), "") << module;
  }
  EXPECT_EQ(content_of("fts5(a, content='my posts', content_rowid=id)"), "my posts");
}

TEST(VirtualTableDeclarationTest, ColumnsCommentsAndOtherOptionsAreNoContent) {
  for (const char* module : {"fts5(content, b)", "fts5(a /* , content='' */)", "csv(content='')",
                             "fts5(a, contentless_delete=0)", "fts3(a, content='')"}) {
    EXPECT_EQ(content_of(module), std::nullopt) << module;
  }
}

TEST(VirtualTableDeclarationTest, NameHasNoQuotesOrSchema) {
  const auto table =
      VirtualTable::parse("create virtual table if not exists main.[a b] using rtree");
  EXPECT_EQ(table.value().sure_shadow_table(), "a b_node");
  EXPECT_FALSE(VirtualTable::parse("CREATE TABLE virtual(a)"));
}

}  // namespace
}  // namespace rqlite::sqlite
