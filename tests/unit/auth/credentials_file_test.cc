#include "api/auth/credentials_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/random.h"

namespace rqlite::auth {
namespace {

using enum Permission;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using namespace std::string_literals;

// Parses a valid file.
std::vector<UserEntry> parse(std::string_view text) {
  Result<std::vector<UserEntry>> entries = parse_credentials_file(text);
  EXPECT_TRUE(entries.ok()) << text << ": " << entries.status().text();
  return entries.ok() ? *entries : std::vector<UserEntry>();
}

// Parses a valid file with one entry.
UserEntry parse_one(std::string_view text) {
  std::vector<UserEntry> entries = parse(text);
  EXPECT_EQ(entries.size(), 1u) << text;
  return entries.size() == 1 ? entries[0] : UserEntry();
}

std::string error_in(std::string_view text) { return parse_credentials_file(text).status().text(); }

TEST(CredentialsFileTest, ReadsUsersInTheirOrder) {
  const auto entries = parse(R"([
    {"username": "bob", "password": "secret1", "perms": ["all"]},
    {"username": "mary", "password": "p\u00e4ss: \"w\"", "perms": ["query", "status"]},
    {"username": "*", "perms": ["ready"]}
  ])");
  ASSERT_EQ(entries.size(), 3u);
  EXPECT_EQ(entries[0].user, "bob");
  EXPECT_EQ(entries[0].password, "secret1");
  EXPECT_EQ(entries[0].permissions, Permissions::all());
  EXPECT_EQ(entries[1].user, "mary");
  EXPECT_EQ(entries[1].password, "p\u00e4ss: \"w\"");
  EXPECT_EQ(entries[1].permissions, Permissions({kQuery, kStatus}));
  EXPECT_EQ(entries[2].user, "*");
  EXPECT_EQ(entries[2].password, std::nullopt);
  EXPECT_EQ(entries[2].permissions, Permissions({kReady}));
}

TEST(CredentialsFileTest, EntriesAreIndependent) {
  const auto entries = parse(R"([
    {"username": "bob", "password": "secret", "perms": ["all"]},
    {"username": "mary"},
    {"username": "ann", "password": null, "perms": null}
  ])");
  ASSERT_EQ(entries.size(), 3u);
  for (std::size_t i = 1; i < entries.size(); i++) {
    EXPECT_EQ(entries[i].password, std::nullopt);
    EXPECT_TRUE(entries[i].permissions.empty());
  }
}

TEST(CredentialsFileTest, EmptyPasswordMatchesNothing) {
  const UserEntry entry = parse_one(R"([{"username": "bob", "password": ""}])");
  EXPECT_EQ(entry.password, std::nullopt);
  EXPECT_THAT(entry.withheld, ElementsAre(HasSubstr("the password is empty")));
}

TEST(CredentialsFileTest, KeysCountInAnyCaseAndCommentsAreIgnored) {
  const UserEntry entry = parse_one(
      R"([{"UserName": "bob", "PASSWORD": "x", "Perms": ["ui"], "comment": 1, "_a": {"a": [null]}}])");
  EXPECT_EQ(entry.user, "bob");
  EXPECT_EQ(entry.password, "x");
  EXPECT_EQ(entry.permissions, Permissions({kUi}));
}

TEST(CredentialsFileTest, UnknownAndRepeatedKeysOfAllEntriesAreReported) {
  EXPECT_EQ(error_in(R"([{"username": "a", "password": "1", "Password": "2"}, {"username": "b"},
                         {"username": "c", "token_issued_after": "2027-01-04T12:00:00Z"}])"),
            "entry 1: the key \"Password\" is repeated: remove one of the two\n"
            "entry 3: unknown key \"token_issued_after\": correct or remove it; the closest known "
            "key is \"tokens_issued_after\"");
}

TEST(CredentialsFileTest, MistakesOfAGeneratedFileAreBounded) {
  std::string text = "[5";
  for (int i = 0; i < 1000; i++) text += ",5";
  EXPECT_TRUE(
      error_in(text + "]")
          .ends_with("entry 100: is not an object\nthe entries from 101 on are not checked"));
}

TEST(CredentialsFileTest, UnknownPermissionsAllowNothingAndAreNamed) {
  const UserEntry entry = parse_one(R"([{"username": "a", "perms": ["fly", "Query", "load"]}])");
  EXPECT_EQ(entry.permissions, Permissions({kLoad}));
  EXPECT_THAT(entry.withheld, ElementsAre(HasSubstr("\"fly\""), HasSubstr("\"Query\"")));
}

TEST(CredentialsFileTest, TextAfterListIsRefused) {
  for (const char* rest : {"]", " # bob is back", "\"", R"({"username":"a"})", "[5]", "\xff"}) {
    EXPECT_NE(error_in(R"([{"username": "a"}])"s + rest), "") << rest;
  }
  EXPECT_EQ(parse_one("[{\"username\": \"a\"}] \n").user, "a");
}

