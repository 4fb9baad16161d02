// Entries for many users, and the revocation of tokens.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "api/auth/credentials.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::auth {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::int64_t kNoon = 1'799'064'000;  // 2027-01-04T12:00:00Z

// The keys of a limited user who may insert into `table`.
std::string inserts_into(const std::string& table) {
  return R"("perms": ["limited"], "tables": {")" + table + R"(": ["insert"]})";
}

class PatternTest : public ::testing::Test {
 protected:
  void load(const std::vector<std::string>& entries) {
    std::string text;
    for (const std::string& each : entries) text += (text.empty() ? "[{" : ", {") + each + "}";
    const Result<std::vector<UserEntry>> parsed = parse_credentials_file(text + "]");
    error_ = parsed.status().text();
    if (!parsed.ok()) return;
    warnings_.clear();
    for (const UserEntry& each : *parsed)
      warnings_.insert(warnings_.end(), each.warnings.begin(), each.warnings.end());
    credentials_ = std::make_unique<Credentials>(*parsed);
  }
  // The name and the table that a token gets, or why it is refused.
  [[nodiscard]] std::string access(const std::string& subject,
                                   std::optional<std::int64_t> issued = std::nullopt) const {
    const Decision decision = credentials_->check_token({.subject = subject, .issued = issued},
                                                        or_limited({Permission::kExecute}));
    if (!decision.is_allowed()) return std::string(decision.why);
    return decision.identity->name + " " +
           sqlite::UserLimits(decision.identity->limits).tables().at(0);
  }

  const std::string sensors_ = R"("usernames": "sensor-*", )" + inserts_into("a");
  std::string error_;
  std::vector<std::string> warnings_;
  std::unique_ptr<Credentials> credentials_;
};

TEST_F(PatternTest, OwnEntryWinsAndThenTheLongestPrefix) {
  load({R"("usernames": "sensor-1*", )" + inserts_into("b"), sensors_,
        R"("username": "sensor-17", )" + inserts_into("c")});
  EXPECT_EQ(access("sensor-2"), "sensor-2 a");
  EXPECT_EQ(access("sensor-1"), "sensor-1 b");
  EXPECT_EQ(access("sensor-170"), "sensor-170 b");
  EXPECT_EQ(access("sensor-17"), "sensor-17 c");
  for (const char* other : {"sensor", "Sensor-2", "a-sensor-2", "", "*"})
    EXPECT_EQ(access(other), "the token's subject is not a user") << other;
}

TEST_F(PatternTest, PatternTakesNoPassword) {
  load({sensors_});
  for (const char* name : {"sensor-1", "sensor-*"}) {
    EXPECT_FALSE(
        credentials_->verify(Login{name, ""}, or_limited({Permission::kExecute})).is_allowed());
  }
}

TEST_F(PatternTest, EachNameHasItsOwnFingerprint) {
  load({sensors_});
  const auto fingerprint = [this](const char* name) {
    return credentials_->check_token({.subject = name}, or_limited({Permission::kExecute}))
        .identity->token_fingerprint;
  };
  EXPECT_NE(fingerprint("sensor-1"), fingerprint("sensor-2"));
}

TEST_F(PatternTest, EntryWithoutPermissionsShutsOutEvenFromTheRightsOfEverybody) {
  load({R"("username": "sensor-17", "perms": [])", sensors_, R"("username": "other")",
        R"("username": "*", )" + inserts_into("all")});
  EXPECT_EQ(access("sensor-17"), "the token's user has no permissions");
  EXPECT_EQ(access("other"), "other all");
  EXPECT_THAT(warnings_, ElementsAre("this user has no permissions"));
}

TEST_F(PatternTest, RepeatedNameIsShutOutAndRepeatedPatternIsRefused) {
  const std::string bob = R"("username": "bob", )" + inserts_into("b");
  load({bob, bob, R"("username": "*", )" + inserts_into("all")});
  EXPECT_EQ(access("bob"), "the token's user has no permissions");
  load({sensors_, sensors_});
  EXPECT_THAT(error_, HasSubstr("entries 1 and 2 have the same name"));
}

TEST_F(PatternTest, LookupsByNameFindThePattern) {
  load({sensors_ + R"(, "max_seconds": 2)", R"("username": "sensor-17", "perms": [])"});
  EXPECT_EQ(credentials_->time_limit_of("sensor-1"), std::chrono::seconds(2));
  EXPECT_EQ(credentials_->writer_named("sensor-1").time_limit, std::chrono::seconds(2));
  EXPECT_EQ(credentials_->writer_named("sensor-1").name, "sensor-1");
  EXPECT_FALSE(credentials_->writer_named("sensor-17").is_limited());
}

