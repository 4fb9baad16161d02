#include "services/undo/identity/children.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

TEST(ChildrenTest, AreSearchedOnlyWithAnIndexThatFindsFew) {
  const auto searches = [](const std::string& index, std::int64_t rows) {
    Timeline db(
        "CREATE TABLE p (tenant, id, PRIMARY KEY (tenant, id));"
        "CREATE TABLE c (tenant, id, p, FOREIGN KEY (tenant, p) REFERENCES p);" +
            index,
        {});
    Attempt attempt(db.progress);
    State state(db.now(), attempt);
    const Change change{.table = *state.table("p"), .source = "p", .removes = rows};
    return join_children(change, state.children_of("p").front(), change.table.key).index.empty();
  };
  EXPECT_FALSE(searches("", 1));
  EXPECT_TRUE(searches("CREATE INDEX i ON c (tenant, id)", 1));
  EXPECT_FALSE(searches("CREATE INDEX i ON c (tenant, id)", 1000));
  EXPECT_TRUE(searches("CREATE INDEX i ON c (p, tenant, id)", 1000));
  EXPECT_FALSE(searches("CREATE INDEX i ON c (p, tenant COLLATE nocase)", 1000));
  EXPECT_TRUE(searches("CREATE UNIQUE INDEX i ON c (p)", 1000));
}

}  // namespace
}  // namespace rqlite::undo
