#include "api/mcp/route_response.h"

#include <gtest/gtest.h>

#include "common/json/json.h"

namespace rqlite::mcp {
namespace {

TEST(RouteResponseTest, OutlineIsJsonWhereverTheBodyEnds) {
  constexpr BytesView kBody =
      R"({"results":[{"values":[["]\"}"],["\\"]]},{"error":"[a"}],"changes":{"t":{"insert":1}}})";
  RouteResponse response(net::Response::json(""));
  for (const char& c : kBody) {
    response.append({&c, 1});
    for (const Bytes& json : {response.outline(), response.closed_start()}) {
      EXPECT_TRUE(json.empty() || check_json(json).ok()) << json;
    }
  }
  EXPECT_EQ(response.closed_start(), kBody);
  EXPECT_EQ(response.outline(),
            R"({"results":[{"values":[]},{"error":"[a"}],"changes":{"t":{"insert":1}}})");
}

TEST(RouteResponseTest, BodyIsCutBeyondTheLimit) {
  RouteResponse response(net::Response::json(Bytes(kResultBytesMax, ' ')));
  EXPECT_FALSE(response.is_cut());
  response.append("1");
  EXPECT_TRUE(response.is_cut());
  EXPECT_EQ(response.start().size(), kResultBytesMax);
}

}  // namespace
}  // namespace rqlite::mcp