TEST_F(PatternTest, DateRefusesEarlierTokensOfItsEntryOnly) {
  load({sensors_,
        R"("username": "sensor-23", "tokens_issued_after": "2027-01-04T13:00:00+01:00", )" +
            inserts_into("a")});
  EXPECT_THAT(access("sensor-23", kNoon - 1), HasSubstr("tokens_issued_after"));
  EXPECT_THAT(access("sensor-23"), HasSubstr("iat"));
  EXPECT_EQ(access("sensor-23", kNoon), "sensor-23 a");
  EXPECT_EQ(access("sensor-24", kNoon - 1), "sensor-24 a");
  EXPECT_THAT(warnings_, IsEmpty());
  load({sensors_ + R"(, "tokens_issued_after": "2027-01-04T12:00:00.5Z")"});
  EXPECT_THAT(access("sensor-24", kNoon), HasSubstr("tokens_issued_after"));
  EXPECT_EQ(access("sensor-24", kNoon + 1), "sensor-24 a");
}

TEST_F(PatternTest, LatestDateOfAllMatchingEntriesHolds) {
  const auto after = [](const std::string& time) {
    return R"(, "tokens_issued_after": "2027-01-04T)" + time + "Z\"";
  };
  load({R"("usernames": "sensor-1*", )" + inserts_into("a") + after("11:00:00"),
        R"("usernames": "sensor-2*", )" + inserts_into("a"),
        R"("username": "sensor-17", )" + inserts_into("a"),
        R"("username": "sensor-18", )" + inserts_into("a") + after("10:00:00"),
        R"("username": "sensor-19", )" + inserts_into("a") + after("12:00:01"),
        R"("username": "other", )" + inserts_into("a"), sensors_ + after("12:00:00")});
  for (const std::string name : {"sensor-1", "sensor-2", "sensor-3", "sensor-17", "sensor-18"}) {
    EXPECT_THAT(access(name, kNoon - 1), HasSubstr("tokens_issued_after")) << name;
    EXPECT_EQ(access(name, kNoon), name + " a");
  }
  EXPECT_THAT(access("sensor-19", kNoon), HasSubstr("tokens_issued_after"));
  EXPECT_EQ(access("other"), "other a");
  load({sensors_, R"("username": "*", "perms": ["ready"])" + after("12:00:00")});
  EXPECT_THAT(access("sensor-1", kNoon - 1), HasSubstr("tokens_issued_after"));
  EXPECT_EQ(access("sensor-1", kNoon), "sensor-1 a");
}

TEST_F(PatternTest, ErrorNamesTheEntry) {
  for (const std::string pattern : {"*", "", "sensor-", "*-1", "a*b*", "a**"}) {
    load({sensors_, R"("usernames": ")" + pattern + "\", " + inserts_into("a")});
    EXPECT_THAT(error_, HasSubstr("entry 2: usernames \"" + pattern + "\": a pattern is a prefix"));
  }
  for (const char* date : {"\"yesterday\"", "\"2027-02-30T00:00:00Z\"", "\"\"", "1799064000",
                           "\"2027-01-04\"", "\"2027-01-04 12:00:00\""}) {
    load({sensors_ + R"(, "tokens_issued_after": )" + date});
    EXPECT_THAT(error_, HasSubstr("entry 1: tokens_issued_after of sensor-*: not a time")) << date;
  }
  load({R"("usernames": "a*", "perms": ["all"])"});
  EXPECT_THAT(error_, HasSubstr("needs the permission \"limited\""));
  load({sensors_ + R"(, "password": "shared")"});
  EXPECT_THAT(error_, HasSubstr("cannot have a password"));
  load({sensors_ + R"(, "username": "bob")"});
  EXPECT_THAT(error_, HasSubstr("both username and usernames"));
  load({sensors_, R"("username": "*", "perms": ["query"])"});
  EXPECT_THAT(error_, HasSubstr("the limits of sensor-* would not hold"));
}

TEST_F(PatternTest, NamesThatDoNotWorkAsMeantGetAWarning) {
  load({R"("username": "a4:cf", "password": "pw", "perms": ["query"])",
        R"("username": "a4:d0", "perms": ["query"])", R"("username": "job:a", "perms": ["query"])",
        R"("username": "sensor-*", "perms": ["query"])"});
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("colon"), HasSubstr("scheduled job"),
                                     HasSubstr("needs the key usernames")));
}

}  // namespace
}  // namespace rqlite::auth
