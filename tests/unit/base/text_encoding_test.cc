#include "common/base/text_encoding.h"

#include <gtest/gtest.h>

#include <string>

#include "fakes/sim_file_system.h"

namespace rqlite {
namespace {

using namespace std::string_literals;

// `text` in UTF-16 with a byte-order mark.
Bytes utf16(std::u16string_view text, bool little_endian) {
  Bytes bytes;
  for (const char16_t unit : std::u16string(u"\ufeff") + std::u16string(text)) {
    const auto high = static_cast<char>(unit >> 8);
    const auto low = static_cast<char>(unit & 0xff);
    bytes += little_endian ? low : high;
    bytes += little_endian ? high : low;
  }
  return bytes;
}

// The result of decode_text(), or its error.
std::string decoded(Bytes text) {
  const Status status = decode_text(text);
  return status.ok() ? text : "error: " + status.text();
}

TEST(DecodeTextTest, OneTextInEachEncodingIsTheSame) {
  const std::string plain = "caf\u00e9\r\n\u20ac \U0001f600\n";
  EXPECT_EQ(decoded(plain), plain);
  EXPECT_EQ(decoded("\xef\xbb\xbf" + plain), plain);
  for (const bool little_endian : {true, false}) {
    EXPECT_EQ(decoded(utf16(u"caf\u00e9\r\n\u20ac \U0001f600\n", little_endian)), plain);
  }
}

TEST(DecodeTextTest, ByteOrderMarkAloneIsEmptyText) {
  for (const Bytes& mark : {"\xef\xbb\xbf"s, "\xff\xfe"s, "\xfe\xff"s})
    EXPECT_EQ(decoded(mark), "");
}

TEST(DecodeTextTest, TextWithoutMarkIsUnchanged) {
  for (const Bytes& text : {""s, "\xef"s, "\xef\xbb"s, "\xff"s, "\xfe \xff"s, "a\xff\xfe\0"s}) {
    EXPECT_EQ(decoded(text), text);
  }
}

TEST(DecodeTextTest, InvalidUtf16IsNamedByPosition) {
  EXPECT_EQ(decoded(utf16(u"a\r\nbc", true) + "d"),
            "error: line 2, column 3: the text ends in the middle of a UTF-16 character");
  EXPECT_EQ(decoded("\xff\xfe"
                    "a\0\n\0\x3d\xd8"s),
            "error: line 2, column 1: the text ends in the middle of a UTF-16 character");
  const std::string half = ": half of a UTF-16 surrogate pair";
  EXPECT_EQ(decoded("\xff\xfe\x3d\xd8"
                    "a\0"s),
            "error: line 1, column 1" + half);
  EXPECT_EQ(decoded("\xfe\xff\0a\xde\0"s), "error: line 1, column 2" + half);
  EXPECT_EQ(decoded("\xff\xfe\0\0a\0\0\0"s),
            "error: line 1, column 1: the text is UTF-32; save it as UTF-8");
}

TEST(CheckUtf8Test, NamesFirstInvalidByte) {
  EXPECT_TRUE(check_utf8("").ok());
  EXPECT_TRUE(check_utf8("eight by\u00e9tes \u20ac \U0001f600 and more").ok());
  // In an old Windows code page.
  EXPECT_EQ(check_utf8("first line\nthe caf\xe9 there").text(),
            "line 2, column 8: the byte 0xe9 is not UTF-8");
  EXPECT_EQ(check_utf8("cut \xe2\x82").text(), "line 1, column 5: the byte 0xe2 is not UTF-8");
}

TEST(PlaceInTest, CountsAsEditorsDo) {
  EXPECT_EQ(place_in("", 0), "line 1, column 1");
  EXPECT_EQ(place_in("ab", 2), "line 1, column 3");
  for (const char* end : {"\n", "\r\n", "\r"}) {
    const std::string text = "one"s + end + end + "\u00e9\u20ac!";
    EXPECT_EQ(place_in(text, text.find('!')), "line 3, column 3");
    EXPECT_EQ(place_in(text, 3), "line 1, column 4");
  }
  EXPECT_EQ(place_in("a\r\nb", 2), "line 1, column 3");  // within the line end
}

TEST(ReadTextFileTest, DecodesAndNamesTheFile) {
  SimFileSystem files;
  ASSERT_TRUE(files.make_directories("/d").ok());
  ASSERT_TRUE(files.replace_file("/d/a", utf16(u"text", true)).ok());
  ASSERT_TRUE(files
                  .replace_file("/d/b",
                                "\xff\xfe"
                                "a")
                  .ok());
  EXPECT_EQ(*read_text_file(files, "/d/a"), "text");
  EXPECT_EQ(read_text_file(files, "/d/b").status().text(),
            "/d/b: line 1, column 1: the text ends in the middle of a UTF-16 character");
  EXPECT_FALSE(read_text_file(files, "/d/c").ok());
}

TEST(WholeCharactersTest, CutsBetweenCharacters) {
  EXPECT_EQ(whole_characters("a€b", 5), "a€b");
  EXPECT_EQ(whole_characters("a€b", 4), "a€");
  EXPECT_EQ(whole_characters("a€b", 3), "a");
  EXPECT_EQ(whole_characters("€", 2), "");
  EXPECT_EQ(whole_characters("\x80\x80\x80", 2), "\x80\x80");
}

TEST(Utf8SequenceTest, FollowsLimitsOfValidUtf8) {
  EXPECT_EQ(utf8_sequence_length("\xc2\x80"), 2u);
  EXPECT_EQ(utf8_sequence_length("\xc1\x80"), 0u);
  EXPECT_EQ(utf8_sequence_length("\xe0\xa0\x80"), 3u);
  EXPECT_EQ(utf8_sequence_length("\xe0\x9f\x80"), 0u);
  EXPECT_EQ(utf8_sequence_length("\xed\x9f\xbf"), 3u);
  EXPECT_EQ(utf8_sequence_length("\xed\xa0\x80"), 0u);
  EXPECT_EQ(utf8_sequence_length("\xf0\x90\x80\x80"), 4u);
  EXPECT_EQ(utf8_sequence_length("\xf0\x8f\x80\x80"), 0u);
  EXPECT_EQ(utf8_sequence_length("\xf4\x8f\xbf\xbf"), 4u);
  EXPECT_EQ(utf8_sequence_length("\xf4\x90\x80\x80"), 0u);
  EXPECT_EQ(utf8_sequence_length("\xf5\x80\x80\x80"), 0u);
  EXPECT_EQ(utf8_sequence_length("\x80"), 0u);
}

}  // namespace
}  // namespace rqlite
