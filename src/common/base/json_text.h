#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite {

// Writes JSON values exactly as clients of the API expect them.

// Appends `text` in quotes. Escapes `<`, `>`, `&`, U+2028 and U+2029, and replaces each byte that
// is not UTF-8 by \ufffd. Other characters beyond ASCII stay as they are.
void append_json_string(Bytes& to, std::string_view text);
// The same by itself. It also keeps a name that a client has chosen on one line of the log.
inline Bytes json_string(std::string_view text) {
  Bytes quoted;
  append_json_string(quoted, text);
  return quoted;
}

void append_json_integer(Bytes& to, std::int64_t value);

// The shortest digits that read back as the same number: plain notation from 1e-6 up to 1e21,
// "1e+21" and "5e-7" beyond. Precondition: the value is finite.
void append_json_real(Bytes& to, double value);

// Appends an array with what `append_one` appends for each of `items`.
template <typename Items, typename Append>
void append_json_list(Bytes& to, const Items& items, const Append& append_one) {
  to += '[';
  for (const auto& each : items) {
    if (to.back() != '[') to += ',';
    append_one(each);
  }
  to += ']';
}

template <typename Texts>
void append_json_strings(Bytes& to, const Texts& texts) {
  append_json_list(to, texts, [&to](std::string_view each) { append_json_string(to, each); });
}

// Faster for most strings and numbers, without growing a text for each: these write to `to` and
// return the end of what they wrote. They return null for a value that must be appended.

// Needs text.size() + 2 bytes.
char* write_plain_string(char* to, std::string_view text);
// Both need kPlainNumberBytes.
inline constexpr std::size_t kPlainNumberBytes = 32;
char* write_plain_integer(char* to, std::int64_t value);
char* write_plain_real(char* to, double value);

// Indents compact JSON piece by piece, with four spaces per level and one element per line. Empty
// arrays and objects stay on one line.
class JsonIndenter {
 public:
  // Appends the indented form of `compact`, which continues the last piece. Precondition: the
  // pieces together are one JSON text without white space.
  void append(Bytes& to, BytesView compact);

 private:
  std::size_t level_ = 0;
  bool opened_ = false;     // the last character opened an array or object
  bool in_string_ = false;  // inside a string
  bool escaped_ = false;    // the next character is escaped
};

// Indents a whole text.
Bytes indent_json(BytesView compact);

// Builds a JSON object member by member.
class JsonMembers {
 public:
  void add(std::string_view name, std::string_view text);
  void add_unless_empty(std::string_view name, std::string_view text) {
    if (!text.empty()) add(name, text);
  }
  // `json` is inserted unchanged.
  void add_json(std::string_view name, BytesView json);

  [[nodiscard]] Bytes to_json() const { return "{" + members_ + "}"; }

 private:
  Bytes members_;
};

}  // namespace rqlite
