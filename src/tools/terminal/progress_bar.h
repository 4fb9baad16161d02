#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace rqlite::terminal {

// "import [#####               ]  25 %  10 MB", or without a known total: "backup  10 MB".
std::string progress_text(std::string_view what, std::uint64_t done, std::uint64_t total);

// Shows on standard error how far a long command is, if that is a terminal. The bar appears after
// half a second, and the destructor removes it.
class ProgressBar {
 public:
  explicit ProgressBar(std::string what);
  ~ProgressBar() { clear(); }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  // Bytes; `total` is 0 if it is not known.
  void show(std::uint64_t done, std::uint64_t total);
  // For work that has phases, and other units than bytes. Shows the seconds so far.
  void show_phase(std::string_view phase, std::uint64_t done, std::uint64_t total);
  [[nodiscard]] bool is_on_terminal() const { return is_terminal_; }
  // Removes the bar until the next show().
  void clear();

 private:
  [[nodiscard]] bool is_due() const;
  void draw(std::string_view text);

  const std::string what_;
  const bool is_terminal_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::chrono::steady_clock::time_point next_;
  bool is_shown_ = false;
};

}  // namespace rqlite::terminal
