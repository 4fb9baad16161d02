#include "tools/shell/statement_input.h"

#include "common/base/text.h"
#include "storage/sqlite/text/terminator_line.h"
#include "tools/shell/commands.h"

namespace rqlite::shell {

using sqlite::Grammar;
using sqlite::is_terminator_line;

ScriptReader ScriptReader::of_text(std::string_view text) {
  return ScriptReader([text](char* to, std::size_t size) mutable -> Result<std::size_t> {
    const std::size_t got = text.copy(to, size);
    text.remove_prefix(got);
    return got;
  });
}

Result<std::optional<ScriptReader::Piece>> ScriptReader::next() {
  if (ready_.empty() && failure_.ok()) failure_ = read_pieces();
  if (ready_.empty() && !failure_.ok()) return failure_;
  if (ready_.empty()) return std::optional<Piece>();
  Piece piece = std::move(ready_.front());
  ready_.pop_front();
  return std::optional(std::move(piece));
}

std::string ScriptReader::peek(std::size_t bytes) {
  using namespace std::chrono_literals;
  std::string text;
  const auto add_line = [&](std::string_view line) {
    if (text.size() < bytes) text.append(line.substr(0, bytes - text.size() - 1)).append("\n");
  };
  for (std::size_t i = 0; i < ready_.size() && text.size() < bytes; i++) add_line(ready_[i].text);
  for (std::size_t i = 0; i < ahead_.size() && text.size() < bytes; i++) add_line(ahead_[i]);
  int waits_left = 50;
  return text.append(lines_.peek(bytes - text.size(), [&] {
    if (waiter_(0ms)) return true;
    while (waits_left-- > 0) {
      if (waiter_(5ms)) return true;
    }
    return false;
  }));
}

Status ScriptReader::read_pieces() {
  bool is_in_doubt = false;
  do {
    const Result<End> end = read_piece();
    if (!end.ok()) {
      ready_.clear();
      return end.error();
    }
    if (is_in_doubt && *end == End::kSemicolon) {
      // Everything up to that `;` is one wrong statement, of which no part must run.
      for (std::size_t i = 1; i < ready_.size(); i++) {
        ready_.front().text.append("\n").append(ready_[i].text);
      }
      ready_.resize(1);
    }
    is_in_doubt = *end == End::kDoubtful || (is_in_doubt && *end == End::kNoStatement);
  } while (is_in_doubt);
  return {};
}

Result<ScriptReader::End> ScriptReader::read_piece() {
  const Result<bool> has_line = read_ahead(0);
  if (!has_line.ok()) return has_line.error();
  if (!*has_line) return End::kLine;
  Piece& piece = ready_.emplace_back(Piece{take_line(), lines_taken_});
  if (is_terminator_line(piece.text)) piece.text.clear();
  if (is_hash_comment(piece.text)) return End::kNoStatement;
  if (is_command(trimmed(piece.text))) return End::kLine;
  Grammar statement;
  statement.add(piece.text);
  while (!statement.is_empty()) {
    const Result<std::size_t> count = lines_that_continue(statement, piece.is_ambiguous);
    if (!count.ok()) return count.error();
    if (*count == 0) break;
    for (std::size_t i = 0; i < *count; i++) {
      statement.add(ahead_.front());
      piece.text.append("\n").append(take_line());
    }
  }
  if (piece.is_ambiguous) return End::kLine;
  if (!statement.has_tokens()) return End::kNoStatement;
  uses_semicolons_ = statement.is_empty();
  if (uses_semicolons_) return End::kSemicolon;
  return statement.is_complete() || ahead_.empty() ? End::kLine : End::kDoubtful;
}

bool ScriptReader::has_next_now() {
  if (!ready_.empty()) return true;
  if (!has_next_within({})) return false;
  const Result<bool> has_line = read_ahead(0);
  if (!has_line.ok()) failure_ = has_line.error();
  return has_line.ok() && *has_line;
}

bool ScriptReader::has_next_within(std::chrono::milliseconds time) const {
  return !ready_.empty() || !ahead_.empty() || lines_.has_text() || waiter_(time);
}

Result<bool> ScriptReader::read_ahead(std::size_t index) {
  if (index < ahead_.size()) return true;
  Result<std::optional<std::string>> line = lines_.next();
  if (!line.ok()) return line.error();
  if (*line) ahead_.push_back(**std::move(line));
  return index < ahead_.size();
}

std::string ScriptReader::take_line() {
  std::string line = std::move(ahead_.front());
  ahead_.pop_front();
  lines_taken_++;
  return line;
}

Result<std::size_t> ScriptReader::lines_that_continue(const Grammar& statement,
                                                      bool& is_ambiguous) {
  const bool is_inside = statement.is_inside();
  // A slow writer's WHERE may still come.
  const bool is_piped_write =
      !is_typed_ && (statement.changes_rows() || statement.inserts_selectively());
  const bool may_end =
      !is_inside && !is_piped_write && (statement.is_broken() || statement.is_complete());
  const bool needs_person = is_typed_ && statement.changes_rows();
  Grammar alone;
  std::string lines;
  for (std::size_t index = 0;; index++) {
    if (may_end && (index > 0 || !needs_person) && index == ahead_.size() && !lines_.has_text() &&
        !waiter_(patience_after(statement))) {
      has_paused_ = true;
      return std::size_t{0};
    }
    const Result<bool> has_line = read_ahead(index);
    if (!has_line.ok()) return has_line.error();
    if (!*has_line) return std::size_t{0};
    if (is_terminator_line(ahead_[index])) {
      Grammar before = statement;
      if (index > 0) before.add(lines);
      const Result<Meaning> meaning = meaning_of_terminator(before, index);
      if (!meaning.ok()) return meaning.error();
      if (*meaning != Meaning::kSql) {
        is_ambiguous = *meaning == Meaning::kAmbiguous;
        ahead_[index] = ";";
        return index + 1;
      }
    }
    if (is_inside) return std::size_t{1};
    const std::string_view line =
        is_hash_comment(ahead_[index]) && !alone.is_inside() ? std::string_view() : ahead_[index];
    alone.add(line);
    lines.append(index == 0 ? "" : "\n").append(line);
    if (alone.has_tokens()) return continues(statement, lines, alone) ? index + 1 : 0;
  }
}

Result<ScriptReader::Meaning> ScriptReader::meaning_of_terminator(const Grammar& before,
                                                                  std::size_t index) {
  using enum Grammar::Fit;
  if (!before.would_end_at_semicolon()) return Meaning::kSql;
  Grammar joined = before;  // as SQLite reads the text
  joined.add(ahead_[index]);
  if (joined.is_broken()) return Meaning::kSemicolon;
  Grammar split;  // as sqlite3 reads it
  Grammar gap;    // the lines since the last token
  // BEGIN or END may be a name, or the next statement. So read on until one reading fails.
  while (++index < ahead_.size() || lines_.has_text() || waiter_(patience_after(before))) {
    const Result<bool> has_line = read_ahead(index);
    if (!has_line.ok()) return has_line.error();
    if (!*has_line) break;
    const std::string& line = ahead_[index];
    if (!gap.is_inside() && is_hash_comment(line)) continue;
    if (!gap.is_inside() && find_command(trimmed(line)) != nullptr) break;
    const bool ends = !gap.is_inside() && is_terminator_line(line);
    const bool is_first = !split.has_tokens();
    const Grammar::Fit as_rest = joined.fit_of(line);
    const Grammar::Fit as_start = ends ? kAll : split.fit_of(line);
    joined.add(line);
    split.add(ends ? ";" : line);
    gap.add(line);
    if (!gap.has_tokens()) continue;
    gap = {};
    if (is_first && as_rest == kNothing) return Meaning::kSemicolon;
    if (as_rest != kAll && as_start == kAll) return Meaning::kSemicolon;
    // sqlite3 would run neither part.
    if (is_first && as_start == kNothing && !before.is_complete()) return Meaning::kSql;
    if (as_start != kAll || split.is_inside() || line.find(';') != std::string::npos) {
      return Meaning::kAmbiguous;
    }
  }
  // A person may be about to type a divisor, and then a condition.
  const bool may_go_on = split.has_tokens() ? !split.is_empty() && joined.is_complete()
                                            : is_typed_ && before.changes_rows();
  return may_go_on ? Meaning::kAmbiguous : Meaning::kSemicolon;
}

bool ScriptReader::continues(const Grammar& statement, std::string_view lines,
                             const Grammar& alone) {
  using enum Grammar::Fit;
  const Grammar::Fit as_rest = statement.fit_of(lines);
  const bool is_complete = statement.is_complete();
  if (!is_complete && as_rest != kNothing) return true;
  const std::string_view last_line = trimmed(lines.substr(lines.rfind('\n') + 1));
  if (as_rest == kNothing ? is_command(last_line) : find_command(last_line) != nullptr)
    return false;
  const Grammar::Fit as_start = Grammar().fit_of(lines);
  if (!is_complete) return as_start == kNothing;
  // A word such as BEGIN or VACUUM could also be a name.
  if (as_start != kNothing) return as_start == kPart && as_rest == kAll;
  const bool ends_with_semicolon = alone.is_empty();
  // What fits nowhere may be a misspelt condition.
  return as_rest != kNothing || statement.changes_rows() || ends_with_semicolon;
}

std::chrono::milliseconds ScriptReader::patience_after(const Grammar& statement) const {
  using namespace std::chrono_literals;
  if (is_typed_) return 0s;
  if (uses_semicolons_ && statement.changes_rows()) return 10s;
  return has_paused_ && !statement.changes_all_rows() ? 0s : 1s;
}

bool TypedStatement::add(std::string_view line, bool is_followed) {
  const std::string_view words = trimmed(line);
  const bool is_first = text_.empty();
  const bool is_pasted = std::exchange(is_followed_, is_followed);
  if (is_first) {
    text_ = words;
    if (words.empty()) return false;
  } else {
    text_.append("\n").append(line);
  }
  const bool is_between = grammar_.is_empty() && !grammar_.is_inside();
  if (is_hash_comment(line) && !grammar_.is_inside()) return is_between && !is_followed;
  const bool is_after_statement =
      !grammar_.is_inside() && (grammar_.is_complete() || grammar_.is_broken());
  const bool is_one = is_between || !is_pasted ? is_command(words) : find_command(words) != nullptr;
  if (is_one && (is_between || is_after_statement)) {
    // A typed command does not confirm the statement that waits, and must not split it.
    has_discarded_ = has_discarded_ || (!is_between && !is_pasted);
    if (!is_between && !is_pasted) text_ = words;
    grammar_ = {};
    return !is_followed;
  }
  // ScriptReader decides what the line means, and whether the statement runs.
  const bool ends = is_terminator_line(line) && grammar_.would_end_at_semicolon();
  grammar_.add(ends ? ";" : line);
  if (is_followed) return false;
  if (grammar_.is_empty() && grammar_.has_tokens()) return true;
  if (is_pasted && grammar_.is_broken() && !grammar_.is_inside()) {
    // The last line of a script without `;`.
    Grammar alone;
    alone.add(line);
    if (alone.has_tokens() && alone.is_complete() && !alone.changes_rows()) return true;
  }
  const bool may_end = grammar_.is_empty() || grammar_.is_broken() || grammar_.is_complete();
  const bool needs_more = !may_end || grammar_.is_inside() || grammar_.changes_rows();
  if (words.empty()) return !grammar_.is_inside();
  return is_between && !needs_more;
}

}  // namespace rqlite::shell
