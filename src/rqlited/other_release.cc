#include "rqlited/other_release.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>
#include <vector>

namespace rqlite::rqlited {
namespace {

constexpr const char* kVariable = "RQLITE_LATER_RELEASE";

}  // namespace

std::optional<LaterRelease> later_release() {
  const char* const value = std::getenv(kVariable);
  if (value == nullptr) return std::nullopt;
  const std::string text(value);
  const std::size_t colon = text.find(':');
  LaterRelease later;
  const char* const end = text.data() + std::min(colon, text.size());
  const auto [stop, error] = std::from_chars(text.data(), end, later.level);
  if (colon == std::string::npos || error != std::errc() || stop != end) return std::nullopt;
  later.program = text.substr(colon + 1);
  return later;
}

std::string start(const LaterRelease& later) {
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  std::string line((std::istreambuf_iterator<char>(file)), {});
  std::vector<char*> arguments;
  for (std::size_t at = 0; at < line.size(); at = line.find('\0', at) + 1) {
    arguments.push_back(&line[at]);
  }
  arguments.push_back(nullptr);
  unsetenv(kVariable);
  // Otherwise the ports and the data directory would stay in use.
  if (close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
    // Linux before 5.11 takes one at a time. Most numbers are not open, which does no harm.
    const auto end = static_cast<int>(sysconf(_SC_OPEN_MAX));
    for (int descriptor = 3; descriptor < end; descriptor++) fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  }
  execv(later.program.c_str(), arguments.data());
  return std::strerror(errno);
}

}  // namespace rqlite::rqlited
