#include "tools/shell/console.h"

#include <cerrno>

#include "common/base/text.h"
#include "tools/output/paged_sink.h"
#include "tools/terminal/printable.h"

namespace rqlite::shell {

void StreamSink::write(std::string_view text) {
  if (error_ != 0) return;
  if (std::fwrite(text.data(), 1, text.size(), stream_) != text.size()) error_ = errno;
}

void StreamSink::flush() {
  if (error_ == 0 && std::fflush(stream_) != 0) error_ = errno;
}

void Console::Escaping::write(std::string_view text) {
  out_.write(is_terminal_ && !terminal::is_printable(text) ? terminal::printable(text) : text);
}

Console::Console(output::TextSink& out, output::TextSink& errors, bool is_terminal)
    : out_(out), errors_(errors), is_terminal_(is_terminal), terminal_or_pipe_(out, is_terminal) {}

void Console::write_error(std::string_view text) {
  out_.write(is_terminal_ ? "\033[31mERR!\033[0m " : "ERR! ");
  write_line(text);
}

void Console::write_error_aside(std::string_view text) {
  errors_.write(terminal::printable("ERR! " + std::string(trimmed(text)) + "\n"));
}

void Console::explain(std::string_view why) {
  if (is_terminal_ && !why.empty()) write_line(why);
}

void Console::give_reason(std::string_view why) {
  if (is_terminal_ || trimmed(why).empty()) return explain(why);
  advise(trimmed(why));
}

void Console::advise(std::string_view text) {
  const std::string line = "note: " + std::string(text) + "\n";
  (is_terminal_ ? out_ : errors_).write(terminal::printable(line));
}

void Console::locate(std::string_view file, std::uint64_t line, std::string_view error) {
  const std::string place = std::string(file) + ", line " + std::to_string(line);
  if (results_are_for_terminal()) return write_line("  in " + place);
  errors_.write(terminal::printable(place + ": " + std::string(trimmed(error)) + "\n"));
}

output::TextSink& Console::results() {
  if (file_) return file_->sink;
  return terminal_or_pipe_;
}

void Console::write_rows(const std::function<void(output::TextSink&)>& write, bool may_wrap) {
  terminal::ScreenSize screen = terminal::screen_size();
  if (!results_are_for_terminal() || pager_.empty() || screen.lines == 0 || screen.columns == 0) {
    return write(results());
  }
  if (may_wrap) screen.columns = SIZE_MAX;
  output::PagedSink pages(out_, screen, [this] { return terminal::Pager::start(pager_); });
  Escaping printable(pages, true);
  write(printable);
}

Status Console::turn_results_to(const std::string& path) {
  std::FILE* const opened = std::fopen(path.c_str(), "we");
  if (opened == nullptr) return status_from_errno("open " + path, errno);
  file_.emplace(OpenFile{{opened, &std::fclose}, StreamSink(opened)});
  return {};
}

Status Console::flush_file() {
  if (!file_) return {};
  file_->sink.flush();
  const int error = file_->sink.error();
  if (error == 0) return {};
  turn_results_back();
  return status_from_errno("the results are incomplete", error);
}

}  // namespace rqlite::shell
