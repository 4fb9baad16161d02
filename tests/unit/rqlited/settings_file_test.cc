#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "rqlited/flags/settings.h"

namespace rqlite::rqlited {
namespace {

// "line name=value" of each setting, separated by "|"; or the error.
std::string parse(std::string_view text) {
  Mistakes mistakes;
  const std::vector<FileSetting> settings = parse_settings_file(text, mistakes);
  if (!mistakes.empty()) return mistakes.texts().front();
  std::string all;
  for (const auto& [line, name, value] : settings) {
    all += (all.empty() ? "" : "|") + std::to_string(line) + " " + name + "=" + value;
  }
  return all;
}

TEST(SettingsFileTest, HoldsOneSettingPerLine) {
  EXPECT_EQ(parse("http-addr = localhost:4001\nfk=true\n\n  node-id\t=  n1  "),
            "1 http-addr=localhost:4001|2 fk=true|4 node-id=n1");
  EXPECT_EQ(parse("http-adv-addr =\n"), "1 http-adv-addr=");
  EXPECT_EQ(parse(""), "");
}

TEST(SettingsFileTest, ACommentBeginsALineOrFollowsABlank) {
  EXPECT_EQ(parse("# all of it = none\n  # this too\nfk = true # a comment"), "3 fk=true");
  EXPECT_EQ(parse("node-id = a#b\njoin = # nobody"), "1 node-id=a#b|2 join=");
}

TEST(SettingsFileTest, QuotesKeepBlanksAndNumberSigns) {
  EXPECT_EQ(parse("node-id = \" a #b \" # c"), "1 node-id= a #b ");
  EXPECT_EQ(parse("node-id = 'a\\ \"b\"'"), "1 node-id=a\\ \"b\"");
  EXPECT_EQ(parse("node-id = \"a\\\\ \\\"b\\\"\""), "1 node-id=a\\ \"b\"");
  EXPECT_EQ(parse("node-id = \"\""), "1 node-id=");
}

TEST(SettingsFileTest, JsonNeedsNoQuotes) {
  EXPECT_EQ(parse("disco-config = {\"name\": \"db=1\"}"), "1 disco-config={\"name\": \"db=1\"}");
}

TEST(SettingsFileTest, MayComeFromWindows) {
  EXPECT_EQ(parse("\xef\xbb\xbf"
                  "fk = true\r\nnode-id = \"n1\"\r\n\r\n"),
            "1 fk=true|2 node-id=n1");
}

TEST(SettingsFileTest, AnErrorNamesTheLineAndTheReason) {
  EXPECT_EQ(parse("\n\nfk"), "line 3: \"fk\" has no value: write it as fk = value");
  EXPECT_EQ(parse("= x"), "line 1: the name before = is missing");
  EXPECT_EQ(parse("a = 'x"), "line 1: the closing ' is missing");
  EXPECT_EQ(parse("a = 'x' y"), "line 1: text follows the closing quote");
  EXPECT_EQ(parse("a = 'x'y"), "line 1: text follows the closing quote");
  EXPECT_EQ(parse("a = \"x\\n\""),
            "line 1: in double quotes, a backslash stands only before \" and \\");
  EXPECT_EQ(parse("a = \"x\\"),
            "line 1: in double quotes, a backslash stands only before \" and \\");
  EXPECT_EQ(parse(std::string_view("\xff\xfe"
                                   "f\0k\0",
                                   6)),
            "line 1: there is a control character; is this a text file in UTF-8?");
}

}  // namespace
}  // namespace rqlite::rqlited
