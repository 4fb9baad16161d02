#include <gtest/gtest.h>

#include <string>

#include "common/json/json.h"

namespace rqlite {
namespace {

using namespace std::string_literals;

std::string wrong_in(BytesView text, JsonRules rules = {}) {
  return check_json(text, rules).text();
}

TEST(JsonSyntaxTest, FindsNothingWrongWithJson) {
  for (const char* text :
       {"[]", " {} ", "null", "-0.5e+10", "0", "\"\"", R"(["\u00e9\ud83d\ude00 \"\\\/\b\f\n\r\t"])",
        "[1, [2, {\"a\": [], \"b\": {\"c\": true}}, false],\r\n\t\"\u20ac\"]"}) {
    EXPECT_EQ(wrong_in(text), "") << text;
  }
}

TEST(JsonSyntaxTest, NamesPlaceAndReason) {
  const auto expect = [](const std::string& text, const std::string& wrong) {
    EXPECT_EQ(wrong_in(text), wrong) << text;
  };
  expect("", "line 1, column 1: the text ends too soon");
  expect("[\n  1,\n", "line 3, column 1: the text ends too soon");
  expect("[1\n 2]", "line 2, column 2: a comma or ] is missing");
  expect("{\"a\": 1\r\n\"b\": 2}", "line 2, column 1: a comma or } is missing");
  expect("[1,\n]", "line 2, column 1: nothing follows the comma");
  expect("{\"a\": 1,}", "line 1, column 9: nothing follows the comma");
  expect("{a: 1}", "line 1, column 2: a name in double quotes is missing");
  expect("{\"a\" 1}", "line 1, column 6: a colon is missing");
  expect("[] []", "line 1, column 4: text behind the end of the JSON value");
  expect("// users\n[]", "line 1, column 1: JSON has no comments");
  expect("['a']", "line 1, column 2: strings need straight double quotes");
  expect("[\u201ca\u201d]", "line 1, column 2: strings need straight double quotes");
  expect("[yes]", "line 1, column 2: not a JSON value; strings need double quotes");
  expect("[truest]", "line 1, column 6: not a JSON value");
  expect("[01]", "line 1, column 2: a number begins with a zero");
  expect("[1.]", "line 1, column 4: not a number as JSON has them");
  expect("[\"a\nb\"]",
         "line 1, column 4: a line break within a string; write it as \\n, or end the string");
  expect("[\"a\tb\"]",
         "line 1, column 4: a control character within a string; write it as an escape");
  expect("[1, \"ab]", "line 1, column 5: a string without its end");
  expect(R"(["C:\dir"])",
         "line 1, column 5: not an escape that JSON has; a backslash itself is written \\\\");
  expect("[\"caf\xe9\"]", "line 1, column 6: a byte that is not UTF-8; save the text as UTF-8");
  const std::string nul =
      ": a NUL byte, as in UTF-16 without a byte-order mark; save the text as UTF-8";
  expect("[\0]\0"s, "line 1, column 2" + nul);
  expect("\0[\0]"s, "line 1, column 1" + nul);
}

TEST(JsonSyntaxTest, RulesMayBeLessStrict) {
  EXPECT_EQ(wrong_in("[1] and more", {.only_first = true}), "");
  EXPECT_NE(wrong_in("[1 and more", {.only_first = true}), "");
  for (const char* text : {"[\"\xff\"]", R"(["\ud83d"])", R"(["\ude00"])", R"(["\ud83d\u0041"])"}) {
    EXPECT_NE(wrong_in(text), "") << text;
    EXPECT_EQ(wrong_in(text, {.any_text = true}), "") << text;
  }
}

TEST(JsonSyntaxTest, DepthTakesNoStack) {
  const std::string open(1 << 16, '[');
  EXPECT_EQ(wrong_in(open + std::string(open.size(), ']')), "");
  EXPECT_EQ(wrong_in(open), "line 1, column 65537: the text ends too soon");
}

TEST(JsonSyntaxTest, ParsersReasonIsReportedOnlyForValidSyntax) {
  EXPECT_EQ(json_error("[1", "too deep").text(),
            "invalid JSON: line 1, column 3: the text ends too soon");
  EXPECT_EQ(json_error("[1]", "too deep").text(), "invalid JSON: too deep");
}

}  // namespace
}  // namespace rqlite
