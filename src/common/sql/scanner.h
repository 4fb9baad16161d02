#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace rqlite::sql {

// Splits an SQL text into tokens, by SQLite's lexical rules.
class Scanner {
 public:
  explicit Scanner(std::string_view sql) : sql_(sql) {}

  // Skips blanks and comments. Returns false at the end of the text, which is at the first NUL.
  bool skip_blanks();

  [[nodiscard]] bool only_white_space_left() const;

  // Returns the next token after blanks and comments; empty at the end. A word, quoted name or
  // variable is one token; so is any other single character. The result is a view into the text.
  std::string_view next();

  // The current offset.
  [[nodiscard]] std::size_t place() const { return at_; }

  // Moves past the next `;`. Returns false if there is none.
  bool skip_statement();

 private:
  void skip_variable();
  void skip_quoted(char quote);
  void skip_to(std::string_view end, std::size_t from);

  std::string_view sql_;
  std::size_t at_ = 0;
};

// Whether `c` can be part of a keyword or of a name without quotes.
bool is_word_character(char c);

// A name without its quotes.
std::string unquoted(std::string_view token);
// `name` in double quotes.
std::string quoted_name(std::string_view name);

}  // namespace rqlite::sql
