#include "common/base/memory_limit.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "common/base/control_groups.h"

namespace rqlite {
namespace {

std::uint64_t resident_bytes_max() {
  std::uint64_t lowest = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                         static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  for (const std::string& folder : control_groups("memory")) {
    // Above memory.high, which is systemd's MemoryHigh=, the kernel nearly halts the process.
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      std::uint64_t bytes = 0;  // without a limit, the file says "max" or a huge number
      std::ifstream(folder + file) >> bytes;
      if (bytes > 0) lowest = std::min(lowest, bytes);
    }
  }
  return lowest;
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

std::uint64_t address_space_limit() { return limit_on(RLIMIT_AS); }

std::uint64_t allocatable_bytes() {
  if (allocated_bytes_max() == UINT64_MAX) return UINT64_MAX;
  std::uint64_t all_kib = 0;
  std::uint64_t data_kib = 0;
  std::ifstream status("/proc/self/status");
  for (std::string word; data_kib == 0 && status >> word;) {
    if (word == "VmSize:") status >> all_kib;
    if (word == "VmData:") status >> data_kib;
  }
  const auto left = [](std::uint64_t limit, std::uint64_t kib) {
    return limit - std::min(limit, kib << 10);
  };
  return std::min(left(limit_on(RLIMIT_DATA), data_kib), left(limit_on(RLIMIT_AS), all_kib));
}

std::uint64_t spare_memory_bytes() {
  return std::max(allocatable_bytes(), kMemoryReserveBytes) - kMemoryReserveBytes;
}

}  // namespace rqlite
