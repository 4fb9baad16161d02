#include "common/base/log.h"

#include <spdlog/pattern_formatter.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <string>

#include "common/base/log_queue.h"
#include "common/base/secrets.h"

namespace rqlite {
namespace {

// Never destroyed, because its thread may be blocked when the process exits.
std::atomic<LogQueue*> log_queue{nullptr};

std::string line_of(Severity severity, std::string_view component, std::string_view text) {
  // Here, so that no caller has to: errors name the URLs that failed, for example.
  std::string shown = without_secrets(text);
  if (severity == Severity::kWarning) shown.insert(0, "WARNING: ");
  spdlog::memory_buf_t line;
  spdlog::pattern_formatter("[%n] %Y/%m/%d %H:%M:%S %v")
      .format({spdlog::string_view_t(component.data(), component.size()), spdlog::level::info,
               spdlog::string_view_t(shown.data(), shown.size())},
              line);
  return {line.data(), line.size()};
}

// Not with stdio, whose lock would hold up an exit while the reader stalls.
void write_lines(std::string_view lines) {
  while (!lines.empty()) {
    const ssize_t written = ::write(STDERR_FILENO, lines.data(), lines.size());
    if (written < 0 && errno != EINTR) return;  // the log cannot report its own error
    if (written > 0) lines.remove_prefix(static_cast<std::size_t>(written));
  }
}

std::string note_of_dropped_lines(std::uint64_t count) {
  return line_of(
      Severity::kWarning, "rqlited",
      fmt::format("{} lines of this log are missing, because its reader stalled", count));
}

}  // namespace

void log_line(Severity severity, std::string_view component, std::string_view text) {
  const std::string line = line_of(severity, component, text);
  if (LogQueue* const queue = log_queue) return queue->add(line);
  (void)std::fwrite(line.data(), 1, line.size(), stderr);
  (void)std::fflush(stderr);
}

void log_through_queue() {
  log_queue = new LogQueue({.write = write_lines, .note_of_dropped = note_of_dropped_lines});
}

std::uint64_t dropped_log_lines() {
  LogQueue* const queue = log_queue;
  return queue == nullptr ? 0 : queue->dropped_lines();
}

}  // namespace rqlite
