#include "api/mcp/route_response.h"

#include <gtest/gtest.h>

#include "common/base/text_encoding.h"
#include "common/json/json.h"

namespace rqlite::mcp {
namespace {

Bytes many_rows() {
  Bytes rows;
  for (int i = 0; i < 20'000; i++) rows += R"(["]\"}",1],)";
  return rows;
}

TEST(RouteResponseTest, ShortBodyStaysAsItIs) {
  constexpr BytesView kBody =
      R"({"results":[{"values":[["]\"}"],["\\"]]},{"error":"[a"}],"changes":{"t":{"insert":1}}})";
  RouteResponse response(net::Response::json(""));
  for (const char& c : kBody) response.append({&c, 1});
  EXPECT_EQ(response.body(), kBody);
  EXPECT_FALSE(response.is_full() || response.is_partial());
}

TEST(RouteResponseTest, KeepsWholeRowsAndWhatFollowsThem) {
  RouteResponse response(net::Response::json(R"({"results":[{"values":[)" + many_rows() + "[2"));
  EXPECT_TRUE(response.is_full() && response.is_partial());
  EXPECT_TRUE(response.body().ends_with(",1]]}]}"));
  response.append(R"(]]},{"columns":["a","b"],"values":[[3],[4]]}],"raft_index":7})");
  const Bytes body = response.body();
  EXPECT_TRUE(body.ends_with(R"(,1]]},{"columns":["a","b"],"values":[[3],[4]]}],"raft_index":7})"));
  EXPECT_GT(body.size(), kResultBytesMax);
  EXPECT_LT(body.size(), 3 * kResultBytesMax);
}

TEST(RouteResponseTest, CutsALongStringBetweenCharacters) {
  for (const char* character : {"a", "€", "\\n", "\\\\", "\\u003c", "\\\"é"}) {
    for (std::size_t offset = 0; offset < 6; offset++) {
      Bytes text(offset, 'x');
      while (text.size() < 2 * kResultBytesMax) text += character;
      const Bytes body =
          RouteResponse(net::Response::json(R"({"a":")" + text + R"(","b":1})")).body();
      EXPECT_TRUE(check_json(body).ok() && check_utf8(body).ok()) << character << offset;
      EXPECT_GT(body.size(), kResultBytesMax);
      EXPECT_LT(body.size(), kResultBytesMax + 30);
    }
  }
}

}  // namespace
}  // namespace rqlite::mcp
