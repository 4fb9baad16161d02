#include "common/base/memory_limit.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <string_view>

namespace rqlite {
namespace {

// The lowest limit of a cgroup and its parents. Without a limit, a file says "max" or a huge
// number.
std::uint64_t limit_of_group(const std::string& root, std::string group, const char* file) {
  std::uint64_t lowest = UINT64_MAX;
  while (true) {
    std::uint64_t bytes = 0;
    std::ifstream(root + group + "/" + file) >> bytes;
    if (bytes > 0) lowest = std::min(lowest, bytes);
    const std::size_t slash = group.rfind('/');
    if (slash == std::string::npos) return lowest;
    group.resize(slash);
  }
}

std::uint64_t resident_bytes_max() {
  std::uint64_t bytes = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                        static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  // Lines such as "0::/system.slice/rqlite.service" (v2) and "4:memory:/docker/1a2b" (v1).
  std::ifstream groups("/proc/self/cgroup");
  std::string v2;
  std::string v1;
  for (std::string line; std::getline(groups, line);) {
    if (line.starts_with("0::")) v2 = line.substr(3);
    constexpr std::string_view kMemory = ":memory:";
    if (const std::size_t at = line.find(kMemory); at != std::string::npos) {
      v1 = line.substr(at + kMemory.size());
    }
  }
  bytes = std::min({bytes, limit_of_group("/sys/fs/cgroup", v2, "memory.max"),
                    limit_of_group("/sys/fs/cgroup/memory", v1, "memory.limit_in_bytes")});
  return bytes;
}

std::uint64_t limit_on(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  const bool is_set = getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
  return is_set ? limit.rlim_cur : UINT64_MAX;
}

std::uint64_t allocated_bytes_max() { return std::min(limit_on(RLIMIT_DATA), limit_on(RLIMIT_AS)); }

}  // namespace

std::uint64_t memory_limit() { return std::min(resident_bytes_max(), allocated_bytes_max()); }

bool memory_limit_counts_untouched() { return allocated_bytes_max() <= resident_bytes_max(); }

std::uint64_t allocatable_bytes() {
  if (allocated_bytes_max() == UINT64_MAX) return UINT64_MAX;
  std::uint64_t all_pages = 0;
  std::uint64_t data_pages = 0;
  std::uint64_t other = 0;
  std::ifstream("/proc/self/statm") >> all_pages >> other >> other >> other >> other >> data_pages;
  const auto left = [](std::uint64_t limit, std::uint64_t pages) {
    return limit - std::min(limit, pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE)));
  };
  return std::min(left(limit_on(RLIMIT_DATA), data_pages), left(limit_on(RLIMIT_AS), all_pages));
}

std::uint64_t spare_memory_bytes() {
  return std::max(allocatable_bytes(), kMemoryReserveBytes) - kMemoryReserveBytes;
}

}  // namespace rqlite
