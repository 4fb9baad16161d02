#include "common/base/secrets.h"

#include <gtest/gtest.h>

namespace rqlite {
namespace {

TEST(SecretsTest, PasswordsInUrlsAreHidden) {
  EXPECT_EQ(without_secrets("to https://bob:pw@h:1/x, https://bob:p:w@h and http://h@x"),
            "to https://bob:xxxxx@h:1/x, https://bob:xxxxx@h and http://xxxxx@x");
  EXPECT_EQ(without_secrets("http://h/a@b"), "http://h/a@b");
  EXPECT_EQ(without_secrets("http://u:xxxxx@h/"), "http://u:xxxxx@h/");
}

TEST(SecretsTest, TokensInUrlsAreHidden) {
  EXPECT_EQ(without_secrets("http://h/x?token=a1&page=2&api_key=b#c d"),
            "http://h/x?token=xxxxx&page=xxxxx&api_key=xxxxx#c d");
  EXPECT_EQ(without_secrets(R"("http://h/?a=1\u0026Signature=b\u0026c=d")"),
            R"("http://h/?a=xxxxx\u0026Signature=xxxxx\u0026c=xxxxx")");
  EXPECT_EQ(without_secrets("https://h/services/T0123/a8DkXQz01mNbVcXsWqTy/send"),
            "https://h/services/T0123/xxxxx/send");
  EXPECT_EQ(without_secrets("https://h/backups/production-database-of-2026/db.sqlite"),
            "https://h/backups/production-database-of-2026/db.sqlite");
}

TEST(SecretsTest, ValuesOfUrlParametersAreHiddenWhateverTheirNamesAndCharacters) {
  EXPECT_EQ(without_secrets("https://h/api?code=a/b+c;d?e==, now"),
            "https://h/api?code=xxxxx, now");
  EXPECT_EQ(without_secrets("http://h?pretty&&x=1#t=2"), "http://h?pretty&&x=xxxxx#t=xxxxx");
  EXPECT_EQ(without_secrets(R"("{\"url\":\"http://h/?a=b\\/c\\u0026\\u0026d=e\"}")"),
            R"("{\"url\":\"http://h/?a=xxxxx\\u0026\\u0026d=xxxxx\"}")");
}

TEST(SecretsTest, SecretMembersOfJsonAreHidden) {
  EXPECT_EQ(without_secrets(R"(-disco-config {"user": "u", "Password" : "a\"b", "n": 1})"),
            R"(-disco-config {"user": "u", "Password" : "xxxxx", "n": 1})");
  EXPECT_EQ(without_secrets(R"(["{\"token\":\"a\\\"b\",\"x\":\"y\"}"])"),
            R"(["{\"token\":\"xxxxx\",\"x\":\"y\"}"])");
  EXPECT_EQ(without_secrets(R"({"secret":"a\\","key_file":"/etc/k.pem"})"),
            R"({"secret":"xxxxx","key_file":"/etc/k.pem"})");
  EXPECT_EQ(without_secrets(R"({"password":"cut of)"), R"({"password":"xxxxx)");
}

TEST(SecretsTest, PathsOfUrlsCanBeHiddenWhateverTheyLookLike) {
  EXPECT_EQ(without_url_paths("-a https://h:1/hooks/abc, -b=http://h?abc"),
            "-a https://h:1/xxxxx, -b=http://h/xxxxx");
  EXPECT_EQ(without_url_paths(R"({\"url\":\"http://h/abc\"})"), R"({\"url\":\"http://h/xxxxx\"})");
  for (const char* text :
       {"", "://", "://,", "http://h /a/b", "http://h/", "https://a,https://b"}) {
    EXPECT_EQ(without_url_paths(text), text);
  }
}

TEST(SecretsTest, OtherTextStaysAsItIs) {
  for (const char* text :
       {"", ":", "\"", "\":", "a:\"b\"", "://", "at 10:00:00: key = /x", "x \\"}) {
    EXPECT_EQ(without_secrets(text), text);
  }
}

}  // namespace
}  // namespace rqlite
