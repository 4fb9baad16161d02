#include "tools/csv/encoding.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::csv {
namespace {

std::string decoded(const Bytes& text, Encoding encoding, std::size_t piece = 1000) {
  TextDecoder decoder(encoding);
  Bytes result;
  for (std::size_t at = 0; at < text.size(); at += piece) {
    const Status status = decoder.decode(text.substr(at, piece), result);
    if (!status.ok()) return result + "; " + status.text();
  }
  return decoder.finish().ok() ? result : decoder.finish().text();
}

TEST(EncodingTest, TextsOfAllCountriesAreDecoded) {
  EXPECT_EQ(decoded("Z\xfcrich \x80 \x9f", Encoding::kWindows1252), "Zürich € Ÿ");
  EXPECT_EQ(decoded("\xa3\xf3\x64\x9f", Encoding::kWindows1250), "Łódź");
  EXPECT_EQ(decoded("\xcc\xee\xf1\xea\xe2\xe0", Encoding::kWindows1251), "Москва");
  EXPECT_EQ(decoded("\x93\x8c\x8b\x9e", Encoding::kShiftJis), "東京");
  EXPECT_EQ(decoded("\xd6\xd0\xce\xc4", Encoding::kGb18030), "中文");
}

TEST(EncodingTest, CharactersMayBeSplitBetweenPieces) {
  for (std::size_t piece = 1; piece < 6; piece++) {
    EXPECT_EQ(decoded(Bytes("\0A\x20\xac\xd8\x3d\xde\0", 8), Encoding::kUtf16Big, piece), "A€😀");
    EXPECT_EQ(decoded("a\x93\x8c\x8b\x9e", Encoding::kShiftJis, piece), "a東京");
  }
}

TEST(EncodingTest, BytesWithoutMeaningAreErrors) {
  EXPECT_EQ(decoded(Bytes("\0\xd8\x41\0", 4), Encoding::kUtf16Little),
            "; half of a UTF-16 surrogate pair");
  EXPECT_EQ(decoded("a", Encoding::kUtf16Little), "the text ends in the middle of a character");
  EXPECT_EQ(decoded("\x93", Encoding::kShiftJis), "the text ends in the middle of a character");
  EXPECT_EQ(decoded("a\x81", Encoding::kWindows1252),
            "a; Windows-1252 does not define the byte 0x81");
  EXPECT_EQ(decoded("a\x81", Encoding::kWindows1250),
            "a; Windows-1250 does not define the byte 0x81 here");
}

TEST(EncodingTest, FirstBytesTellOnlyUnicode) {
  const auto marked = [](BytesView start) {
    const Result<EncodingMark> mark = read_mark(start);
    return mark.ok() ? std::string(name_of(mark->encoding)) + " " + std::to_string(mark->bytes)
                     : mark.error().text();
  };
  EXPECT_EQ(marked(""), "UTF-8 0");
  EXPECT_EQ(marked("\xef\xbb\xbfZ"), "UTF-8 3");
  EXPECT_EQ(marked(BytesView("\xff\xfe\x41\0", 4)), "UTF-16LE 2");
  EXPECT_EQ(marked(BytesView("\xfe\xff\0\x41", 4)), "UTF-16BE 2");
  EXPECT_EQ(marked(BytesView("\x41\0,\0", 4)), "UTF-16LE 0");
  EXPECT_EQ(marked(BytesView("\0\x41\0,", 4)), "UTF-16BE 0");
  EXPECT_EQ(marked(BytesView("\xff\xfe\0\0", 4)), "the file is UTF-32; save it as UTF-8");
}

TEST(EncodingTest, NamesAreKnownAsProgramsWriteThem) {
  EXPECT_EQ(encoding_named("utf-8"), Encoding::kUtf8);
  EXPECT_EQ(encoding_named("WINDOWS-1252"), Encoding::kWindows1252);
  EXPECT_EQ(encoding_named("cp1250"), Encoding::kWindows1250);
  EXPECT_EQ(encoding_named("ISO-8859-1"), Encoding::kWindows1252);
  EXPECT_EQ(encoding_named("shift-jis"), Encoding::kShiftJis);
  EXPECT_EQ(encoding_named("latin"), std::nullopt);
  EXPECT_EQ(encoding_named(""), std::nullopt);
}

TEST(EncodingTest, EveryNamedEncodingCanBeDecoded) {
  std::string names = encoding_names() + ", ";
  for (std::size_t end = 0; (end = names.find(", ")) != std::string::npos;
       names.erase(0, end + 2)) {
    const std::optional<Encoding> encoding = encoding_named(names.substr(0, end));
    ASSERT_TRUE(encoding) << names;
    EXPECT_EQ(name_of(*encoding), names.substr(0, end));
    EXPECT_EQ(decoded(Bytes("a\0b\0", 4), *encoding).size(), names.starts_with("UTF-16BE")   ? 6u
                                                             : names.starts_with("UTF-16LE") ? 2u
                                                                                             : 4u);
  }
}

}  // namespace
}  // namespace rqlite::csv
