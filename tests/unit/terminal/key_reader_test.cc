#include "tools/terminal/key_reader.h"

#include <gtest/gtest.h>

#include "common/base/text_encoding.h"

namespace rqlite::terminal {
namespace {

// The keys of what a terminal sends, one byte at a time; pasted text is in <>.
std::string keys_of(const Bytes& sent) {
  KeyReader reader;
  std::string keys;
  for (const char byte : sent) {
    reader.add({&byte, 1});
    while (const std::optional<char32_t> key = reader.next()) {
      if (*key == KeyReader::kPasted) {
        keys += "<" + reader.pasted() + ">";
      } else {
        append_utf8(keys, *key);
      }
    }
  }
  return keys;
}

TEST(KeyReaderTest, CharactersArriveWhole) {
  EXPECT_EQ(keys_of("aé€😀\r"), "aé€😀\r");
  EXPECT_EQ(keys_of("\033[A\033[2~x"), "\033[A\033[2~x");
  EXPECT_EQ(keys_of("\xff\xff\xff\xff-"), "\ufffd\ufffd\ufffd\ufffd-");
}

TEST(KeyReaderTest, PastedTextIsNotTakenForKeys) {
  KeyReader reader;
  reader.add("a\033[200~SELECT\t1\r\n\033[A;\033[201~b");
  EXPECT_EQ(reader.next(), U'a');
  EXPECT_EQ(reader.next(), KeyReader::kPasted);
  EXPECT_EQ(reader.pasted(), "SELECT\t1");
  EXPECT_EQ(reader.next(), U'\r');
  EXPECT_EQ(reader.has_pasted_line(), true);
  EXPECT_EQ(reader.next(), KeyReader::kPasted);
  EXPECT_EQ(reader.pasted(), "\033[A;");
  EXPECT_EQ(reader.next(), U'b');
  EXPECT_EQ(reader.next(), std::nullopt);
  EXPECT_EQ(reader.has_pasted_line(), false);
}

TEST(KeyReaderTest, TheEndOfAPasteMayComeLater) {
  KeyReader reader;
  reader.add("\033[200~x\r\033[20");
  EXPECT_EQ(reader.next(), KeyReader::kPasted);
  EXPECT_EQ(reader.next(), U'\r');
  EXPECT_EQ(reader.has_pasted_line(), std::nullopt);
  reader.add("1~");
  EXPECT_EQ(reader.has_pasted_line(), false);
}

}  // namespace
}  // namespace rqlite::terminal
