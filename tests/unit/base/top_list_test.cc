#include "common/base/top_list.h"

#include <gmock/gmock.h>

namespace rqlite {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

TEST(TopListTest, ShowsTheHighestCountsFirst) {
  TopList list;
  list.add("a", 1);
  list.add("b", 5);
  list.add("a", 2);
  list.add("c", 3);
  EXPECT_THAT(list.highest(9), ElementsAre(Pair("b", 5), Pair("a", 3), Pair("c", 3)));
  EXPECT_THAT(list.highest(1), ElementsAre(Pair("b", 5)));
}

TEST(TopListTest, FrequentNamesStayAmongMany) {
  TopList list;
  for (int i = 0; i < 10'000; i++) {
    list.add("frequent", 1);
    list.add("rare " + std::to_string(i), 1);
  }
  const std::vector<TopList::Entry> highest = list.highest(1000);
  EXPECT_EQ(highest.size(), TopList::kNamesMax);
  EXPECT_THAT(highest.front(), Pair("frequent", 10'000));
}

}  // namespace
}  // namespace rqlite
