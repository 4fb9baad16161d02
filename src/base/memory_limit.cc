#include "base/memory_limit.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

namespace rqlite {
namespace {

std::uint64_t resident_bytes_max() {
  std::uint64_t bytes = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                        static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  // The files of cgroups v2 and v1. Without a limit, they say "max" and a huge number.
  for (const char* path :
       {"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"}) {
    std::uint64_t of_container = 0;
    std::ifstream(path) >> of_container;
    if (of_container > 0) bytes = std::min(bytes, of_container);
  }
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

}  // namespace rqlite
