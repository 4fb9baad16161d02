#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/slot_file.h"

namespace rqlite::queue {

// Assigns the numbers of accepted requests. They grow by one, and never repeat or decrease on this
// node, even if its clock changes between two starts. spaced_numbers.h has the form that clients
// see.
//
// To avoid a disk write for each number, an upper bound is made durable before any number below it
// is assigned. The next start begins at that bound or above it. Not
// thread-safe, except that extend() may run concurrently with next().
class SequenceNumbers {
 public:
  static constexpr std::uint64_t kBlock = 10'000'000;

  // `path` is the file with the bound. `block` is how many numbers one write covers, and the most
  // that a restart can skip. The numbers begin at `earliest` if the bound is lower, or the file was
  // lost. Precondition: `earliest` is not 0.
  static Result<SequenceNumbers> open(FileSystem& files, const std::string& path,
                                      std::uint64_t earliest, std::uint64_t block = kBlock);

  // The first number of this start.
  [[nodiscard]] std::uint64_t first() const { return first_; }

  // Nullopt if the bound is reached: call extend() first.
  std::optional<std::uint64_t> next();
  [[nodiscard]] bool exhausted() const { return next_ == bound_; }

  // Whether extend() should be called soon.
  [[nodiscard]] bool wants_extension() const { return next_ + block_ / 2 > bound_; }
  // Makes a higher bound durable and returns it; set_bound() then activates it. May be retried
  // after a failure.
  Result<std::uint64_t> extend();
  void set_bound(std::uint64_t bound) { bound_ = bound; }

 private:
  SequenceNumbers(SlotFile file, std::uint64_t block, std::uint64_t next, std::uint64_t bound)
      : file_(std::move(file)),
        block_(block),
        first_(next),
        next_(next),
        bound_(bound),
        durable_bound_(bound) {}

  SlotFile file_;
  std::uint64_t block_;
  std::uint64_t first_;
  std::uint64_t next_;
  std::uint64_t bound_;
  std::uint64_t durable_bound_;  // touched only by extend()
};

}  // namespace rqlite::queue
