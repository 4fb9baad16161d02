#include "api/http/request_cost.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::http {
namespace {

using Form = RequestCost::Form;

std::string times(std::size_t count, std::string_view part) {
  std::string text;
  while (count-- > 0) text += part;
  return text;
}

// The bytes of memory for each byte of the body, on a single node.
std::uint64_t factor(Form form, const std::string& body) {
  return RequestCost(form, 0, false).of(body) / body.size();
}

constexpr std::size_t kMany = 10'000;

TEST(RequestCostTest, ValueCostsOnlyItsCopies) {
  const std::string looks_expensive = times(kMany, R"([1,{\"a\":;\\)");
  EXPECT_EQ(factor(Form::kList, R"([["SELECT ?",")" + looks_expensive + "\"]]"), 3u);
  EXPECT_EQ(factor(Form::kHrana, R"({"sql":"a","value":")" + looks_expensive + "\"}"), 3u);
}

TEST(RequestCostTest, MembersAndUntouchedMemoryAddCopies) {
  EXPECT_EQ(RequestCost(Form::kList, 2, false).of_size(1), 6u);
  EXPECT_EQ(RequestCost(Form::kList, 0, true).of_size(1), 10u);
  EXPECT_EQ(RequestCost(Form::kSql, 0, true).of_size(1), 5u);
}

TEST(RequestCostTest, StatementsAndParametersCount) {
  EXPECT_GE(factor(Form::kList, "[" + times(kMany, R"(";",)") + "\";\"]"), 45u);
  EXPECT_GE(factor(Form::kList, R"([["a")" + times(kMany, ",1") + "]]"), 45u);
  EXPECT_GE(factor(Form::kList, R"([["a",{"a":1)" + times(kMany, R"(,"b":1)") + "}]]"), 30u);
  EXPECT_GE(factor(Form::kList, R"([["\\")" + times(kMany, ",1")), 45u) << "also if it is cut";
}

TEST(RequestCostTest, ParametersOfOneStatementAreInMemoryAtATime) {
  const std::string statement = R"(["a")" + times(100, ",1") + "],";
  EXPECT_LE(factor(Form::kList, "[" + times(1000, statement) + "\"a\"]"), 8u);
}

TEST(RequestCostTest, BytesOfABlobAreNoParameters) {
  EXPECT_LE(factor(Form::kList, R"([["a",[1)" + times(kMany, ",1") + "]]]"), 8u);
}

TEST(RequestCostTest, TokensOfTheLongestStatementCount) {
  const std::string sql = "DELETE FROM t WHERE a IN(1" + times(kMany, ",1") + ")";
  EXPECT_GE(factor(Form::kSql, sql), 100u);
  EXPECT_GE(factor(Form::kList, "[\"" + sql + "\"]"), 100u);
  EXPECT_GE(factor(Form::kList, R"([["a",1],[")" + sql + "\",1]]"), 100u);
  EXPECT_GE(factor(Form::kHrana, R"({"s\u0071l" : ")" + sql + "\"}"), 100u);
  EXPECT_EQ(factor(Form::kSql, times(kMany, "INSERT INTO t VALUES(1);")), 4u);
}

TEST(RequestCostTest, OnlyRowsOfLiteralsAreCheap) {
  const std::string rows = times(kMany, ",(1)");
  EXPECT_LE(factor(Form::kSql, "INSERT INTO t VALUES(1)" + rows), 45u);
  EXPECT_GE(factor(Form::kSql, "INSERT INTO t VALUES(random())" + rows), 100u);
  EXPECT_GE(factor(Form::kSql, "INSERT INTO t WITH a AS(VALUES(1)) VALUES(1)" + rows), 100u);
}

TEST(RequestCostTest, StepsOfHranaCountAlsoInAScript) {
  EXPECT_GE(factor(Form::kHrana, "{\"steps\":[" + times(kMany, "{},") + "{}]}"), 150u);
  EXPECT_GE(factor(Form::kHrana, R"({"sql":")" + times(kMany, "a;") + "\"}"), 200u);
  EXPECT_GE(factor(Form::kHrana, R"({"sql":")" + times(kMany, R"(a\u003b)") + "\"}"), 70u);
}

TEST(RequestCostTest, EncodingHidesNothing) {
  // U+2022 has the byte of a quote.
  std::string utf16 = "\xff\xfe";
  for (const char c : R"([["@")" + times(kMany, ",1") + "]]") {
    utf16 += c == '@' ? std::string("\x22\x20") : std::string{c, '\0'};
  }
  EXPECT_GE(factor(Form::kList, utf16), 22u);
  EXPECT_GE(factor(Form::kList, R"([["a",")" + times(kMany, "\xff") + "\"]]"), 8u);
}

}  // namespace
}  // namespace rqlite::http
