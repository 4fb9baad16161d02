#include "common/json/json.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite {
namespace {

// Reads four hexadecimal digits at `from`; false if there are none.
bool read_hex(const char* from, std::uint32_t& code) {
  code = 0;
  for (int i = 0; i < 4; i++) {
    const char c = to_lower(from[i]);
    if (!is_digit(c) && (c < 'a' || c > 'f')) return false;
    code = code << 4 | static_cast<std::uint32_t>(is_digit(c) ? c - '0' : c - 'a' + 10);
  }
  return true;
}

class Checker {
 public:
  Checker(BytesView text, JsonRules rules) : text_(text), rules_(rules), at_(rules.from) {}

  Status run() {
    if (!check_value()) return error();
    skip_blanks();
    if (!rules_.only_first && !at_end()) {
      fail("text behind the end of the JSON value");
      return error();
    }
    return {};
  }

 private:
  [[nodiscard]] bool at_end() const { return at_ == text_.size(); }
  [[nodiscard]] char here() const { return at_end() ? '\0' : text_[at_]; }
  bool take(char c) {
    if (at_end() || text_[at_] != c) return false;
    at_++;
    return true;
  }
  void skip_blanks() { at_ = std::min(text_.find_first_not_of(kJsonBlanks, at_), text_.size()); }

  // Records an error at the current position. Always returns false.
  bool fail(std::string_view why) {
    why_ = at_end() ? "the text ends too soon" : why;
    if (at_ < 2 && !at_end() && text_[at_] == '\0') {
      why_ = "a NUL byte, as in UTF-16 without a byte-order mark; save the text as UTF-8";
    }
    return false;
  }
  [[nodiscard]] Status error() const {
    return invalid(place_in(text_, at_) + ": " + std::string(why_));
  }

  // Checks a value with all nested ones. Not recursive, because the text decides how deep it is.
  bool check_value() {
    std::string open;  // the closing brackets of all open lists and objects, innermost last
    while (true) {
      skip_blanks();
      if (here() == '[' || here() == '{') {
        const bool is_list = text_[at_++] == '[';
        open += is_list ? ']' : '}';
        skip_blanks();
        if (!take(open.back())) {
          if (!is_list && !check_name()) return false;
          continue;
        }
        open.pop_back();
      } else if (!check_scalar()) {
        return false;
      }
      // After a value.
      while (true) {
        if (open.empty()) return true;
        skip_blanks();
        if (!take(open.back())) break;
        open.pop_back();
      }
      const bool in_list = open.back() == ']';
      if (!take(',')) {
        return fail(in_list ? "a comma or ] is missing" : "a comma or } is missing");
      }
      skip_blanks();
      if (here() == open.back()) return fail("nothing follows the comma");
      if (!in_list && !check_name()) return false;
    }
  }

  // Checks the name of an object's member, and the colon.
  bool check_name() {
    if (here() != '"') return fail("a name in double quotes is missing");
    if (!check_string()) return false;
    skip_blanks();
    return take(':') || fail("a colon is missing");
  }

  bool check_scalar() {
    if (here() == '"') return check_string();
    if (is_digit(here())) return check_number();
    for (const std::string_view word : {"NaN", "Infinity", "-Infinity"}) {
      if (!text_.substr(at_).starts_with(word)) continue;
      if (!rules_.any_number) return fail("JSON has no NaN or Infinity; send null or a string");
      at_ += word.size();
      return ends_here() || fail("not a JSON value");
    }
    if (here() == '-') return check_number();
    for (const std::string_view word : {"true", "false", "null"}) {
      if (!text_.substr(at_).starts_with(word)) continue;
      at_ += word.size();
      return ends_here() || fail("not a JSON value");
    }
    if (text_.starts_with('\x1f'))
      return fail("this looks like gzip, which needs the header Content-Encoding: gzip");
    if (here() == '/' || here() == '#') return fail("JSON has no comments");
    // Word processors replace straight quotes by curly ones.
    const bool curly = text_.substr(at_).starts_with("\xe2\x80");
    return fail(here() == '\'' || curly ? "strings need straight double quotes"
                                        : "not a JSON value; strings need double quotes");
  }

