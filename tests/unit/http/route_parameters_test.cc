#include "api/http/routing/route_parameters.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "api/http/routing/parameter.h"

namespace rqlite::http {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// The parameters that the route's handler sees, or "400" and the error.
std::string seen_by(const RouteParameters& route, std::string_view query) {
  net::Request request;
  request.method = "POST";
  request.path = "/route";
  request.parameters = *net::Parameters::parse(query);
  drop_switches_that_are_off(request.parameters);
  const Status status = route.read(request);
  return status.ok() ? request.parameters.to_query() : "400 " + status.text();
}

std::string seen(std::string_view query) {
  return seen_by(RouteParameters({"transaction atomic queue wait level q timeout retries",
                                  "freshness freshness_strict"})
                     .guards({"transaction wait level dry_run at"}),
                 query);
}

TEST(RouteParametersTest, HandlerSeesOnlyThoseOfItsRoute) {
  EXPECT_EQ(seen("event=up&queue&_=123&force&user=a&db_timeout=1s"), "queue=");
}

TEST(RouteParametersTest, SwitchIsOnOrOffByItsValue) {
  for (const std::string value : {"", "true", "True", "1", "yes", "ON"}) {
    EXPECT_EQ(seen("queue=" + value), "queue=" + value);
  }
  for (const std::string value : {"false", "False", "0", "no", "off"}) {
    EXPECT_EQ(seen("queue=" + value), "");
    EXPECT_THAT(seen("transaction=" + value), StartsWith("400 transaction cannot be"));
    EXPECT_THAT(seen("wait=" + value), StartsWith("400 wait cannot be"));
  }
  EXPECT_EQ(seen("queue=None"), R"(400 queue must be true or false, not "None")");
}

TEST(RouteParametersTest, MisspeltProtectionIsRefusedWithItsName) {
  for (const char* query : {"trasaction", "transcation=true", "Transaction", "transactions=1",
                            "tranzaktion", "transactional=true", "transaction%20"}) {
    EXPECT_THAT(seen(query), HasSubstr("did you mean 'transaction'?")) << query;
  }
  EXPECT_EQ(seen("queue&wiat"), R"(400 POST /route has no parameter "wiat": did you mean 'wait'?)");
  EXPECT_THAT(seen("queue?transaction"), HasSubstr("separate parameters with '&'"));
  EXPECT_THAT(seen("levl=strong"), HasSubstr("did you mean 'level'?"));
}

TEST(RouteParametersTest, ProtectionThatTheRouteLacksIsRefusedInAnySpelling) {
  for (const char* query :
       {"dry_run", "dry-run=1", "dryRun=true", "dry_rn", "dry_run=y", "dryRun=All"}) {
    EXPECT_THAT(seen(query), HasSubstr("only /db/dry-run makes a dry run")) << query;
  }
  EXPECT_THAT(seen("at=4711"), HasSubstr("only /db/query and /db/backup read the past"));
  EXPECT_EQ(seen("dry_run=false"), "");
}

TEST(RouteParametersTest, SimilarWordsOfWebhooksPass) {
  for (const char* query : {"transaction_id=1", "transactionId=tx_1", "lat=52", "at=home",
                            "watt=230", "unit", "label=x", "levels=3", "t=1"}) {
    EXPECT_EQ(seen(query), "") << query;
  }
}

TEST(RouteParametersTest, AtomicStandsForTransactionAlsoInTheForwardedQuery) {
  net::Request request;
  request.parameters = *net::Parameters::parse("atomic=true&q=a%26b");
  ASSERT_TRUE(RouteParameters({"transaction atomic q"}).read(request).ok());
  EXPECT_EQ(request.raw_query, "transaction=true&q=a%26b");
  EXPECT_EQ(flags_of(request.parameters), command::RequestFlags{.transaction = true});
  EXPECT_EQ(seen_by(RouteParameters({"atomic"}), "atomic"), "atomic=");
}

TEST(RouteParametersTest, SelectionRefusesEveryOtherName) {
  const auto route = RouteParameters({"all user"}).and_no_others();
  EXPECT_THAT(seen_by(route, "all&usr=a"), HasSubstr("did you mean 'user'?"));
  EXPECT_THAT(seen_by(route, "all&count"), HasSubstr("use GET to count"));
  EXPECT_EQ(seen_by(route, "device=7"),
            R"(400 POST /route has no parameter "device". It takes all, user)");
  EXPECT_EQ(seen_by(route, "all&pretty&_=1"), "all=");
}

TEST(RouteParametersTest, InvalidValuesAreRefused) {
  EXPECT_THAT(seen("level=strng"), HasSubstr(R"(strong or auto, not "strng")"));
  EXPECT_EQ(seen("level=STRONG"), "level=STRONG");
  EXPECT_EQ(seen("db_timeout=1"), "400 db_timeout is not a valid duration");
  EXPECT_EQ(seen("q="), "400 query parameter not set");
  EXPECT_EQ(seen("freshness_strict"), "400 freshness_strict requires freshness");
  for (const std::string value :
       {"", "1", "1d", "1S", "%201s", "1s%20", "1e3s", "1m1", "2562048h", "+1s"}) {
    EXPECT_EQ(seen("timeout=" + value), "400 timeout is not a valid duration") << value;
  }
  for (const std::string value : {"", "x", "1.0", "0x1", "1_0", "%201", "1%20", "%2B-1", "-%2B1",
                                  "--1", "9223372036854775808"}) {
    EXPECT_EQ(seen("retries=" + value), "400 retries is not a valid integer") << value;
  }
  for (const std::string query : {"timeout=%2B1s", "retries=0", "retries=-1", "retries=%2B7",
                                  "retries=007", "retries=9223372036854775807"}) {
    EXPECT_EQ(seen(query), query);
  }
}

}  // namespace
}  // namespace rqlite::http
