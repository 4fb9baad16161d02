#include "tools/bench/request.h"

#include <gtest/gtest.h>

namespace rqlite::bench {
namespace {

// "ok", or the reason why a plain request failed.
std::string verdict(const Bytes& body, int status = 200, bool is_queued = false) {
  const Status checked = check_response(status, body, is_queued);
  return checked.ok() ? "ok" : checked.text();
}

std::string queued_verdict(const Bytes& body, int status = 200) {
  return verdict(body, status, true);
}

TEST(RequestTest, AParameterJoinsTheQuery) {
  EXPECT_EQ(with_parameter("/db/execute", "queue"), "/db/execute?queue");
  EXPECT_EQ(with_parameter("/db/execute?timeout=1s", "queue"), "/db/execute?timeout=1s&queue");
}

TEST(RequestTest, TheBodyIsAListOfEqualStatements) {
  EXPECT_EQ(list_of("SELECT 1", 1), R"(["SELECT 1"])");
  EXPECT_EQ(list_of("a\"b", 3), R"(["a\"b","a\"b","a\"b"])");
}

TEST(RequestTest, ResultsWithoutErrorsAreASuccess) {
  EXPECT_EQ(verdict(R"({"results":[{}]})"), "ok");
  EXPECT_EQ(verdict(R"({"results":[{"last_insert_id":1,"rows_affected":1},{}],"time":0.1})"), "ok");
  EXPECT_EQ(verdict(R"({"results":[{"columns":["error"],"types":["text"],"values":[["error"]]}]})"),
            "ok");
}

TEST(RequestTest, AnErrorInTheBodyIsAFailure) {
  EXPECT_EQ(verdict(R"({"results":[{},{"error":"no such table: a"}]})"),
            "received error: no such table: a");
  EXPECT_EQ(verdict(R"({"results":[],"error":"disallowed attach"})"),
            "received error: disallowed attach");
  EXPECT_EQ(queued_verdict(R"({"results":[],"error":"disallowed attach"})"),
            "received error: disallowed attach");
}

TEST(RequestTest, OnlyQueuedWritesHaveNoResults) {
  EXPECT_EQ(verdict(R"({"results":[]})"), "expected at least 1 result, got 0");
  EXPECT_EQ(verdict("{}"), "expected at least 1 result, got 0");
  EXPECT_EQ(queued_verdict(R"({"results":[],"sequence_number":7})"), "ok");
}

TEST(RequestTest, AnyOtherStatusIsAFailure) {
  EXPECT_EQ(verdict(R"({"results":[{}]})", 201), "received 201 Created");
  EXPECT_EQ(queued_verdict("leader not found\n", 503), "received 503 Service Unavailable");
}

TEST(RequestTest, ABodyThatIsNoResponseOfANodeIsAFailure) {
  for (const char* body : {"", "<html>", "[]", R"({"results":1})", R"({"results":[1]})",
                           R"({"results":[{}])", R"({"error":1})"}) {
    EXPECT_EQ(verdict(body).substr(0, 30), "received an invalid response: ") << body;
  }
}

}  // namespace
}  // namespace rqlite::bench
