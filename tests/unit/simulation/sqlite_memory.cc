#include "simulation/sqlite_memory.h"

#include <utility>

namespace rqlite::simulation {
namespace {

thread_local std::optional<std::uint64_t> allocations_left;

}  // namespace

std::optional<std::uint64_t> limit_sqlite_memory(std::optional<std::uint64_t> allocations) {
  return std::exchange(allocations_left, allocations);
}

}  // namespace rqlite::simulation

// Called for each allocation, see src/storage/sqlite/amalgamation/sqlite.c.
extern "C" int rqlite_test_refuses_memory() {
  std::optional<std::uint64_t>& left = rqlite::simulation::allocations_left;
  if (!left) return 0;
  if (*left == 0) return 1;
  --*left;
  return 0;
}
