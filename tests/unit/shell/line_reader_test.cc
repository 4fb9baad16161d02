#include "tools/shell/line_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace rqlite::shell {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::vector<std::string> lines_of(const Bytes& text, std::size_t piece = 1000) {
  LineReader reader([&text, piece, at = std::size_t{0}](char* to, std::size_t size) mutable {
    const std::size_t count = text.copy(to, std::min(size, piece), at);
    at += count;
    return Result<std::size_t>(count);
  });
  std::vector<std::string> lines;
  while (std::optional<std::string> line = *reader.next()) lines.push_back(*std::move(line));
  return lines;
}

TEST(LineReaderTest, ReturnsLinesOfAnyLength) {
  EXPECT_THAT(lines_of(""), IsEmpty());
  EXPECT_THAT(lines_of("a\n\nb"), ElementsAre("a", "", "b"));
  EXPECT_THAT(lines_of("a\n"), ElementsAre("a"));
  const std::string long_line(1 << 20, 'x');
  EXPECT_THAT(lines_of(long_line + "\nb"), ElementsAre(long_line, "b"));
}

TEST(LineReaderTest, ReturnsEndLinesWhereNothingElseDoes) {
  EXPECT_THAT(lines_of("a\rb\r"), ElementsAre("a", "b"));
  EXPECT_THAT(lines_of("a\r\nb\rc\n"), ElementsAre("a\r", "b\rc"));
  EXPECT_THAT(lines_of("a\r\nb", 2), ElementsAre("a\r", "b"));
}

TEST(LineReaderTest, KeepsReturnsOfValuesHoweverTheTextArrives) {
  for (std::size_t piece = 1; piece < 20; piece++) {
    EXPECT_THAT(lines_of("'a\nbc\rde\r\n'", piece), ElementsAre("'a", "bc\rde\r", "'")) << piece;
    EXPECT_THAT(lines_of("('a\rb')", piece), ElementsAre("('a\rb')")) << piece;
  }
}

TEST(LineReaderTest, ReturnsEndLinesAlsoAfterAQuote) {
  EXPECT_THAT(lines_of("# it's\ra\r", 100), ElementsAre("# it's", "a"));
  EXPECT_THAT(lines_of("'a\rb' -- c\rWHERE\r", 100), ElementsAre("'a", "b' -- c", "WHERE"));
}

TEST(LineReaderTest, RemovesMarksAndDecodesUtf16) {
  for (const std::size_t piece : {1, 2, 3, 1000}) {
    EXPECT_THAT(lines_of("\xef\xbb\xbf"
                         "é\n",
                         piece),
                ElementsAre("é"));
    EXPECT_THAT(lines_of(Bytes("\xff\xfe\x41\0\n\0\x42\0", 8), piece), ElementsAre("A", "B"));
    EXPECT_THAT(lines_of(Bytes("\xfe\xff\0\x41", 4), piece), ElementsAre("A"));
  }
}

}  // namespace
}  // namespace rqlite::shell
