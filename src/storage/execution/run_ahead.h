#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace rqlite::execution {

// How the request of an open entry has run, before it was known whether the entry is kept.
struct RunAhead {
  enum class End : std::uint8_t {
    kNotRun,    // it has run before, or its entry will not be admitted
    kFinished,  // its statements may have errors
    kStopped,
    kDiskFull,
    kOutOfSteps,  // with `error`
    kTrouble,     // with `error`, which is this node's and not the request's
  };
  End end = End::kNotRun;
  // After kFinished: that of a statement that has exceeded another limit of the budget, if any.
  std::string error = {};
  // After kStopped: how many of its statements had ended.
  std::size_t statements = 0;
  std::uint64_t steps = 0;  // as a first attempt counts them

  // After kFinished and kOutOfSteps.
  bool exceeds_disk_budget = false;
  bool adds_rows = false;            // more bytes of them than it removes
  std::uint64_t wal_bytes = 0;       // of the pages that it has written
  std::uint64_t file_growth = 0;     // of the main file, at the next checkpoint
  std::uint64_t captured_bytes = 0;  // of its changed rows
};

}  // namespace rqlite::execution