TEST(CredentialsFileTest, AListMayBeEmpty) {
  for (const char* text : {"[]", " [ ] ", "{}", " { }\n"}) EXPECT_TRUE(parse(text).empty()) << text;
}

TEST(CredentialsFileTest, UserWithTwoEntriesOrInASecondListIsShutOut) {
  const std::string entry = R"({"username": "a", "password": "x", "perms": ["all"]})";
  for (const std::string& text :
       {"[" + entry + "," + entry + "]", "[" + entry + "][" + entry + "]", "[][" + entry + "]"}) {
    const std::vector<UserEntry> entries = parse(text);
    for (const UserEntry& each : entries) {
      EXPECT_TRUE(each.is_shut_out && !each.password && each.permissions.empty()) << text;
    }
    EXPECT_THAT(entries.back().withheld, ElementsAre(HasSubstr("shut out"))) << text;
  }
}

TEST(CredentialsFileTest, FileWithoutListReportsEof) {
  for (const char* text : {"", " \n\t\r ", "null", "5", " true "}) {
    EXPECT_EQ(error_in(text), "EOF") << text;
  }
}

TEST(CredentialsFileTest, InvalidJsonIsRefused) {
  for (const std::string& text : {
           "x"s,
           "["s,
           "]"s,
           "{"s,
           "[{]"s,
           "[}]"s,
           "[{}"s,
           "[,]"s,
           R"([{"username": "a"},])"s,
           R"([{"username": "a" "password": "b"}])"s,
           R"([{"username": 'a'}])"s,
           R"([{username: "a"}])"s,
           R"([{"username": "a})"s,
           R"([{"username": "\q"}])"s,
           R"([{"username": "a", "other": nul}])"s,
           "[{\"username\": \"a\nb\"}]"s,
           "[{\"username\": \"\xff\"}]"s,
           "// users\n[]"s,
           "bob:secret\n"s,
       }) {
    EXPECT_EQ(error_in(text).substr(0, 13), "invalid JSON:") << text;
  }
  // Nested far too deeply.
  EXPECT_NE(error_in(std::string(1 << 20, '[')), "");
  EXPECT_NE(error_in(R"([{"username": "a", "x": )" + std::string(100000, '[') +
                     std::string(100000, ']') + "}]"),
            "");
}

TEST(CredentialsFileTest, NonListIsRefused) {
  EXPECT_EQ(error_in(R"({"username": "a"})"), "not a list of users");
}

TEST(CredentialsFileTest, AnEntryOfAWrongFormIsNamedByItsPlace) {
  EXPECT_EQ(error_in(R"([{"username": "a"}, 5])"), "entry 2: is not an object");
  EXPECT_EQ(error_in(R"([null])"), "entry 1: is not an object");
  EXPECT_EQ(error_in(R"([["a"]])"), "entry 1: is not an object");
  EXPECT_EQ(error_in(R"([{"username": 5}])"), "entry 1: username is not a string");
  EXPECT_EQ(error_in(R"([{"username": "a", "password": 1234}])"),
            "entry 1: password is not a string");
  EXPECT_EQ(error_in(R"([{"username": "a", "Password": ["x"]}])"),
            "entry 1: password is not a string");
  EXPECT_EQ(error_in(R"([{"username": "a", "perms": "all"}])"), "entry 1: perms is not a list");
  EXPECT_EQ(error_in(R"([{"username": "a", "perms": {"all": true}}])"),
            "entry 1: perms is not a list");
  EXPECT_EQ(error_in(R"([{"username": "a", "perms": ["ui", 1]}])"),
            "entry 1: perms holds what is not a string");
}

TEST(CredentialsFileTest, InvalidJsonIsNamedByPosition) {
  EXPECT_EQ(error_in("[\r\n  {\"username\": \"a\" \"password\": \"b\"}]"),
            "invalid JSON: line 2, column 20: a comma or } is missing");
  EXPECT_EQ(error_in("[{\"username\": \"a\"},\n]  # the end"),
            "invalid JSON: line 2, column 1: nothing follows the comma");
}

TEST(CredentialsFileTest, AnEntryNeedsAName) {
  for (const char* text : {R"([{}])", R"([{"password": "x", "perms": ["all"]}])",
                           R"([{"username": ""}])", R"([{"username": null}])"}) {
    EXPECT_EQ(error_in(text), "entry 1: has no username") << text;
  }
  EXPECT_EQ(error_in(R"([{"username": "a"}, {"perms": ["all"]}])"), "entry 2: has no username");
}

