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

std::uint64_t allocated_bytes_max() {
  std::uint64_t bytes = UINT64_MAX;
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
      bytes = std::min<std::uint64_t>(bytes, limit.rlim_cur);
    }
  }
  return bytes;
}

}  // namespace

std::uint64_t memory_limit() { return std::min(resident_bytes_max(), allocated_bytes_max()); }

bool memory_limit_counts_untouched() { return allocated_bytes_max() <= resident_bytes_max(); }

}  // namespace rqlite
