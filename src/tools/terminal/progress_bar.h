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
  // Removes the bar until the next show().
  void clear();

 private:
  const std::string what_;
  const bool is_terminal_;
  std::chrono::steady_clock::time_point next_;
  bool is_shown_ = false;
};

}  // namespace rqlite::terminal