TEST(CredentialsFileTest, CompleteHashesAreAccepted) {
  const std::string hash = "$2b$04$CCCCCCCCCCCCCCCCCCCCC.4K7lyz.nKATbsiu/RcZjqWyDNnj87qG";
  EXPECT_EQ(parse_one(R"([{"username": "a", "password": ")" + hash + "\"}]").password, hash);

  const std::string refused =
      "entry 1: password begins like a bcrypt hash, and is none of a cost from 4 to 16";
  EXPECT_EQ(error_in(R"([{"username": "a", "password": "$2b$10$short"}])"), refused);
  EXPECT_EQ(error_in(R"([{"username": "a", "password": "$2b$31)" + hash.substr(6) + "\"}]"),
            refused);
  // A clear-text password with a dollar.
  EXPECT_EQ(parse_one(R"([{"username": "a", "password": "$2b or not"}])").password, "$2b or not");
}

TEST(CredentialsFileTest, HashesOfOtherKindsAreRefusedByTheirUser) {
  const auto with = [](const std::string& password) {
    return R"([{"username": "bob", "password": ")" + password + "\"}]";
  };
  for (const char* hash :
       {"$6$salt$hash", "$5$rounds=5000$salt$hash", "$1$salt$hash", "$y$j9T$salt$hash",
        "$argon2id$v=19$m=65536,t=3,p=4$salt$hash", "$apr1$salt$hash", "{SSHA}c2FsdGVk"}) {
    EXPECT_EQ(
        error_in(with(hash)),
        "entry 1: the password of bob is a hash, but not of bcrypt: use a bcrypt hash or clear "
        "text");
  }
  for (const char* clear : {"$", "$$$", "$6$", "$6$pay", "$1 $2", "$argon", "$ecret$1$2", "{SHA"}) {
    EXPECT_EQ(parse_one(with(clear)).password, clear);
  }
}

TEST(CredentialsFileTest, AnErrorHoldsNoPassword) {
  for (const char* text :
       {R"([{"username": "a", "password": "hunter2", "perms": 5}])", R"([{"password": "hunter2"}])",
        R"([{"username": "a", "password": "hunter2"})",
        R"([{"username": "a", "password": "$2b$10$hunter2"}])",
        R"([{"username": "a", "password": ["hunter2"]}])"}) {
    EXPECT_NE(error_in(text), "") << text;
    EXPECT_EQ(error_in(text).find("hunter2"), std::string::npos) << text;
  }
}

TEST(CredentialsFileTest, DamagedFilesAreReadOrRefused) {
  const std::string whole = R"([{"username": "bob", "password": "s\u0065cret", "perms": ["all"]},
      {"username": "*", "perms": ["ui", "fly"], "note": [1.5e3, true, null, {"a": "\"]"}]}])";
  ASSERT_EQ(parse(whole).size(), 2u);
  Random random(20240603);
  for (int round = 0; round < 20000; round++) {
    std::string text = whole;
    for (auto left = 1 + random.below(4); left > 0; left--) {
      const auto at = random.below(text.size());
      switch (random.below(4)) {
        case 0:
          text.resize(at + 1);
          break;
        case 1:
          text.erase(at, 1 + random.below(5));
          if (text.empty()) text = "[";
          break;
        case 2:
          text[at] = static_cast<char>(random.next());
          break;
        default:
          text.insert(at, 1, R"([]{}",:\0n )"[random.below(11)]);
      }
    }
    const auto entries = parse_credentials_file(text);
    if (!entries.ok()) {
      ASSERT_NE(entries.error().text(), "") << text;
      continue;
    }
    for (const UserEntry& entry : *entries) ASSERT_NE(entry.user, "") << text;
  }
}

TEST(CredentialsFileTest, EmptySecondPasswordMatchesNothing) {
  const auto entries =
      parse(R"([{"username":"a","password":"x","second_password":"","perms":["all"]}])");
  EXPECT_EQ(entries.at(0).second_password, std::nullopt);
  EXPECT_EQ(entries.at(0).warnings.size(), 1u);
}

TEST(CredentialsFileTest, WarnsOfWhatRqliteRefuses) {
  const auto warnings_of = [](std::string_view text) {
    std::vector<std::string> all;
    const Result<std::vector<UserEntry>> entries = parse_credentials_file(text, &all);
    std::size_t count = all.size();
    for (const UserEntry& entry : *entries) count += entry.warnings.size() + entry.withheld.size();
    return count;
  };
  EXPECT_EQ(warnings_of(R"([{"username":"a","perms":["promote","demote","cdc-hwm-update"]}] )"),
            0u);
  for (const char* text :
       {"{}", R"([] [{"username":"a"}])", R"([{"username":"a","password":"x"}])",
        R"([{"username":"a","password":"","perms":["all"]}])",
        R"([{"username":"a","perms":["all"]},{"username":"a","perms":["ui"]}])"}) {
    EXPECT_EQ(warnings_of(text), 1u) << text;
  }
}

}  // namespace
}  // namespace rqlite::auth
