#pragma once

#include <string_view>

namespace rqlite::output {

// Where text goes: a terminal, a file, a string of a test.
class TextSink {
 public:
  virtual ~TextSink() = default;
  virtual void write(std::string_view text) = 0;
  // Passes buffered text on to its reader.
  virtual void flush() {}
  // False once more text would not be read.
  [[nodiscard]] virtual bool wants_more() const { return true; }
};

}  // namespace rqlite::output
