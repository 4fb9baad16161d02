#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace rqlite::execution {

// How the request of an open entry has run, before it was known whether the entry is kept.
struct RunAhead {
  enum class End : std::uint8_t {
    kFinished,  // its statements may have errors
    kStopped,
    kDiskFull,
    kOutOfSteps,  // with `error`
    kTrouble,     // with `error`, which is this node's and not the request's
  };
  End end = End::kFinished;
  std::string error = {};
  // After kStopped: how many of its statements had ended.
  std::size_t statements = 0;

  // After kFinished.
  bool exceeds_disk_budget = false;
  bool adds_rows = false;         // more bytes of them than it removes
  std::uint64_t file_growth = 0;  // of the main file, at the next checkpoint
};

}  // namespace rqlite::execution