  // Whether a number or a word may end here.
  [[nodiscard]] bool ends_here() const {
    return at_end() || std::string_view(" \t\r\n,:[]{}\"").find(text_[at_]) != BytesView::npos;
  }

  bool check_digits() {
    if (!is_digit(here())) return fail("not a number as JSON has them");
    while (is_digit(here())) at_++;
    return true;
  }

  bool check_number() {
    take('-');
    const bool zero = here() == '0';
    const std::size_t start = at_;
    if (!check_digits()) return false;
    if (zero && at_ > start + 1) {
      at_ = start;
      return fail("a number begins with a zero");
    }
    if (take('.') && !check_digits()) return false;
    if (take('e') || take('E')) {
      if (!take('+')) take('-');
      if (!check_digits()) return false;
    }
    return ends_here() || fail("not a number as JSON has them");
  }

  bool check_string() {
    const std::size_t start = at_++;
    while (!at_end()) {
      const auto c = static_cast<unsigned char>(text_[at_]);
      if (c == '"') {
        at_++;
        return true;
      }
      if (c == '\\') {
        if (!check_escape()) return false;
      } else if (c == '\n' || c == '\r') {
        return fail("a line break within a string; write it as \\n, or end the string");
      } else if (c < 0x20) {
        return fail("a control character within a string; write it as an escape");
      } else if (c < 0x80 || rules_.any_text) {
        at_++;
      } else {
        const std::size_t length = utf8_sequence_length(text_.substr(at_));
        if (length == 0) return fail("a byte that is not UTF-8; save the text as UTF-8");
        at_ += length;
      }
    }
    at_ = start;
    return fail("a string without its end");
  }

  bool check_escape() {
    const std::size_t start = at_++;
    if (at_end()) return fail("");
    const char kind = text_[at_++];
    if (kind == 'u') {
      unsigned code = 0;
      if (read_code(code) && (rules_.any_text || completes_pair(code))) return true;
    } else if (std::string_view("\"\\/bfnrt").find(kind) != std::string_view::npos) {
      return true;
    }
    at_ = start;
    return fail("not an escape that JSON has; a backslash itself is written \\\\");
  }

  // Reads the four digits of a \u escape.
  bool read_code(unsigned& code) {
    if (text_.size() - at_ < 4 || !read_hex(&text_[at_], code)) return false;
    at_ += 4;
    return true;
  }

  // Whether `code` is a character, or forms one together with the next escape.
  bool completes_pair(unsigned code) {
    if (code < 0xd800 || code >= 0xe000) return true;
    unsigned low = 0;
    return code < 0xdc00 && take('\\') && take('u') && read_code(low) && low >= 0xdc00 &&
           low < 0xe000;
  }

  const BytesView text_;
  const JsonRules rules_;
  std::size_t at_;
  std::string_view why_;
};

}  // namespace

Status check_json(BytesView text, JsonRules rules) { return Checker(text, rules).run(); }

Status json_error(BytesView text, const char* why, JsonRules rules) {
  const Status found = check_json(text, rules);
  return invalid(std::string("invalid JSON: ") + (found.ok() ? why : found.text()));
}

