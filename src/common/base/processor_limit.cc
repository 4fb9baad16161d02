#include "common/base/processor_limit.h"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>
#include <thread>

#include "common/base/control_groups.h"

namespace rqlite {

unsigned processor_limit() {
  std::int64_t processors = std::max(1U, std::thread::hardware_concurrency());
  for (const std::string& folder : control_groups("cpu")) {
    // Microseconds of processor time in each period. Without a limit, the quota is "max" or -1.
    std::int64_t quota = 0;
    std::int64_t period = 0;
    std::ifstream(folder + "/cpu.max") >> quota >> period;
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
    if (quota > 0 && period > 0) processors = std::min(processors, (quota + period - 1) / period);
  }
  return static_cast<unsigned>(processors);
}

}  // namespace rqlite
