#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/result.h"
#include "storage/sqlite/text/grammar.h"
#include "tools/shell/line_reader.h"

namespace rqlite::shell {

// Reads a script, and finds the line ends at which a statement ends.
//
// A statement ends at its `;`. As in scripts for rqlite, it also ends with a line if SQLite's
// grammar says that it is complete, and that the next token cannot continue it. A pause ends it
// too, unless it writes rows that a condition could select. As in sqlite3, a line with only `GO` or
// `/` stands for a `;`. If it may also be a name or a division, the piece is ambiguous: the reader
// never makes a complete statement go on past such a line.
class ScriptReader {
 public:
  // Whether there is more to read, or the end, within this time.
  using Waiter = std::function<bool(std::chrono::milliseconds)>;

  explicit ScriptReader(
      LineReader::Source source, Waiter waiter = [](std::chrono::milliseconds) { return true; })
      : lines_(std::move(source)), waiter_(std::move(waiter)) {}
  // `text` must outlive the result.
  static ScriptReader of_text(std::string_view text);

  // A command, or lines with any number of whole statements.
  struct Piece {
    std::string text;
    std::uint64_t line = 0;     // of its beginning, from 1
    bool is_ambiguous = false;  // it must not run, and neither may the rest of the script
  };
  // Returns nullopt at the end.
  Result<std::optional<Piece>> next();

  // Up to `bytes` of the text after the last piece. Waits for it at most 250 ms in all.
  std::string peek(std::size_t bytes);

  // The lines come from a person, so an empty line ends an UPDATE or a DELETE.
  void set_typed() { is_typed_ = true; }

  // Whether another piece has begun to arrive.
  bool has_next_now();
  // Whether next() has something to begin with within this time.
  [[nodiscard]] bool has_next_within(std::chrono::milliseconds time) const;

 private:
  enum class End : std::uint8_t {
    kNoStatement,  // only blanks and comments
    kSemicolon,
    kLine,
    kDoubtful,  // after a syntax error, before a line that can begin a statement
  };
  // Adds at least one piece to `ready_`, which must be empty, unless the script has ended.
  Status read_pieces();
  // Adds a piece to `ready_`, unless the script has ended; then the result is kLine.
  Result<End> read_piece();
  // Whether there is such a line in `ahead_`, after reading one if necessary.
  Result<bool> read_ahead(std::size_t index);
  std::string take_line();
  // How many lines of `ahead_` certainly belong to the statement; 0: it ends before them.
  // Sets `is_ambiguous` if they end with a `GO` or `/` that is.
  Result<std::size_t> lines_that_continue(const sqlite::Grammar& statement, bool& is_ambiguous);
  // What the line with `GO` or `/` at this index of `ahead_` is to the statement `before`.
  enum class Meaning : std::uint8_t { kSemicolon, kSql, kAmbiguous };
  Result<Meaning> meaning_of_terminator(const sqlite::Grammar& before, std::size_t index);
  // `lines` are blanks and comments, and then the first line with a token. `alone` has only them.
  static bool continues(const sqlite::Grammar& statement, std::string_view lines,
                        const sqlite::Grammar& alone);
  // Another program may wait for the result before it sends more.
  [[nodiscard]] std::chrono::milliseconds patience_after(const sqlite::Grammar& statement) const;

  LineReader lines_;
  const Waiter waiter_;
  std::deque<std::string> ahead_;  // lines that are read, but in no piece
  std::deque<Piece> ready_;
  std::uint64_t lines_taken_ = 0;
  Status failure_;  // of reading, after the pieces in `ready_`
  bool is_typed_ = false;
  bool uses_semicolons_ = false;  // the last statement had one
  bool has_paused_ = false;       // after a statement without one
};

// Collects the lines that a person types or pastes until they are to be sent.
//
// A first line is sent at once, as rqlite's users expect, unless it is incomplete, or an UPDATE
// or DELETE without `;`, whose condition may go on. The lines after it are sent when a `;` finishes
// the statement, or by an empty line outside of quotes, comments and triggers. Pasted lines are
// sent together.
class TypedStatement {
 public:
  // Takes the next line. `is_followed`: more lines were pasted with it. Returns whether text() is
  // to be sent now.
  bool add(std::string_view line, bool is_followed);

  [[nodiscard]] const std::string& text() const { return text_; }
  // Whether a command has taken the place of the lines before it.
  [[nodiscard]] bool has_discarded() const { return has_discarded_; }
  void clear() {
    text_.clear();
    grammar_ = {};
    is_followed_ = has_discarded_ = false;
  }

 private:
  std::string text_;
  sqlite::Grammar grammar_;   // of text_
  bool is_followed_ = false;  // the last line
  bool has_discarded_ = false;
};

}  // namespace rqlite::shell
