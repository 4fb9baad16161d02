#include "history_tool/screen.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <utility>

#include "common/base/date_time.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite::history_tool {
namespace {

constexpr Nanos kProgressAfter = std::chrono::seconds(1);
constexpr Nanos kProgressLineEvery = std::chrono::seconds(5);

// Of the first character; 0 if it is a control character, or not UTF-8.
std::size_t printable_length(std::string_view text) {
  if (static_cast<unsigned char>(text[0]) < 0x80) return is_ascii_control(text[0]) ? 0 : 1;
  const std::size_t length = utf8_sequence_length(text);
  const bool is_control =
      length == 2 && text[0] == '\xc2' && static_cast<unsigned char>(text[1]) < 0xa0;
  return is_control ? 0 : length;
}

}  // namespace

std::string printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::size_t length = printable_length(text);
    if (length > 0) {
      shown += text.substr(0, length);
    } else {
      shown +=
          text[0] == '\n' ? "\\n" : fmt::format("\\x{:02x}", static_cast<unsigned char>(text[0]));
    }
    text.remove_prefix(length > 0 ? length : 1);
  }
  return shown;
}

std::string line_of(const history::Write& write) {
  std::string text = write.is_load ? "(a load replaced the database)" : "";
  for (const history::Write::Statement& each : write.statements) {
    text += (text.empty() ? "" : "; ") + each.sql;
    if (!each.parameters.empty()) text += fmt::format(" [{}]", fmt::join(each.parameters, ", "));
  }
  if (write.is_truncated) text += " ...";
  if (write.error != 0) text.insert(0, "(failed) ");
  if (!write.message.empty()) text += " -- " + write.message;
  return fmt::format("{}\t{}\t{}\t{}\t{}\t{}", write.id.to_string(),
                     format_unix_milliseconds(write.unix_milliseconds), printable(write.user),
                     write.rows, printable(fmt::format("{}", fmt::join(write.tables, ","))),
                     printable(text));
}

Screen::Screen(const Clock& clock)
    : clock_(clock),
      is_terminal_(isatty(STDERR_FILENO) == 1),
      next_progress_(clock.now() + kProgressAfter) {}

void Screen::print(std::string_view line) {
  MutexLock lock(mutex_);
  clear();
  std::fputs((std::string(line) + "\n").c_str(), stdout);
  std::fflush(stdout);
}

void Screen::print(const history::Page& page) {
  print(kWriteColumns);
  for (const history::Write& each : page.writes) print(line_of(each));
  if (page.next) say("for older writes, add -from " + page.next->to_string());
}

void Screen::say(std::string_view message) {
  MutexLock lock(mutex_);
  clear();
  std::fputs(("rqlite-history: " + printable(message) + "\n").c_str(), stderr);
}

void Screen::show(const history::Progress::Report& report) {
  MutexLock lock(mutex_);
  if (report.phase.empty() || clock_.now() < next_progress_) return;
  clear();
  std::string line = report.text();
  if (!is_terminal_) {
    line += '\n';
    next_progress_ = clock_.now() + kProgressLineEvery;
  }
  shows_progress_ = is_terminal_;
  std::fputs(line.c_str(), stderr);
}

bool Screen::finish() {
  MutexLock lock(mutex_);
  clear();
  return std::ferror(stdout) == 0;
}

void Screen::clear() {
  if (std::exchange(shows_progress_, false)) std::fputs("\r\x1b[K", stderr);
}

}  // namespace rqlite::history_tool
