#include "storage/sqlite/text/grammar.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

constexpr int kEndOfText = 0;

int kind_of_word(const char* word) {
  int kind = 0;
  int other_kind = 0;
  rqlite_next_token(word, &kind, &other_kind);
  return kind;
}

// Gives the parser a token. Returns whether it fits.
bool shift(std::vector<std::uint16_t>& states, int kind) {
  constexpr int kGrowthMax = 16;  // by rules without a token
  if (states.empty()) return false;
  const int size = static_cast<int>(states.size());
  states.resize(states.size() + kGrowthMax);
  const int after = rqlite_parse_token(states.data(), size, size + kGrowthMax, kind);
  states.resize(static_cast<std::size_t>(std::max(after, 0)));
  return after != 0;
}

}  // namespace

template <typename Use>
void Grammar::read(std::string_view lines, const Use& use) {
  // What an open token had so far does not matter.
  std::string text = std::exchange(opening_, "");
  text.append(lines).append("\n");
  std::ranges::replace(text, '\0', '\1');  // no token either, but not the end of the text
  for (std::size_t at = 0; at < text.size();) {
    Token token;
    const auto length =
        static_cast<std::size_t>(rqlite_next_token(&text[at], &token.kind, &token.other_kind));
    token.text = std::string_view(text).substr(at, length);
    at += length;
    if (at == text.size() && token.text.starts_with("/*")) {
      opening_ = "/* ";
    } else if (at == text.size() && token.kind != 0) {
      opening_ = token.text.substr(token.text.find_first_of("'\"`["), 1);
      has_tokens_ = true;
    } else if (token.kind != 0 && !use(token)) {
      return;
    }
  }
}

void Grammar::add(std::string_view lines) {
  read(lines, [this](const Token& token) {
    if (add_token(token)) statement_ = {};
    return true;
  });
}

Grammar::Fit Grammar::fit_of(std::string_view lines) const {
  Grammar trial = *this;
  std::size_t fitting = 0;
  trial.read(lines, [&](const Token& token) {
    if (token.text == ";" && trial.statement_.tokens == 0) return false;
    const bool ends = trial.add_token(token);
    if (!trial.is_broken()) fitting++;
    return !ends && !trial.is_broken();
  });
  // A quoted text that is still open fits where any does.
  if (!trial.opening_.empty() && trial.opening_.front() != '/') {
    const int kind = kind_of_word("\"name\"");
    trial.parse({.text = {}, .kind = kind, .other_kind = kind});
    if (!trial.is_broken()) fitting++;
  }
  return fitting == 0 ? Fit::kNothing : trial.is_broken() ? Fit::kPart : Fit::kAll;
}

bool Grammar::add_token(const Token& token) {
  has_tokens_ = true;
  Statement& it = statement_;
  const bool is_semicolon = token.text == ";";
  const bool ends = is_semicolon && (!it.is_trigger || it.is_after_body);
  if (token.text == "(") it.parentheses++;
  if (token.text == ")") it.parentheses--;
  if (it.parentheses == 0) note_word(token.text);
  it.is_after_end = equal_ignoring_case(token.text, "end");
  it.is_after_body = it.is_after_end && it.is_after_semicolon;
  it.is_after_semicolon = is_semicolon;
  parse(token);
  it.tokens++;
  return ends;
}

void Grammar::note_word(std::string_view word) {
  Statement& it = statement_;
  if (it.is_in_head) {
    it.is_trigger = it.tokens > 0 && equal_ignoring_case(word, "trigger");
    it.is_in_head = is_one_of(word, {"explain", "query", "plan", "create", "temp", "temporary"});
  }
  if (it.tokens == 0) it.begins_with_with = equal_ignoring_case(word, "with");
  if (it.tokens == 0) it.begins_with_explain = equal_ignoring_case(word, "explain");
  if (it.tokens == 0 || it.begins_with_with) {
    it.changes_rows = it.changes_rows || is_one_of(word, {"update", "delete"});
    it.may_insert = it.may_insert || is_one_of(word, {"insert", "replace", "create"});
  }
  it.inserts_selectively =
      it.inserts_selectively || (it.may_insert && is_one_of(word, {"select", "update"}));
  if (!it.changes_rows && !it.begins_with_explain) return;
  it.has_where = it.has_where || equal_ignoring_case(word, "where");
  // The server adds these clauses to SQLite's grammar (limited_change.h), as a SELECT has them.
  if (is_one_of(word, {"order", "limit"}) && is_complete()) {
    States selects{0};
    shift(selects, kind_of_word("SELECT"));
    shift(selects, kind_of_word("1"));
    it.readings.push_back(std::move(selects));
  }
}

void Grammar::parse(const Token& token) {
  std::vector<States>& readings = statement_.readings;
  for (std::size_t i = 0, count = readings.size(); i < count; i++) {
    if (token.other_kind != token.kind) shift(readings.emplace_back(readings[i]), token.other_kind);
    shift(readings[i], token.kind);
  }
  std::erase(readings, States());
  // In the arguments of a virtual table, any token fits, so equal readings would multiply.
  std::ranges::sort(readings);
  readings.erase(std::ranges::unique(readings).begin(), readings.end());
}

bool Grammar::is_complete() const {
  static const int kSemicolon = kind_of_word(";");
  return statement_.tokens > 0 && opening_.empty() &&
         std::ranges::any_of(statement_.readings, [](States states) {
           return shift(states, kSemicolon) && shift(states, kEndOfText);
         });
}

bool Grammar::would_end_at_semicolon() const {
  return opening_.empty() && (!statement_.is_trigger || statement_.is_after_body);
}

bool Grammar::is_inside() const {
  return !opening_.empty() || statement_.parentheses > 0 ||
         (statement_.is_trigger && !statement_.is_after_end);
}

}  // namespace rqlite::sqlite
