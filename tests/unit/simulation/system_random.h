#pragma once

#include <cstdint>
#include <optional>

#include "common/base/random.h"

namespace rqlite::simulation {

// While one exists, the process gets its numbers from the seed when it asks the operating system
// for random ones, as random_from_system() does. They can be nested.
class SeededSystemRandom {
 public:
  explicit SeededSystemRandom(std::uint64_t seed);
  ~SeededSystemRandom();
  SeededSystemRandom(const SeededSystemRandom&) = delete;
  SeededSystemRandom& operator=(const SeededSystemRandom&) = delete;

 private:
  const std::optional<Random> outer_;
};

}  // namespace rqlite::simulation
