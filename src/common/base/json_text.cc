#include "common/base/json_text.h"

#include <array>
#include <charconv>
#include <cmath>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite {
namespace {

// In this range, the fixed notation of std::to_chars() has the shortest digits. From 2^53 on, it
// gives whole numbers more digits than they need.
constexpr double kFixedMin = 1e-6;
constexpr double kFixedMax = 9007199254740992;

constexpr char kHexDigits[] = "0123456789abcdef";

// The bytes that need no escape in a string.
constexpr std::array<bool, 256> make_plain() {
  std::array<bool, 256> plain{};
  for (int c = 0x20; c < 0x80; c++) {
    plain[static_cast<std::size_t>(c)] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&';
  }
  return plain;
}
constexpr std::array<bool, 256> kPlain = make_plain();

void append_unicode_escape(Bytes& to, unsigned code) {
  to += "\\u";
  for (int shift = 12; shift >= 0; shift -= 4) to += kHexDigits[(code >> shift) & 0xf];
}

void append_escaped(Bytes& to, char c) {
  switch (c) {
    case '"':
    case '\\':
      to += '\\';
      to += c;
      return;
    case '\b':
      to += "\\b";
      return;
    case '\f':
      to += "\\f";
      return;
    case '\n':
      to += "\\n";
      return;
    case '\r':
      to += "\\r";
      return;
    case '\t':
      to += "\\t";
      return;
    default:
      append_unicode_escape(to, static_cast<unsigned char>(c));
  }
}

}  // namespace

void append_json_string(Bytes& to, std::string_view text) {
  to += '"';
  std::size_t start = 0;  // of the bytes not yet copied
  std::size_t at = 0;
  auto flush = [&] { to.append(text.substr(start, at - start)); };
  while (at < text.size()) {
    const auto c = static_cast<unsigned char>(text[at]);
    if (kPlain[c] || c == 0x7f) {
      at++;
      continue;
    }
    if (c < 0x80) {
      flush();
      append_escaped(to, text[at]);
      start = ++at;
      continue;
    }
    const std::size_t length = utf8_sequence_length(text.substr(at));
    const std::string_view sequence = text.substr(at, length);
    if (length == 0) {
      flush();
      to += "\\ufffd";
      start = ++at;
    } else if (sequence == "\u2028" || sequence == "\u2029") {
      flush();
      append_unicode_escape(to, sequence == "\u2028" ? 0x2028 : 0x2029);
      start = at += length;
    } else {
      at += length;
    }
  }
  flush();
  to += '"';
}

char* write_plain_string(char* to, std::string_view text) {
  *to++ = '"';
  for (const char c : text) {
    if (!kPlain[static_cast<unsigned char>(c)]) return nullptr;
    *to++ = c;
  }
  *to++ = '"';
  return to;
}

char* write_plain_integer(char* to, std::int64_t value) {
  return std::to_chars(to, to + kPlainNumberBytes, value).ptr;
}

char* write_plain_real(char* to, double value) {
  const double magnitude = std::fabs(value);
  if (magnitude != 0 && !(magnitude >= kFixedMin && magnitude < kFixedMax)) return nullptr;
  return std::to_chars(to, to + kPlainNumberBytes, value, std::chars_format::fixed).ptr;
}

void append_json_integer(Bytes& to, std::int64_t value) {
  char buffer[kPlainNumberBytes];
  to += std::string_view(buffer, write_plain_integer(buffer, value));
}

void append_json_real(Bytes& to, double value) {
  char buffer[kPlainNumberBytes];
  if (char* plain_end = write_plain_real(buffer, value)) {
    to += std::string_view(buffer, plain_end);
    return;
  }
  const double magnitude = std::fabs(value);
  // "-d.ddde±xx": the shortest digits and their exponent.
  const auto [end, error] =
      std::to_chars(buffer, buffer + sizeof buffer, value, std::chars_format::scientific);
  const std::string_view text(buffer, end);
  const std::size_t e = text.find('e');
  const std::uint64_t exponent = to_number(text.substr(e + 2)).value_or(0);  // without its sign

  if (magnitude < kFixedMin || magnitude >= 1e21) {
    to.append(text.substr(0, e + 2)).append(std::to_string(exponent));
    return;
  }
  // All numbers in this range are whole.
  std::string whole(text.substr(0, e));
  std::erase(whole, '.');
  whole.resize((value < 0 ? 1 : 0) + exponent + 1, '0');
  to += whole;
}

void JsonIndenter::append(Bytes& to, BytesView compact) {
  auto new_line = [&] {
    to += '\n';
    to.append(4 * level_, ' ');
  };
  for (char c : compact) {
    if (in_string_) {
      to += c;
      if (escaped_) {
        escaped_ = false;
      } else if (c == '\\') {
        escaped_ = true;
      } else if (c == '"') {
        in_string_ = false;
      }
      continue;
    }
    const bool closes = c == '}' || c == ']';
    if (std::exchange(opened_, false)) {
      if (closes) {
        to += c;
        continue;
      }
      level_++;
      new_line();
    } else if (closes) {
      level_--;
      new_line();
    }
    to += c;
    if (c == '"') {
      in_string_ = true;
    } else if (c == '{' || c == '[') {
      opened_ = true;
    } else if (c == ',') {
      new_line();
    } else if (c == ':') {
      to += ' ';
    }
  }
}

Bytes indent_json(BytesView compact) {
  Bytes text;
  JsonIndenter().append(text, compact);
  return text;
}

void JsonMembers::add(std::string_view name, std::string_view text) {
  Bytes json;
  append_json_string(json, text);
  add_json(name, json);
}

void JsonMembers::add_json(std::string_view name, BytesView json) {
  if (!members_.empty()) members_ += ',';
  append_json_string(members_, name);
  members_ += ':';
  members_ += json;
}

}  // namespace rqlite
