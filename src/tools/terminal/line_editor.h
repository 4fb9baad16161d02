#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tools/terminal/history.h"

namespace rqlite::terminal {

// How the word at the cursor may go on.
struct Completions {
  std::size_t begin = 0;           // of the word in the line
  std::vector<std::string> words;  // that can replace it, sorted, each once
  // What all `words` begin with.
  [[nodiscard]] std::string common_start() const;
};

// Returns the completions for a line that ends at the cursor.
using Completer = std::function<Completions(std::string_view line)>;

// Lets a person edit a line on the terminal: a wrapper of libedit. While no line is read, the
// terminal shows nothing that is typed, and keeps it for the next line.
class LineEditor {
 public:
  // `history` must outlive *this.
  LineEditor(Completer completer, const History& history);
  ~LineEditor();
  LineEditor(const LineEditor&) = delete;

  struct Line {
    enum class End {
      kEntered,
      kDropped,  // Ctrl-C
      kClosed,   // Ctrl-D on an empty line, or the terminal is gone
    };
    End end = End::kEntered;
    std::string text;
    bool is_followed = false;  // by more lines that were pasted
  };
  Line read(const std::string& prompt);

 private:
  class Implementation;
  std::unique_ptr<Implementation> implementation_;
};

}  // namespace rqlite::terminal
