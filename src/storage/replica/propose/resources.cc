#include "storage/replica/propose/resources.h"

#include <algorithm>
#include <chrono>

namespace rqlite::replica {
namespace {

// Work that grows in step with the database, or with the request itself, is not endless. It gets
// these steps for each byte, beyond those of the timeout.
constexpr std::uint64_t kStepsPerDatabaseByte = 16;
constexpr std::uint64_t kStepsPerRequestByte = 64;

// If the disk is full, a small write waits for space.
constexpr std::uint64_t kDiskBytesMin = 1 << 20;
constexpr std::uint64_t kDiskBytesPerRequestByte = sqlite::Budget::kDiskBytesPerRequestByte;
// A parameter, a value made from it, and the row.
constexpr std::uint64_t kMemoryPerRequestByte = 3;

// With so many times the database free, a request can write all pages again (three times: twice to
// the WAL, and to a journal), and also copy all rows (which count twice), with one to spare.
constexpr std::uint64_t kAmpleCopies = 6;

}  // namespace

std::uint64_t Resources::steps_for(Nanos time, std::size_t batch_bytes) const {
  const double in_time =
      std::chrono::duration<double>(time).count() * static_cast<double>(steps_per_second);
  return static_cast<std::uint64_t>(std::min(in_time, 1e18)) + kStepsPerRequestByte * batch_bytes;
}

std::uint64_t Resources::first_steps(Nanos timeout, std::size_t batch_bytes) const {
  // Typically 0.1 to 0.5 s.
  constexpr std::uint64_t kSteps = 25'000'000;
  // Steps that read from the disk are so much slower than quick ones.
  constexpr int kSlowness = 16;
  const std::uint64_t steps = kSteps + kStepsPerRequestByte * batch_bytes;
  if (timeout <= Nanos(0)) return steps;
  // Without an allowance for its bytes, because no first attempt looks at the clock.
  return std::clamp<std::uint64_t>(steps_for(timeout / kSlowness, 0), 1, steps);
}

sqlite::Budget Resources::budget_for(std::size_t batch_bytes) const {
  sqlite::Budget budget;
  if (write_timeout > Nanos(0)) {
    budget.steps = steps_for(write_timeout, batch_bytes) + kStepsPerDatabaseByte * database_bytes;
  }
  if (free_bytes != UINT64_MAX) {
    // A budget counts each row for the WAL and for the main file. Both may have unused space.
    const std::uint64_t disk = free_bytes - std::min(free_bytes, unsaved_bytes);
    std::uint64_t usable = std::min(disk + later_wal_bytes + free_page_bytes,
                                    2 * (disk + std::min(later_wal_bytes, free_page_bytes)));
    // Any request of a batch may write all pages again. Members count the further copies.
    if (is_short_of_space(batch_bytes)) {
      budget.rewritten_bytes = database_bytes;
    } else {
      usable -= std::min(usable, database_bytes);
    }
    // The last tenth is for the log, and for what the count leaves out.
    budget.disk_bytes =
        std::max(usable / 10 * 9, kDiskBytesMin + kDiskBytesPerRequestByte * batch_bytes);
    budget.database_bytes = std::max<std::uint64_t>(database_bytes, 1);
  }
  if (memory_bytes != 0) {
    // Requests and results have half of the memory, and a value may exist twice while it grows.
    budget.memory_bytes = std::max(memory_bytes / 3, kMemoryPerRequestByte * batch_bytes);
  }
  return budget;
}

bool Resources::is_short_of_space(std::size_t batch_bytes) const {
  // The batch takes space in the log, and has a budget in any case.
  return free_bytes < kAmpleCopies * database_bytes + DiskSpace::kReserveBytesMin +
                          (1 + kDiskBytesPerRequestByte) * batch_bytes;
}

std::uint64_t Resources::usable_bytes() const {
  const std::uint64_t bytes = std::min(free_bytes, UINT64_MAX / 2) + wal_bytes + later_wal_bytes;
  return bytes - std::min(bytes, unsaved_bytes);
}

std::uint64_t Resources::bytes_for_rows() const {
  // The log can use neither free pages nor the WAL's file.
  if (free_bytes < DiskSpace::margin(DiskSpace::Use::kDelete)) return 0;
  const std::uint64_t bytes = usable_bytes() + free_page_bytes;
  return bytes - std::min(bytes, reserve_bytes());
}

std::uint64_t Resources::batch_bytes_max() const {
  // Several batches are in flight, and their rows go to the log, the WAL, a table and its indexes.
  constexpr std::uint64_t kParts = 32;
  constexpr std::uint64_t kBytesMin = 64 << 10;
  return std::max(std::min(bytes_for_rows(), free_bytes) / kParts, kBytesMin);
}

}  // namespace rqlite::replica
