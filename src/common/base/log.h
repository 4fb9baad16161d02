#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string_view>
#include <utility>

namespace rqlite {

enum class Severity : std::uint8_t { kInfo, kWarning };

// Writes "[component] YYYY/MM/DD HH:MM:SS text" and a line end to standard error, in one write. The
// text of a warning begins with "WARNING: ". Thread-safe. `component` is one of the words that the
// command-line contract lists.
void log_line(Severity severity, std::string_view component, std::string_view text);

template <typename... Args>
void log(std::string_view component, fmt::format_string<Args...> format, Args&&... args) {
  log_line(Severity::kInfo, component, fmt::format(format, std::forward<Args>(args)...));
}

// For settings that an operator should change.
template <typename... Args>
void warn(std::string_view component, fmt::format_string<Args...> format, Args&&... args) {
  log_line(Severity::kWarning, component, fmt::format(format, std::forward<Args>(args)...));
}

}  // namespace rqlite
