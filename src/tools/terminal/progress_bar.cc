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

}  // namespace

std::string progress_text(std::string_view what, std::uint64_t done, std::uint64_t total) {
  if (total == 0) return fmt::format("{}  {}", what, format_bytes(done));
  const double part = static_cast<double>(std::min(done, total)) / static_cast<double>(total);
  const auto full = static_cast<std::uint64_t>(part * kWidth);
  return fmt::format("{} [{}{}] {:3.0f} %  {}", what, std::string(full, '#'),
                     std::string(kWidth - full, ' '), part * 100, format_bytes(done));
}

ProgressBar::ProgressBar(std::string what)
    : what_(std::move(what)),
      is_terminal_(isatty(STDERR_FILENO) == 1),
      next_(std::chrono::steady_clock::now() + kFirst) {}

void ProgressBar::show(std::uint64_t done, std::uint64_t total) {
  if (!is_terminal_) return;
  const auto now = std::chrono::steady_clock::now();
  if (now < next_) return;
  next_ = now + kBetween;
  is_shown_ = true;
  fmt::print(stderr, "\r{}\033[K", progress_text(what_, done, total));
}

void ProgressBar::clear() {
  if (!std::exchange(is_shown_, false)) return;
  fmt::print(stderr, "\r\033[K");
}

}  // namespace rqlite::terminal
