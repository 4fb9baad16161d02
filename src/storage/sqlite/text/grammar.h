#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rqlite::sqlite {

// Follows an SQL text that comes line by line with SQLite's own tokenizer and grammar. It needs no
// database, and keeps none of the text. All answers are about the statement after the last `;`
// that has ended one.
class Grammar {
 public:
  // Adds a line, or several, without the last line feed.
  void add(std::string_view lines);

  // Whether all the text has any token, even a `;`.
  [[nodiscard]] bool has_tokens() const { return has_tokens_; }
  // Whether no statement has begun, and no comment is open.
  [[nodiscard]] bool is_empty() const { return statement_.tokens == 0 && opening_.empty(); }
  // Whether a `;` would end the statement without a syntax error.
  [[nodiscard]] bool is_complete() const;
  // Whether no statement, right or wrong, would be open after a `;` on the next line.
  [[nodiscard]] bool would_end_at_semicolon() const;
  // Whether it has a syntax error, whatever follows.
  [[nodiscard]] bool is_broken() const { return statement_.readings.empty(); }
  // Whether a quoted text, a comment, a parenthesis or the body of a trigger is open.
  [[nodiscard]] bool is_inside() const;
  // Whether it is an UPDATE or a DELETE, and whether that has no WHERE so far.
  [[nodiscard]] bool changes_rows() const { return statement_.changes_rows; }
  [[nodiscard]] bool changes_all_rows() const { return changes_rows() && !statement_.has_where; }
  // Whether a WHERE can limit what it stores: an upsert, or the rows of a SELECT.
  [[nodiscard]] bool inserts_selectively() const { return statement_.inserts_selectively; }

  // How much of `lines`, up to a `;` that ends the statement, can follow without a syntax error.
  enum class Fit : std::uint8_t { kNothing, kPart, kAll };
  [[nodiscard]] Fit fit_of(std::string_view lines) const;

 private:
  using States = std::vector<std::uint16_t>;  // the parser's stack; empty after a syntax error

  struct Token {
    std::string_view text;
    int kind = 0;  // 0: a blank or a comment
    int other_kind = 0;
  };
  struct Statement {
    // Those without a syntax error. There are several while OVER, FILTER or WINDOW may be a name.
    std::vector<States> readings = {States{0}};
    std::size_t tokens = 0;
    int parentheses = 0;      // that are open
    bool is_in_head = true;   // only words that may come before TRIGGER so far
    bool is_trigger = false;  // it ends with "; END;", as in sql::StatementReader
    bool begins_with_with = false;
    bool begins_with_explain = false;
    bool changes_rows = false;
    bool may_insert = false;
    bool inserts_selectively = false;
    bool has_where = false;
    bool is_after_semicolon = false;
    bool is_after_end = false;
    bool is_after_body = false;
  };

  // Calls `use` with each token, until it returns false.
  template <typename Use>
  void read(std::string_view lines, const Use& use);
  // Returns whether the token has ended the statement.
  bool add_token(const Token& token);
  void note_word(std::string_view word);
  void parse(const Token& token);

  Statement statement_;
  std::string opening_;  // of the quoted text or the comment that is open
  bool has_tokens_ = false;
};

}  // namespace rqlite::sqlite
