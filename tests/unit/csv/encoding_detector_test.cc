#include "tools/csv/encoding_detector.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::csv {
namespace {

// What the detector says about a file that arrives in pieces of this size.
std::string detected(const Bytes& file, std::size_t piece = 1000) {
  EncodingDetector detector;
  for (std::size_t at = 0; at < file.size(); at += piece) detector.add(file.substr(at, piece));
  const Result<EncodingDetector::Found> found = detector.finish();
  if (!found.ok()) return found.error().text();
  return std::string(name_of(found->encoding)) + " " + std::to_string(found->mark_bytes) +
         found->examples;
}

TEST(EncodingDetectorTest, PlainTextIsUtf8) {
  EXPECT_EQ(detected(""), "UTF-8 0");
  EXPECT_EQ(detected("id,name\n"), "UTF-8 0");
  EXPECT_EQ(detected("Zürich €"), "UTF-8 0");
  EXPECT_EQ(detected("\xef\xbb\xbfZürich"), "UTF-8 3");
  for (std::size_t piece = 1; piece < 6; piece++) EXPECT_EQ(detected("aß€😀", piece), "UTF-8 0");
}

TEST(EncodingDetectorTest, Utf16IsFoundWithAndWithoutMark) {
  EXPECT_EQ(detected(Bytes("\xff\xfe\x41\0", 4)), "UTF-16LE 2");
  EXPECT_EQ(detected(Bytes("\xfe\xff\0\x41", 4)), "UTF-16BE 2");
  EXPECT_EQ(detected(Bytes("\x41\0,\0", 4)), "UTF-16LE 0");
  EXPECT_EQ(detected(Bytes("\0\x41\0,", 4)), "UTF-16BE 0");
}

TEST(EncodingDetectorTest, WesternWordsAreWindows1252AndShown) {
  EXPECT_EQ(detected("Z\xfcrich,Gen\xe8ve\nZ\xfcrich\n"), "Windows-1252 0\"Genève\"");
  EXPECT_EQ(detected("Z\xfcrich,K\xf6ln\n"), "Windows-1252 0");
  EXPECT_EQ(detected("5 \x80,\x93quoted\x94,l\x92\xe9t\xe9,5 m\xb2,cr\xe9\xe9,M\xc4RZ\n"),
            "Windows-1252 0\"m²\"");
}

TEST(EncodingDetectorTest, OtherWordsNeedTheNameOfTheirEncoding) {
  EXPECT_EQ(detected("id,miasto\n1,\xa3\xf3\x64\x9f\n"),
            "line 2: the byte 0xa3 is not UTF-8. Name the encoding in which this word is right: "
            "--encoding Windows-1250 for \"Łódź\"");
  EXPECT_TRUE(detected("\xcc\xee\xf1\xea\xe2\xe0").find("--encoding Windows-1251 for \"Москва\"") !=
              std::string::npos);
  EXPECT_TRUE(
      detected("\x93\x8c\x8b\x9e,\x91\xe5\x8d\xe3").find("--encoding Shift_JIS for \"東京\"") !=
      std::string::npos);
  // Some characters of this encoding look like UTF-8.
  EXPECT_TRUE(
      detected("\xd1\xa7\xcf\xb0,\xd6\xd0\xce\xc4").find("--encoding GB18030 for \"学习\"") !=
      std::string::npos);
}

TEST(EncodingDetectorTest, OneWordOfCentralEuropeIsEnough) {
  EXPECT_EQ(detected("Krak\xf3w,Pozna\xf1,Gda\xf1sk,Rzesz\xf3w,\xa3\xf3\x64\x9f\n"),
            "line 1: the byte 0xf3 is not UTF-8. Name the encoding in which this word is right: "
            "--encoding Windows-1250 for \"Poznań\", --encoding Windows-1252 for \"Poznañ\"");
}

TEST(EncodingDetectorTest, MixturesAreRefusedWithTheirLine) {
  EXPECT_EQ(detected("Zürich\nGen\xe8ve\n"),
            "line 2: the byte 0xe8 is not UTF-8, but other characters are; save the file in one "
            "encoding");
  EXPECT_EQ(detected("Zürich \xc3"),
            "line 1: the byte 0xc3 is not UTF-8, but other characters are; save the file in one "
            "encoding");
  EXPECT_EQ(detected(Bytes("\xff\xfe\0\0", 4)), "the file is UTF-32; save it as UTF-8");
}

TEST(EncodingDetectorTest, ATextThatShouldBeUtf8IsChecked) {
  EncodingDetector detector;
  detector.add("a\nb\xe9\n");
  EXPECT_EQ(detector.check_utf8().text(), "line 2: the byte 0xe9 is not UTF-8");
}

}  // namespace
}  // namespace rqlite::csv
