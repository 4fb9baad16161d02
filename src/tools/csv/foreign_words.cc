#include "tools/csv/foreign_words.h"

#include <algorithm>
#include <array>
#include <clocale>
#include <cwctype>
#include <optional>
#include <utility>

#include "common/base/text_encoding.h"

namespace rqlite::csv {
namespace {

constexpr std::size_t kWordBytesMax = 40;
constexpr std::size_t kExamples = 3;
constexpr std::size_t kReadingsMax = 6;

// Those that programs save today, and what is left from DOS and old Macintoshes. The others differ
// from one of these in few letters.
constexpr std::array kCandidates{
    Encoding::kWindows1250, Encoding::kIso2,        Encoding::kWindows1251, Encoding::kWindows1252,
    Encoding::kWindows1253, Encoding::kWindows1255, Encoding::kWindows1256, Encoding::kShiftJis,
    Encoding::kGb18030,     Encoding::kBig5,        Encoding::kEucKr,       Encoding::kEucJp,
    Encoding::kKoi8R,       Encoding::kIbm850,      Encoding::kIbm852,      Encoding::kIbm866,
    Encoding::kMacintosh};

// The first bytes of frequent characters in encodings with thousands of them.
struct FrequentBytes {
  Encoding encoding;
  unsigned char first;
  unsigned char last;
};
constexpr std::array kFrequentBytes{
    FrequentBytes{Encoding::kShiftJis, 0x81, 0x98}, FrequentBytes{Encoding::kGb18030, 0xb0, 0xd7},
    FrequentBytes{Encoding::kBig5, 0xa4, 0xc6}, FrequentBytes{Encoding::kEucKr, 0xb0, 0xc8},
    FrequentBytes{Encoding::kEucJp, 0xa4, 0xcf}};

bool has_long_characters(Encoding encoding) {
  return std::ranges::find(kFrequentBytes, encoding, &FrequentBytes::encoding) !=
         kFrequentBytes.end();
}

bool is_frequent(const Bytes& word, Encoding encoding) {
  const auto* const range = std::ranges::find(kFrequentBytes, encoding, &FrequentBytes::encoding);
  if (range == kFrequentBytes.end()) return true;
  for (std::size_t i = 0; i < word.size(); i++) {
    const auto byte = static_cast<unsigned char>(word[i]);
    if (byte < 0x80) continue;
    if (byte < range->first || byte > range->last) return false;
    i++;
  }
  return true;
}

// What the C library knows about characters; null if the system has no locale.
locale_t unicode() {
  static const locale_t kLocale = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  return kLocale;
}

enum class Alphabet : std::uint8_t { kLatin, kGreek, kCyrillic, kOther };

Alphabet alphabet_of(char32_t c) {
  if (c < 0x250) return Alphabet::kLatin;
  if (c >= 0x370 && c < 0x400) return Alphabet::kGreek;
  if (c >= 0x400 && c < 0x530) return Alphabet::kCyrillic;
  return Alphabet::kOther;
}

std::u32string characters_of(BytesView utf8) {
  std::u32string characters;
  while (!utf8.empty()) characters += take_character(utf8).value_or(U'\ufffd');
  return characters;
}

bool is_letter(char32_t c) {
  const bool is_ordinal = c == 0xaa || c == 0xba;  // "1º"
  return !is_ordinal && iswalpha_l(static_cast<wint_t>(c), unicode()) != 0;
}
bool is_upper(char32_t c) { return iswupper_l(static_cast<wint_t>(c), unicode()) != 0; }
bool is_lower(char32_t c) { return iswlower_l(static_cast<wint_t>(c), unicode()) != 0; }

// What texts have between two letters: apostrophes, hyphens, dashes and points, and all signs of
// East Asia.
bool may_join(char32_t c) {
  constexpr std::u32string_view kSigns = U"\u00a0\u00ad\u00b7\u2019\u2026";
  return c < 0x80 || kSigns.find(c) != std::u32string_view::npos || (c >= 0x2010 && c <= 0x2015) ||
         (c >= 0x3000 && c < 0x3040) || c >= 0xff00;
}
// Other signs directly before a letter, or after one.
constexpr std::u32string_view kSignsBefore =
    U"\u00a1\u00a7\u00a9\u00ab\u00b0\u00bb\u00bf\u2018\u201a\u201c\u201d\u201e\u2022\u2039\u203a"
    U"\u20ac\u2116";
constexpr std::u32string_view kSignsAfter =
    U"\u00aa\u00ab\u00ae\u00b0\u00b2\u00b3\u00b9\u00ba\u00bb\u2018\u201c\u201d\u2030\u2039\u203a"
    U"\u20ac\u2122";

// A word consisting of letters.
bool is_run_of_letters_plausible(std::u32string_view run) {
  std::size_t foreign = 0;
  for (std::size_t i = 0; i < run.size(); i++) {
    if (alphabet_of(run[i]) != alphabet_of(run.front())) return false;
    if (run[i] < 0x80) continue;
    foreign++;
    const bool is_after_lower = i > 0 && is_lower(run[i - 1]);
    const bool is_after_upper = i > 0 && is_upper(run[i - 1]);
    const bool is_before_lower = i + 1 < run.size() && is_lower(run[i + 1]);
    const bool is_before_upper = i + 1 < run.size() && is_upper(run[i + 1]);
    if (is_upper(run[i]) && (is_after_lower || (i > 0 && is_before_lower))) return false;
    if (is_lower(run[i]) && is_before_upper && (is_after_upper || i == 0)) return false;
    // Italian has this letter at the end of words. Windows-1250 has the frequent "ě" in its place.
    if (run[i] == U'\u00ec' && i + 1 < run.size()) return false;
  }
  // Languages with Latin letters do not have words of accents only.
  return alphabet_of(run.front()) != Alphabet::kLatin || foreign < 3 || foreign < run.size();
}

// Without a locale, all words are plausible.
bool is_plausible(std::u32string_view word) {
  if (unicode() == nullptr) return true;
  for (std::size_t begin = 0; begin < word.size();) {
    std::size_t end = begin;
    while (end < word.size() && is_letter(word[end])) end++;
    if (end > begin && !is_run_of_letters_plausible(word.substr(begin, end - begin))) return false;
    if (end == word.size()) break;
    const char32_t sign = word[end];
    const bool is_control = sign >= 0x80 && sign < 0xa0;
    const bool is_drawing = sign >= 0x2500 && sign < 0x2600;
    const bool is_private = sign >= 0xe000 && sign < 0xf900;
    const bool is_before_letter = end + 1 < word.size() && is_letter(word[end + 1]);
    if (is_control || is_drawing || is_private) return false;
    const bool is_after_letter = end > begin;
    if (!may_join(sign)) {
      if (is_before_letter && is_after_letter) return false;
      if (is_before_letter && kSignsBefore.find(sign) == std::u32string_view::npos) return false;
      if (is_after_letter && kSignsAfter.find(sign) == std::u32string_view::npos) return false;
    }
    begin = end + 1;
  }
  return true;
}

// The word in UTF-8; nullopt if it is none in this encoding.
std::optional<Bytes> decoded(const Bytes& word, Encoding encoding) {
  TextDecoder decoder(encoding);
  Bytes text;
  const bool is_cut = word.size() == kWordBytesMax;
  if (!decoder.decode(word, text).ok() || (!is_cut && !decoder.finish().ok())) return std::nullopt;
  return text;
}

bool is_part_of_word(char c) {
  // The second byte of a character may be an ASCII letter or sign, but no digit or comma.
  return static_cast<unsigned char>(c) >= 0x40;
}

}  // namespace

std::size_t ForeignWords::add(BytesView text, std::size_t at) {
  std::size_t begin = at;
  while (begin > 0 && is_part_of_word(text[begin - 1])) begin--;
  std::size_t end = at;
  while (end < text.size() && is_part_of_word(text[end])) end++;
  // Texts in Japanese and Chinese have no blanks.
  words_.emplace_back(text.substr(begin, std::min(end - begin, kWordBytesMax)));
  return end;
}

std::size_t ForeignWords::plausible_words(Encoding encoding) const {
  std::size_t plausible = 0;
  for (const Bytes& word : words_) {
    const std::optional<Bytes> text = decoded(word, encoding);
    if (!text) return 0;
    if (is_frequent(word, encoding) && is_plausible(characters_of(*text))) plausible++;
  }
  return plausible;
}

bool ForeignWords::fit(Encoding encoding) const {
  return plausible_words(encoding) * 4 >= words_.size() * 3;
}

bool ForeignWords::are_western() const {
  return fit(Encoding::kWindows1252) && (plausible_words(Encoding::kWindows1252) == words_.size() ||
                                         plausible_words(Encoding::kWindows1250) < words_.size());
}

std::string ForeignWords::examples(Encoding encoding) const {
  std::vector<Bytes> examples;
  for (const Bytes& word : words_) {
    const std::optional<Bytes> text = decoded(word, encoding);
    if (!text || std::ranges::find(examples, *text) != examples.end()) continue;
    // "Köln" is the same in all of them.
    const bool is_certain = decoded(word, Encoding::kWindows1250) == text &&
                            decoded(word, Encoding::kWindows1254) == text;
    if (is_certain) continue;
    examples.push_back(*text);
    if (examples.size() == kExamples) break;
  }
  std::string list;
  for (const Bytes& each : examples) list += (list.empty() ? "\"" : ", \"") + each + "\"";
  return list;
}

std::string ForeignWords::readings(bool has_utf8) const {
  if (words_.empty()) return "";
  // The longest word among those that tell most.
  const Bytes& word = *std::ranges::max_element(words_, {}, [](const Bytes& each) {
    const bool tells =
        decoded(each, Encoding::kWindows1250) != decoded(each, Encoding::kWindows1252);
    return std::pair(tells, each.size());
  });
  std::vector<Bytes> known;
  std::string list;
  for (const Encoding each : kCandidates) {
    const bool may_look_like_utf8 = has_long_characters(each) || each == Encoding::kIbm866;
    if ((has_utf8 && !may_look_like_utf8) || !fit(each)) continue;
    const Bytes text = *decoded(word, each);
    if (std::ranges::find(known, text) != known.end()) continue;
    known.push_back(text);
    list += (list.empty() ? "--encoding " : ", --encoding ") + std::string(name_of(each)) +
            " for \"" + text + "\"";
    if (known.size() == kReadingsMax) break;
  }
  return list;
}

}  // namespace rqlite::csv
