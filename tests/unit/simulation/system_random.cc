#include "simulation/system_random.h"

#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "common/base/random.h"

namespace rqlite::simulation {
namespace {

// Threads of a pool may ask at any time, so they keep the system's numbers.
thread_local std::optional<Random> seeded;

}  // namespace

SeededSystemRandom::SeededSystemRandom(std::uint64_t seed) : outer_(seeded) {
  seeded.emplace(seed);
}
SeededSystemRandom::~SeededSystemRandom() { seeded = outer_; }

}  // namespace rqlite::simulation

// Takes the place of the C library's function in this program.
extern "C" ssize_t getrandom(void* to, size_t size, unsigned flags) {
  std::optional<rqlite::Random>& seeded = rqlite::simulation::seeded;
  if (!seeded) return syscall(SYS_getrandom, to, size, flags);
  for (size_t at = 0; at < size; at += sizeof(std::uint64_t)) {
    const std::uint64_t value = seeded->next();
    std::memcpy(static_cast<char*>(to) + at, &value, std::min(size - at, sizeof value));
  }
  return static_cast<ssize_t>(size);
}
