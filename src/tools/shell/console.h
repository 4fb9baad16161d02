#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/status.h"
#include "tools/output/text_sink.h"
#include "tools/terminal/pager.h"

namespace rqlite::shell {

// Writes to an open stream. After the first failure it writes nothing more: then nobody reads a
// pipe any longer, as in `rqlite | head`, or a disk is full.
class StreamSink final : public output::TextSink {
 public:
  explicit StreamSink(std::FILE* stream) : stream_(stream) {}

  void write(std::string_view text) override;
  [[nodiscard]] bool wants_more() const override { return error_ == 0; }
  void flush() override;

  // The first failure, as an errno value; 0: none.
  [[nodiscard]] int error() const { return error_; }

 private:
  std::FILE* const stream_;
  int error_ = 0;
};

// What the shell says. Results of statements go to results(), which `.output` may turn to a file;
// everything else goes to standard output. On a terminal, control characters are escaped, so that
// data cannot control it.
class Console {
 public:
  // Both sinks must outlive *this.
  Console(output::TextSink& out, output::TextSink& errors, bool is_terminal);

  void write(std::string_view text) { terminal_or_pipe_.write(text); }
  void write_line(std::string_view text) { write(std::string(text) + "\n"); }
  // Writes "ERR! " and `text` as a line.
  void write_error(std::string_view text);
  // The same to standard error.
  void write_error_aside(std::string_view text);
  // Explains an error whose text scripts know: writes a line, but only on a terminal.
  void explain(std::string_view why);
  // The same for the server's reason, which a script's author must see too. It may be empty.
  void give_reason(std::string_view why);
  // Writes a line that the author of a script must see too: without a terminal, to standard error.
  void advise(std::string_view text);
  // Says where the last error is: below it on a terminal, otherwise with it on standard error.
  void locate(std::string_view file, std::uint64_t line, std::string_view error);

  [[nodiscard]] output::TextSink& results();
  // Calls `write` with a sink for the rows of a result. Rows that do not fit the screen go through
  // the pager; if lines `may_wrap`, only their number counts.
  void write_rows(const std::function<void(output::TextSink&)>& write, bool may_wrap = false);
  // The command of the pager; empty: none.
  void set_pager(std::string command) { pager_ = std::move(command); }
  [[nodiscard]] const std::string& pager() const { return pager_; }
  [[nodiscard]] bool is_terminal() const { return is_terminal_; }
  [[nodiscard]] bool results_are_for_terminal() const { return is_terminal_ && !file_; }
  [[nodiscard]] bool results_are_for_file() const { return file_.has_value(); }
  // Turns the results to the file, which is created or emptied.
  Status turn_results_to(const std::string& path);
  void turn_results_back() { file_.reset(); }
  // Writes everything that is buffered for the file.
  Status flush_file();
  // The same for standard output.
  void flush() { out_.flush(); }

 private:
  class Escaping final : public output::TextSink {
   public:
    Escaping(output::TextSink& out, bool is_terminal) : out_(out), is_terminal_(is_terminal) {}
    void write(std::string_view text) override;
    [[nodiscard]] bool wants_more() const override { return out_.wants_more(); }

   private:
    output::TextSink& out_;
    const bool is_terminal_;
  };
  struct OpenFile {
    std::unique_ptr<std::FILE, int (*)(std::FILE*)> stream;
    StreamSink sink;
  };

  output::TextSink& out_;
  output::TextSink& errors_;
  const bool is_terminal_;
  Escaping terminal_or_pipe_;
  std::optional<OpenFile> file_;  // nullopt: results go to standard output
  std::string pager_;
};

}  // namespace rqlite::shell
