#include "storage/execution/binder.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "execution/request_applier.h"

namespace rqlite::execution {
namespace {

class BinderTest : public ::testing::TestWithParam<bool> {
 protected:
  using Values = std::vector<std::pair<std::string, int>>;  // an empty name: positional

  // The rows that `sql` inserts into t, or its error.
  std::string inserted(const std::string& sql, const Values& values) {
    RequestApplier applier;
    EXPECT_EQ(applier.apply({"CREATE TABLE t(v)"}), "ok");
    Bytes batch;
    {
      command::RequestBuilder builder(batch, {.unified = true, .native = GetParam()});
      builder.begin_statement(sql);
      for (const auto& [name, value] : values) {
        if (!name.empty()) builder.add_name(name);
        builder.add_value(sqlite::ValueView::of_integer(value));
      }
    }
    EXPECT_TRUE(applier.begin_encoded(std::move(batch)).ok());
    const std::string result = applier.result();
    return result == "ok" ? applier.read("SELECT v FROM t") : result;
  }
};
INSTANTIATE_TEST_SUITE_P(NativeOrNot, BinderTest, ::testing::Bool());

TEST_P(BinderTest, NameMatchesEachPrefixAndItsLastValueCounts) {
  EXPECT_EQ(inserted("INSERT INTO t VALUES(?), (:b), (@a), ($b), (:b)",
                     {{"", 1}, {"b", 2}, {"a", 3}, {"b", 4}}),
            "1,4,3,4,4");
}

// With a search of all names for each name, this would exceed the time limit of a test.
TEST_P(BinderTest, BindsManyNames) {
  std::string sql = "INSERT INTO t SELECT sum(column1) FROM (VALUES(0)";
  Values values;
  for (int i = 1; i <= 10'000; i++) {
    sql += fmt::format(", (:v{0} = {0})", i);
    values.emplace_back(fmt::format("v{}", i), i);
  }
  EXPECT_EQ(inserted(sql + ")", values), "10000");
}

TEST_P(BinderTest, OnlyANativeRequestRefusesAnUnknownName) {
  EXPECT_EQ(inserted("INSERT INTO t VALUES(:a)", {{"z", 1}, {"a", 2}}),
            GetParam() ? "the statement has no parameter z" : "2");
}

}  // namespace
}  // namespace rqlite::execution
