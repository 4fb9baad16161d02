// Who a request runs as: limited users, second passwords and the subjects of tokens.
#include <gtest/gtest.h>

#include <string>

#include "api/auth/credentials.h"
#include "auth/password_hashes.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::auth {
namespace {

using enum Permission;

const std::string kAgentEntry =
    R"({"username":"agent","password":"pw","perms":["limited","status"],"tables":{"t":["read"]}})";

std::vector<UserEntry> entries_of(const std::string& entries) {
  Result<std::vector<UserEntry>> parsed = parse_credentials_file("[" + entries + "]");
  EXPECT_TRUE(parsed.ok()) << parsed.status().text();
  return parsed.ok() ? *parsed : std::vector<UserEntry>();
}

std::string runs_as(const Decision& decision) {
  if (!decision.is_allowed()) return "denied";
  const Identity& identity = *decision.identity;
  return identity.name + (identity.is_limited() ? " limited" : "") +
         (identity.may_write ? " writes" : "");
}

// The error for a limited user with these further keys.
std::string error_of_limited(const std::string& keys) {
  return parse_credentials_file(R"([{"username":"a","perms":["limited"],)" + keys + "}]")
      .status()
      .text();
}

TEST(CredentialsIdentityTest, LimitsStandInOnlyWhereTheRequestAdmitsThem) {
  const Credentials users(entries_of(kAgentEntry));
  const Login agent{"agent", "pw"};
  EXPECT_EQ(runs_as(users.check(agent, or_limited({kQuery, kExecute}))), "agent limited writes");
  EXPECT_EQ(runs_as(users.check(agent, {kQuery})), "denied");
  EXPECT_EQ(runs_as(users.check(agent, {kExecute})), "denied");
  EXPECT_EQ(runs_as(users.check(agent, or_limited({kBackup}))), "denied");
  EXPECT_EQ(runs_as(users.check(agent, {kStatus})), "agent");
  EXPECT_EQ(runs_as(users.check(Login{"agent", "wrong"}, or_limited({kQuery}))), "denied");
}

TEST(CredentialsIdentityTest, OnlyARightPasswordYieldsAName) {
  const Credentials users({{"*", std::nullopt, {kExecute}}, {"bob", "pw", {}}});
  EXPECT_EQ(runs_as(users.check(Login{"bob", "pw"}, {kExecute})), "bob writes");
  EXPECT_EQ(runs_as(users.check(Login{"bob", "wrong"}, {kExecute})), " writes");
}

TEST(CredentialsIdentityTest, ReadThatAnyoneMaySendStillGetsItsName) {
  const Credentials users({{"*", std::nullopt, {kQuery}}, {"bob", kHashOfSecret, {}}});
  EXPECT_EQ(users.check(Login{"bob", "secret"}, {kQuery}).verdict,
            Decision::Verdict::kNeedsHashing);
  EXPECT_EQ(users.verify(Login{"bob", "secret"}, {kQuery}).identity->name, "bob");
}

TEST(CredentialsIdentityTest, LimitsOfEverybodyHoldForWhoeverLacksThePermission) {
  const Credentials users(entries_of(
      kAgentEntry + R"(,{"username":"*","perms":["limited"],"tables":{"news":["read"]}},)" +
      R"({"username":"root","perms":["all"],"password":")" + kHashOfSecret + "\"}"));
  const Needs needs = or_limited({kQuery});
  EXPECT_EQ(runs_as(users.check(std::nullopt, needs)), " limited writes");
  EXPECT_EQ(users.check(Login{"root", "secret"}, needs).verdict, Decision::Verdict::kNeedsHashing);
  EXPECT_EQ(runs_as(users.verify(Login{"root", "secret"}, needs)), "root writes");
  EXPECT_EQ(runs_as(users.verify(Login{"root", "wrong"}, needs)), " limited writes");
  const Decision own = users.check(Login{"agent", "pw"}, needs);
  EXPECT_TRUE(sqlite::UserLimits(own.identity->limits).allows(sqlite::Right::kRead, "t"));
}

TEST(CredentialsIdentityTest, FileIsRefusedIfALimitMightNotHold) {
  const std::string prefix = "entry 1: ";
  EXPECT_EQ(error_of_limited(R"("tables":{"*":["read"],"t":["insert"]},"max_rows":0)"), "");
  for (const char* keys :
       {R"("max_rows":1)", R"("tables":[])", R"("tables":null)", R"("tables":{"t":"read"})",
        R"("tables":{"t":["select"]})", R"("tables":{"t":[1]})", R"("tables":{"":["read"]})",
        R"("tables":{"t":["read"],"T":[]})", R"("tables":{"*":["read"],"t":[]})",
        R"("tables":{},"maxrows":1)", R"("tables":{},"max_rows":-1)",
        R"("tables":{},"max_rows":1.5)", R"("tables":{},"max_rows":"1")",
        R"("tables":{},"max_rows":null)", R"("tables":{},"max_rows":18446744073709551615)",
        R"("tables":{},"max_rows":1,"max_rows":9)"}) {
    EXPECT_TRUE(error_of_limited(keys).starts_with(prefix)) << keys;
  }
  EXPECT_NE(error_of_limited(R"("tables":{")" + std::string(64 << 10, 't') + R"(":["read"]})"), "");
  for (const std::string perm :
       {"query", "execute", "all", "history", "backup", "load", "leader-ops"}) {
    EXPECT_FALSE(parse_credentials_file(R"([{"username":"a","tables":{},"perms":["limited",")" +
                                        perm + "\"]}]")
                     .ok());
    EXPECT_FALSE(parse_credentials_file("[" + kAgentEntry + R"(,{"username":"*","perms":[")" +
                                        perm + "\"]}]")
                     .ok());
  }
}

