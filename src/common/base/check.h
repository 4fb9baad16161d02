#pragma once

namespace rqlite {

// Prints the condition and its place to standard error, and aborts.
[[noreturn]] void check_failed(const char* condition, const char* file, int line) noexcept;

}  // namespace rqlite

// Aborts the process if `condition` is false, which is a bug in our code. Also in release builds.
#define CHECK(condition)                                      \
  do {                                                        \
    if (!(condition)) [[unlikely]]                            \
      ::rqlite::check_failed(#condition, __FILE__, __LINE__); \
  } while (false)
