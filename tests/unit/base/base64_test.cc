#include "common/base/base64.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite {
namespace {

TEST(Base64Test, UsesStandardAlphabetWithPadding) {
  EXPECT_EQ(encode_base64(""), "");
  EXPECT_EQ(encode_base64("f"), "Zg==");
  EXPECT_EQ(encode_base64("fo"), "Zm8=");
  EXPECT_EQ(encode_base64("foo"), "Zm9v");
  EXPECT_EQ(encode_base64("foobar"), "Zm9vYmFy");
  EXPECT_EQ(encode_base64("\x01\x02\xff"), "AQL/");
  EXPECT_EQ(encode_base64("\xfb\xef\xbe"), "++++");
}

TEST(Base64Test, DecodesWhatItEncodes) {
  Bytes all;
  for (int i = 0; i < 256; i++) {
    EXPECT_EQ(decode_base64(encode_base64(all)), all);
    all += static_cast<char>(i);
  }
}

TEST(Base64Test, RefusesOtherText) {
  for (const char* text : {"Z", "Zg", "Zg=", "Zg===", "=", "====", "Zh==", "Zm9", "Zm 9", "Zm9-",
                           "Z===", "Zg==Zg==", "Zm9v\n"}) {
    EXPECT_EQ(decode_base64(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace rqlite
