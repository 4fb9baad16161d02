#include "tools/terminal/progress_bar.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/base/file_system.h"

namespace rqlite::terminal {
namespace {

constexpr std::chrono::milliseconds kFirst{500};
constexpr std::chrono::milliseconds kBetween{100};
constexpr std::uint64_t kWidth = 20;

std::string labelled_bar(std::string_view what, std::uint64_t done, std::uint64_t total) {
  if (total == 0) return std::string(what);
  const double part = static_cast<double>(std::min(done, total)) / static_cast<double>(total);
  const auto full = static_cast<std::uint64_t>(part * kWidth);
  return fmt::format("{} [{}{}] {:3.0f} %", what, std::string(full, '#'),
                     std::string(kWidth - full, ' '), part * 100);
}

}  // namespace

std::string progress_text(std::string_view what, std::uint64_t done, std::uint64_t total) {
  return fmt::format("{}  {}", labelled_bar(what, done, total), format_bytes(done));
}

ProgressBar::ProgressBar(std::string what)
    : what_(std::move(what)), is_terminal_(isatty(STDERR_FILENO) == 1), next_(began_ + kFirst) {}

void ProgressBar::show(std::uint64_t done, std::uint64_t total) {
  if (is_due()) draw(progress_text(what_, done, total));
}

void ProgressBar::show_phase(std::string_view phase, std::uint64_t done, std::uint64_t total) {
  if (!is_due()) return;
  const auto time =
      std::chrono::round<std::chrono::seconds>(std::chrono::steady_clock::now() - began_);
  // Without line wrapping, because clear() removes only one line.
  draw(fmt::format("\033[?7l{}  {} s\033[?7h", labelled_bar(phase, done, total), time.count()));
}

bool ProgressBar::is_due() const {
  return is_terminal_ && std::chrono::steady_clock::now() >= next_;
}

void ProgressBar::draw(std::string_view text) {
  next_ = std::chrono::steady_clock::now() + kBetween;
  is_shown_ = true;
  fmt::print(stderr, "\r{}\033[K", text);
}

void ProgressBar::clear() {
  if (!std::exchange(is_shown_, false)) return;
  fmt::print(stderr, "\r\033[K");
}

}  // namespace rqlite::terminal