namespace {

// The end of the list or object at the start of `text`, if `text` begins with `first`.
std::optional<std::size_t> end_of(std::string_view text, char first) {
  const std::size_t start = text.find_first_not_of(" \t\r\n");
  if (start == std::string_view::npos || text[start] != first) return std::nullopt;
  std::size_t depth = 0;
  for (std::size_t at = start; at < text.size(); at++) {
    switch (text[at]) {
      case '"':
        for (at++; at < text.size() && text[at] != '"'; at++) {
          if (text[at] == '\\') at++;
        }
        break;
      case '[':
      case '{':
        depth++;
        break;
      case ']':
      case '}':
        if (--depth == 0) return at + 1;
        break;
      default:
        break;
    }
  }
  return std::nullopt;
}

constexpr char32_t kReplacement = 0xfffd;

// Decodes the escape after "\u" at `from`, and moves `from` behind it.
bool decode_unicode(const char*& from, Bytes& to) {
  std::uint32_t code = 0;
  if (!read_hex(from, code)) return false;
  from += 4;
  if (code >= 0xd800 && code < 0xdc00 && from[0] == '\\' && from[1] == 'u') {
    std::uint32_t low = 0;
    if (!read_hex(from + 2, low)) return false;
    if (low >= 0xdc00 && low < 0xe000) {
      append_utf8(to, 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00));
      from += 6;
      return true;
    }
  }
  append_utf8(to, code >= 0xd800 && code < 0xe000 ? kReplacement : code);
  return true;
}

}  // namespace

std::string missing_end(std::string_view text, std::string_view last) {
  std::string open;  // the closing brackets, the innermost last
  bool in_string = false;
  bool escaped = false;
  for (const char c : text) {
    if (in_string) {
      in_string = escaped || c != '"';
      escaped = !escaped && c == '\\';
    } else if (c == '"') {
      in_string = true;
    } else if (c == '[' || c == '{') {
      open += c == '[' ? ']' : '}';
    } else if ((c == ']' || c == '}') && !open.empty()) {
      open.pop_back();
    }
  }
  if (open.empty()) return {};
  std::string end = escaped ? "\\" : "";
  if (in_string) end += '"';
  end += last;
  return end.append(open.rbegin(), open.rend());
}

std::size_t end_of_list(std::string_view text) { return end_of(text, '[').value_or(text.size()); }

std::optional<std::size_t> end_of_object(std::string_view text) { return end_of(text, '{'); }

Bytes respell_non_finite(BytesView text) {
  Bytes respelled;
  respelled.reserve(text.size());
  for (std::size_t at = 0, end = 0; at < text.size(); at = end) {
    if (text[at] == '"') {
      for (end = at + 1; end < text.size() && text[end] != '"';) end += text[end] == '\\' ? 2U : 1U;
      end++;
    } else {
      end = std::max(at + 1, text.find_first_of(" \t\r\n,:[]{}\"", at));
    }
    const BytesView token = text.substr(at, end - at);
    const bool is_negative = token.starts_with('-');
    const BytesView word = token.substr(is_negative ? 1 : 0);
    if (equal_ignoring_case(word, "nan")) {
      respelled += "NaN";
    } else if (equal_ignoring_case(word, "inf")) {
      respelled += is_negative ? "-Infinity" : "Infinity";
    } else {
      respelled += token;
    }
  }
  return respelled;
}

bool decode_json_string(const char* from, Bytes& to) {
  to.clear();
  while (true) {
    const char* start = from;
    // strcspn() is quicker than a loop, but also stops at a NUL.
    while (*(from += std::strcspn(from, "\"\\")) == '\0') from++;
    to.append(start, static_cast<std::size_t>(from - start));
    if (*from == '"') return true;
    from++;
    const char escape = *from++;
    switch (escape) {
      case '"':
      case '\\':
      case '/':
        to += escape;
        break;
      case 'b':
        to += '\b';
        break;
      case 'f':
        to += '\f';
        break;
      case 'n':
        to += '\n';
        break;
      case 'r':
        to += '\r';
        break;
      case 't':
        to += '\t';
        break;
      case 'u':
        if (!decode_unicode(from, to)) return false;
        break;
      default:
        return false;
    }
  }
}

Bytes replace_invalid_utf8(BytesView text) {
  Bytes clean;
  clean.reserve(text.size());
  while (!text.empty()) {
    const bool ascii = static_cast<unsigned char>(text.front()) < 0x80;
    const std::size_t length = ascii ? 1 : utf8_sequence_length(text);
    if (length == 0) {
      append_utf8(clean, kReplacement);
      text.remove_prefix(1);
    } else {
      clean.append(text.substr(0, length));
      text.remove_prefix(length);
    }
  }
  return clean;
}

}  // namespace rqlite
