#include "services/backup/network.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::backup {
namespace {

using ::testing::ElementsAre;

TEST(XmlTextTest, FindsElements) {
  constexpr BytesView kList =
      "<L><Key>a&amp;b</Key><Size>1</Size><Key>c &#34;&#xe9;&#34;</Key></L>";
  EXPECT_THAT(xml_texts(kList, "Key"), ElementsAre("a&b", "c \"\xc3\xa9\""));
  EXPECT_EQ(xml_text(kList, "Size"), "1");
  EXPECT_EQ(xml_text(kList, "None"), "");
  EXPECT_EQ(xml_text("<Key>cut off", "Key"), "");
}

TEST(XmlTextTest, InvalidReferencesAreKept) {
  EXPECT_EQ(xml_text("<a>x & y &nope; &#x110000;&</a>", "a"), "x & y &nope; &#x110000;&");
}

TEST(NetworkTest, DistinguishesTemporaryServerErrors) {
  const auto code = [](int status) { return check_status({status, {}, {}, {}}, "why").code(); };
  EXPECT_EQ(code(204), Code::kOk);
  EXPECT_EQ(code(403), Code::kFailed);
  EXPECT_EQ(code(429), Code::kUnavailable);
  EXPECT_EQ(code(503), Code::kUnavailable);
  EXPECT_EQ(check_status({404, {}, {}, {}}, "").text(), "the server answered 404");
}

TEST(NetworkTest, EncodesSlashesToo) { EXPECT_EQ(encode_segment("a/b c"), "a%2Fb%20c"); }

}  // namespace
}  // namespace rqlite::backup