TEST(CredentialsIdentityTest, EverybodyMayJoinButALimitedUserMayNot) {
  EXPECT_TRUE(
      parse_credentials_file("[" + kAgentEntry + R"(,{"username":"*","perms":["join"]}])").ok());
  EXPECT_FALSE(
      parse_credentials_file(R"([{"username":"a","tables":{},"perms":["limited","join"]}])").ok());
}

TEST(CredentialsIdentityTest, LimitsWithoutThePermissionAreRefused) {
  for (const std::string key : {"tables", "max_rows", "max_seconds"}) {
    const std::string start = R"([{"username":"a","perms":["all"],")" + key;
    EXPECT_TRUE(parse_credentials_file(start + R"(":1}])")
                    .status()
                    .text()
                    .starts_with("entry 1: user a: " + key + " would limit nothing"));
    EXPECT_TRUE(parse_credentials_file(start + R"(":null}])").ok());
  }
}

TEST(CredentialsIdentityTest, EitherPasswordIsRightAndStaysCached) {
  const std::string other = "$2b$04$CCCCCCCCCCCCCCCCCCCCC.CXzXCp9I0qxB.unboAP5AHj0lQqydAK";
  for (const std::string first : {"secret", kHashOfSecret}) {
    for (const std::string& second : {std::string("other"), other}) {
      const Credentials users(
          {{.user = "bob", .password = first, .permissions = {kQuery}, .second_password = second}});
      for (const char* right : {"secret", "other"}) {
        EXPECT_TRUE(users.verify(Login{"bob", right}, {kQuery}).is_allowed());
      }
      for (const char* right : {"secret", "other"}) {
        EXPECT_TRUE(users.check(Login{"bob", right}, {kQuery}).is_allowed());
        EXPECT_FALSE(users.verify(Login{"ann", right}, {kQuery}).is_allowed());
      }
      EXPECT_FALSE(users.verify(Login{"bob", ""}, {kQuery}).is_allowed());
    }
  }
}

TEST(CredentialsIdentityTest, TokenHasAtMostThePermissionsOfItsSubject) {
  const Credentials users(entries_of(kAgentEntry + R"(,{"username":"root","perms":["all"]})"));
  EXPECT_EQ(runs_as(users.check_token({"root"}, Permissions::all())), "root writes");
  EXPECT_EQ(runs_as(users.check_token({"root", true}, {kBackup})), "root");
  EXPECT_EQ(runs_as(users.check_token({"agent", true}, or_limited({kQuery}))), "agent limited");
  EXPECT_EQ(runs_as(users.check_token({"agent", true}, or_limited({kExecute}))), "denied");
  for (const Permission changing : {kExecute, kLoad, kRemove, kJoin, kLeaderOps, kSnapshot}) {
    EXPECT_EQ(runs_as(users.check_token({"root", true}, {changing})), "denied");
  }
  for (const char* unknown : {"ann", "", "*"}) {
    EXPECT_EQ(runs_as(users.check_token({unknown}, {kQuery})), "denied");
  }
}

TEST(CredentialsIdentityTest, TokenWithoutASubjectRunsSqlOnlyWhereNoUserHasAName) {
  const std::string everybody = R"({"username":"*","perms":["ready"]})";
  const Credentials unnamed(entries_of(everybody));
  EXPECT_EQ(runs_as(unnamed.check_token({}, {kQuery, kExecute})), " writes");
  EXPECT_EQ(runs_as(unnamed.check_token({}, {kBackup})), "denied");
  for (const std::string& entries :
       {std::string(), everybody + "," + kAgentEntry,
        everybody + R"(,{"username":"root","perms":["all"]})",
        std::string(R"({"usernames":"a*","perms":["limited"],"tables":{"t":["read"]}})"),
        std::string(R"({"username":"*","perms":["limited"],"tables":{"t":["read"]}})")}) {
    EXPECT_EQ(Credentials(entries_of(entries)).check_token({}, or_limited({kQuery})).why,
              kTokenNamesNoUser)
        << entries;
  }
}

TEST(CredentialsIdentityTest, RenewedTokenKeepsItsFingerprint) {
  const Credentials users({{"bob", "pw", {kQuery}}, {"ann", "pw", {kQuery}}});
  const auto fingerprint = [&users](const Claims& claims) {
    return users.check_token(claims, {kQuery}).identity->token_fingerprint;
  };
  EXPECT_EQ(fingerprint({"bob", false, 1}), fingerprint({"bob", false, 2}));
  for (const Claims& other : {Claims{"ann"}, Claims{"bob", true}}) {
    EXPECT_NE(fingerprint({"bob"}), fingerprint(other));
  }
}

}  // namespace
}  // namespace rqlite::auth
