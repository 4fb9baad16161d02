#include "common/sql/scanner.h"

#include <algorithm>

namespace rqlite::sql {
namespace {

// A vertical tab counts as a blank only after another blank.
bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r' && c != '\v'); }

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

}  // namespace

bool is_word_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '$' || (static_cast<unsigned char>(c) & 0x80) != 0;
}

bool Scanner::skip_blanks() {
  while (at_ < sql_.size()) {
    if (sql_[at_] == '\0') {
      at_ = sql_.size();
    } else if (is_blank(sql_[at_])) {
      while (at_ < sql_.size() && (is_blank(sql_[at_]) || sql_[at_] == '\v')) at_++;
    } else if (sql_.substr(at_).starts_with(kByteOrderMark)) {
      at_ += kByteOrderMark.size();
    } else if (sql_.substr(at_, 2) == "--") {
      const std::size_t end = sql_.find('\n', at_);
      at_ =
          std::min(end, sql_.size());  // the line feed is a blank, which a vertical tab may follow
    } else if (sql_.substr(at_, 2) == "/*") {
      skip_to("*/", at_ + 2);
    } else {
      return true;
    }
  }
  return false;
}

bool Scanner::only_white_space_left() const {
  return std::ranges::all_of(sql_.substr(at_), is_blank);
}

std::string_view Scanner::next() {
  if (!skip_blanks()) return {};
  const std::size_t start = at_;
  const char c = sql_[at_];
  if (c == '$' || c == '@' || c == '#' || c == ':') {
    skip_variable();
  } else if (is_word_character(c)) {
    while (at_ < sql_.size() && is_word_character(sql_[at_])) at_++;
  } else if (c == '\'' || c == '"' || c == '`') {
    skip_quoted(c);
  } else if (c == '[') {
    skip_to("]", at_);
  } else {
    at_++;
  }
  return sql_.substr(start, at_ - start);
}

bool Scanner::skip_statement() {
  for (std::string_view token = next(); !token.empty(); token = next()) {
    if (token == ";") return true;
  }
  return false;
}

// A Tcl variable: "$a::b(c)", with anything but blanks between the parentheses.
void Scanner::skip_variable() {
  bool named = false;
  for (at_++; at_ < sql_.size(); at_++) {
    if (is_word_character(sql_[at_])) {
      named = true;
    } else if (sql_[at_] == '(' && named) {
      while (at_ < sql_.size() && sql_[at_] != ')' && !is_blank(sql_[at_]) && sql_[at_] != '\v') {
        at_++;
      }
      if (at_ < sql_.size() && sql_[at_] == ')') at_++;
      return;
    } else if (sql_.substr(at_, 2) == "::") {
      at_++;
    } else {
      return;
    }
  }
}

void Scanner::skip_to(std::string_view end, std::size_t from) {
  const std::size_t found = sql_.find(end, from);
  at_ = found == std::string_view::npos ? sql_.size() : found + end.size();
}

void Scanner::skip_quoted(char quote) {
  at_++;
  while (at_ < sql_.size()) {
    if (sql_[at_++] != quote) continue;
    if (at_ == sql_.size() || sql_[at_] != quote) return;
    at_++;  // doubled: part of the name or string
  }
}

std::string unquoted(std::string_view token) {
  if (token.size() < 2) return std::string(token);
  const char open = token.front();
  const char close = open == '[' ? ']' : open;
  if ((open != '"' && open != '\'' && open != '`' && open != '[') || token.back() != close) {
    return std::string(token);
  }
  std::string name;
  for (std::size_t i = 1; i + 1 < token.size(); i++) {
    name += token[i];
    if (open != '[' && token[i] == open) i++;
  }
  return name;
}

std::string quoted_name(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + "\"";
}

}  // namespace rqlite::sql
