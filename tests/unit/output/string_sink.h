#pragma once

#include <string>
#include <utility>

#include "tools/output/text_sink.h"

namespace rqlite::output {

// Keeps what is written.
class StringSink final : public TextSink {
 public:
  void write(std::string_view text) override { text_ += text; }
  // What was written since the last call.
  std::string take() { return std::exchange(text_, {}); }

 private:
  std::string text_;
};

}  // namespace rqlite::output
