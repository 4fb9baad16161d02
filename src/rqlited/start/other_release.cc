#include "rqlited/start/other_release.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "common/base/log.h"
#include "common/base/text.h"
#include "storage/command/level.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::rqlited {
namespace {

constexpr const char* kVariable = "RQLITE_LATER_RELEASE";

struct LaterRelease {
  std::uint32_t level = 0;
  std::string program;
};

std::optional<LaterRelease> later_release() {
  const char* const value = std::getenv(kVariable);
  if (value == nullptr) return std::nullopt;
  std::string_view text(value);
  LaterRelease later;
  if (!take_integer(text, later.level, ':')) return std::nullopt;
  later.program = text;
  return later;
}

Status replace_process(const std::string& program) {
  log("rqlited", "starting {}", program);
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  std::string line((std::istreambuf_iterator<char>(file)), {});
  std::vector<char*> arguments;
  for (std::size_t at = 0; at < line.size(); at = line.find('\0', at) + 1) {
    arguments.push_back(&line[at]);
  }
  arguments.push_back(nullptr);
  // Libraries may have left descriptors open.
  if (close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
    // Linux before 5.11 takes one at a time. Most numbers are not open, which does no harm.
    const auto end = static_cast<int>(sysconf(_SC_OPEN_MAX));
    for (int descriptor = 3; descriptor < end; descriptor++) fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  }
  execv(program.c_str(), arguments.data());
  return status_from_errno("start " + program, errno);
}

Status start_earlier() {
  // Otherwise this program would start itself.
  if (has_later_release()) return invalid("the package has no program for this level");
  std::error_code error;
  const std::filesystem::path own = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) return status_from_errno("read /proc/self/exe", error.value());
  setenv(kVariable, fmt::format("{}:{}", command::kLevelMax, own.string()).c_str(), 1);
  return replace_process(own.parent_path() / "rqlited-earlier");
}

}  // namespace

Status check_sqlite() {
  if (sqlite::library_source() == command::kSqliteOfLevels) return {};
  return invalid(
      fmt::format("this program was built with SQLite {}, but its cluster levels need SQLite {}. "
                  "Another version may store other rows than the other members, or than were "
                  "acknowledged",
                  sqlite::library_source(), command::kSqliteOfLevels));
}

bool has_later_release() { return later_release().has_value(); }

std::uint32_t level_max() {
  return std::max(command::kLevelMax, later_release().value_or(LaterRelease()).level);
}

Status start(OtherRelease release) {
  if (release == OtherRelease::kEarlier) {
    return invalid(fmt::format("{}. Levels below {} need release {}: {}", start_earlier().text(),
                               command::kLevelMin, command::kEarlierRelease,
                               has_later_release() ? "upgrade to that release first"
                                                   : "install its rqlited under that name"));
  }
  const std::string program = later_release().value_or(LaterRelease()).program;
  unsetenv(kVariable);
  return replace_process(program);
}

}  // namespace rqlite::rqlited
