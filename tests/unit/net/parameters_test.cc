#include "common/net/parameters.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::net {
namespace {

using namespace std::chrono_literals;

// Parses a valid query.
Parameters parse(std::string_view query) {
  Result<Parameters> parameters = Parameters::parse(query);
  EXPECT_TRUE(parameters.ok()) << query << ": " << parameters.status().text();
  return parameters.ok() ? *parameters : Parameters();
}

// The error text for the client; empty if the query is valid.
std::string error(std::string_view query) { return Parameters::parse(query).status().text(); }

TEST(ParametersTest, DecodesNamesAndValues) {
  const Parameters parameters = parse("q=SELECT+1%2b1&a%20b=%e2%82%AC&key=a=b");
  EXPECT_EQ(parameters.text("q", ""), "SELECT 1+1");
  EXPECT_EQ(parameters.text("a b", ""), "\u20ac");
  EXPECT_EQ(parameters.text("key", ""), "a=b");
  EXPECT_EQ(parameters.text("missing", "otherwise"), "otherwise");
}

TEST(ParametersTest, NameIsPresentWhateverItsValue) {
  for (const char* query : {"pretty", "pretty=", "pretty=yes", "pretty=false", "pretty=0"}) {
    EXPECT_TRUE(parse(query).has("pretty")) << query;
  }
  EXPECT_FALSE(parse("").has("pretty"));
}

TEST(ParametersTest, NamesAreCaseSensitiveAndTheFirstValueCounts) {
  EXPECT_FALSE(parse("Pretty").has("pretty"));
  EXPECT_EQ(parse("level=none&level=strong").text("level", ""), "none");
}

TEST(ParametersTest, UnknownAndEmptyOnesAreIgnored) { EXPECT_EQ(error("bypass&foo=bar&&&x="), ""); }

TEST(ParametersTest, ReadsDurations) {
  const Parameters parameters = parse("timeout=1h30m&db_timeout=-1s&freshness=0");
  EXPECT_EQ(parameters.duration("timeout", 0s), 90min);
  EXPECT_EQ(parameters.duration("db_timeout", 0s), -1s);
  EXPECT_EQ(parameters.duration("freshness", 1s), 0s);
  EXPECT_EQ(parameters.duration("linearizable_timeout", 10s), 10s);
}

TEST(ParametersTest, ASemicolonIsAnError) {
  EXPECT_EQ(error("a;b"), "invalid semicolon separator in query");
  EXPECT_EQ(error("a=%ZZ&b=;"), "invalid semicolon separator in query");
  EXPECT_EQ(error("q=SELECT%3B"), "");
}

TEST(ParametersTest, TheFirstBadEscapeIsNamed) {
  EXPECT_EQ(error("a=%ZZ"), "invalid URL escape \"%ZZ\"");
  EXPECT_EQ(error("a=x%4"), "invalid URL escape \"%4\"");
  EXPECT_EQ(error("a=%"), "invalid URL escape \"%\"");
  EXPECT_EQ(error("%g1=%h2"), "invalid URL escape \"%g1\"");
  EXPECT_EQ(error("a=%41&b=%zzz"), "invalid URL escape \"%zz\"");
  EXPECT_EQ(error("a=%&timeout=x"), "invalid URL escape \"%\"");
}

TEST(ParametersTest, QueryParsesToTheSameParameters) {
  Parameters parameters = parse("q=a%3Bb%26c%3Dd+%2B%25%23&pretty&a%20b=%e2%82%AC");
  EXPECT_EQ(parse(parameters.to_query()).pairs(), parameters.pairs());
}

TEST(PercentDecodeTest, APlusIsABlankOnlyInQueries) {
  EXPECT_EQ(*percent_decode("a+b%2Fc", true), "a b/c");
  EXPECT_EQ(*percent_decode("a+b%2Fc", false), "a+b/c");
}

}  // namespace
}  // namespace rqlite::net
