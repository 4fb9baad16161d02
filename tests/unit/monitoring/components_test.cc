#include "api/monitoring/components.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::monitoring {
namespace {

struct InStatus {
  void add_to(JsonTree& tree) const { tree["z"] = state; }
  std::string state;
};

struct InStatusAndVars {
  void add_to(JsonTree& tree) const { tree["a"] = 1; }
  void add_to(DebugVars& vars) const { vars["a"] = "1"; }
};

TEST(ComponentsTest, EachAddsItsCurrentStateToItsOutputsInOrder) {
  InStatus first{"old"};
  const InStatusAndVars second;
  Components components;
  components.add(&first);
  components.add(&second);
  first.state = "new";

  JsonTree tree = JsonTree::record();
  components.add_to(tree);
  EXPECT_EQ(tree.to_json(), R"({"z":"new","a":1})");
  DebugVars vars;
  components.add_to(vars);
  EXPECT_EQ(vars, (DebugVars{{"a", "1"}}));
  CounterMaps counters;
  components.add_to(counters);
  EXPECT_TRUE(counters.empty());
}

}  // namespace
}  // namespace rqlite::monitoring
