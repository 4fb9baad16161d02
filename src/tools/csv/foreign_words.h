#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "tools/csv/encoding.h"

namespace rqlite::csv {

// The first words of a text that are not ASCII. They show which encodings the text may have: in a
// wrong one, most words mix alphabets, or have symbols or capitals in their middle.
class ForeignWords {
 public:
  static constexpr std::size_t kWordsMax = 200;

  // Adds the word around the byte at `at`, which is not ASCII. Returns where the word ends.
  std::size_t add(BytesView text, std::size_t at);
  [[nodiscard]] bool is_full() const { return words_.size() == kWordsMax; }

  // Whether most words look like words in this encoding, and all of their bytes are defined.
  [[nodiscard]] bool fit(Encoding encoding) const;
  // Whether they look like Windows-1252, and not more like Windows-1250.
  [[nodiscard]] bool are_western() const;

  // A few words that would be others in similar encodings: `"Genève", "København"`. Empty if there
  // are none.
  [[nodiscard]] std::string examples(Encoding encoding) const;

  // What a word is in some encodings that fit: `--encoding Windows-1250 for "Łódź"`, and others
  // after a comma. Empty if none does. `has_utf8`: some characters may be UTF-8, by chance, as it
  // happens in East Asia.
  [[nodiscard]] std::string readings(bool has_utf8) const;

 private:
  // 0 if any word has bytes that the encoding does not define.
  [[nodiscard]] std::size_t plausible_words(Encoding encoding) const;

  std::vector<Bytes> words_;
};

}  // namespace rqlite::csv
