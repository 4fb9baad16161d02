#include "storage/replica/propose/resources.h"

#include <algorithm>
#include <chrono>

namespace rqlite::replica {
namespace {

// Work that grows in step with the database, or with the request itself, is not endless. It gets
// these steps for each byte, beyond those of the timeout.
constexpr std::uint64_t kStepsPerDatabaseByte = 16;
constexpr std::uint64_t kStepsPerRequestByte = 64;

// The least budget of such a request exceeds the free space only on a disk that is full for all.
// Its entry then waits for space, or makes the leader step down.
constexpr std::size_t kSmallRequestBytes = 768 << 10;
constexpr std::uint64_t kDiskBytesPerRequestByte = sqlite::Budget::kDiskBytesPerRequestByte;
// A parameter, a value made from it, and the row.
constexpr std::uint64_t kMemoryPerRequestByte = 3;

// With so many times the database free, a request can write all pages again (three times: twice to
// the WAL, and to a journal), and also copy all rows (which count twice), with one to spare.
constexpr std::uint64_t kAmpleCopies = 6;

std::uint64_t less(std::uint64_t bytes, std::uint64_t taken) {
  return bytes - std::min(bytes, taken);
}

// A third of what a VACUUM would not need. The rest stays for the budget, so that few entries
// defer.
std::uint64_t spare_wal_bytes(const Resources& resources) {
  return less(resources.usable_bytes(), resources.bytes_for_vacuum() + resources.reserve_bytes()) /
         3;
}

}  // namespace

void Resources::limit_to_majority(bool is_full, std::uint64_t majority_free_bytes) {
  is_majority_full = is_full;
  if (majority_free_bytes >= usable_bytes() || majority_free_bytes == UINT64_MAX) return;
  free_bytes = std::min(free_bytes, majority_free_bytes);
  follower_free_bytes = majority_free_bytes;
  // That figure has counted the WAL already.
  wal_bytes = unsaved_bytes = 0;
  later_wal_bytes = majority_free_bytes - free_bytes;
}

std::uint64_t Resources::steps_for(Nanos time, std::size_t batch_bytes) const {
  const double in_time =
      std::chrono::duration<double>(time).count() * static_cast<double>(steps_per_second);
  return static_cast<std::uint64_t>(std::min(in_time, 1e18)) + kStepsPerRequestByte * batch_bytes;
}

std::uint64_t Resources::first_steps(Nanos timeout, std::size_t batch_bytes) const {
  // Steps that read from the disk are so much slower than quick ones.
  constexpr int kSlowness = 16;
  // One step deletes up to 128 bytes. Their JSON may be twice as large, and is written twice.
  constexpr std::uint64_t kCapturedBytesPerStep = 512;
  // Only a long write is undone as a whole when it exceeds the write timeout.
  const std::uint64_t least =
      write_timeout > Nanos(0)
          ? std::min(first_attempt_steps, std::max(steps_for(write_timeout / 2, 0), kShortSteps))
          : first_attempt_steps;
  std::uint64_t steps = least + kStepsPerRequestByte * batch_bytes;
  if (captures_changes && is_short_of_space(batch_bytes))
    steps = std::clamp<std::uint64_t>(free_bytes / kCapturedBytesPerStep, 1, steps);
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
    budget.disk_bytes = std::max(usable / 10 * 9, least_disk_budget(batch_bytes));
    budget.database_bytes = std::max<std::uint64_t>(database_bytes, 1);
  }
  if (memory_bytes != 0) {
    // Requests and results have half of the memory, and a value may exist twice while it grows.
    // On a very small node, caches and buffers leave less than that.
    constexpr std::uint64_t kCachesBytes = 128 << 20;
    const std::uint64_t share =
        std::clamp(less(memory_bytes, kCachesBytes) / 2, memory_bytes / 8, memory_bytes / 3);
    budget.memory_bytes = std::max(share, kMemoryPerRequestByte * batch_bytes);
  }
  return budget;
}

std::uint64_t Resources::tentative_budget(std::size_t batch_bytes) const {
  const std::uint64_t whole = budget_for(batch_bytes).disk_bytes;
  const std::uint64_t spare = spare_wal_bytes(*this);
  if (spare == 0) return whole;
  // As in budget_for(), with a WAL of that size.
  const std::uint64_t disk = usable_bytes() - spare;
  const std::uint64_t beside = std::min(disk + free_page_bytes, 2 * disk) / 10 * 9;
  return std::min(whole, std::max(beside, least_disk_budget(batch_bytes)));
}

std::uint64_t Resources::wal_bytes_beside(std::uint64_t budget) const {
  // With the last tenth. Free pages can take only the half that is for the main file.
  const std::uint64_t all = budget / 9 * 10;
  const std::uint64_t needed = std::max(less(all, free_page_bytes), all / 2);
  return std::max(wal_bytes_max(), std::min(less(usable_bytes(), needed), spare_wal_bytes(*this)));
}

std::uint64_t Resources::wal_share(bool blocks_writer) const {
  constexpr std::uint64_t kBytesMax = 512 << 20;
  const std::uint64_t share = std::min(std::min(memory_bytes, usable_bytes()) / 8, kBytesMax);
  Resources beside_it = *this;
  beside_it.free_bytes = usable_bytes() - share;
  if (blocks_writer || !beside_it.is_short_of_space()) return share;
  return std::min(share, beside_it.wal_bytes_max() / 2);
}

std::uint64_t Resources::wal_bytes_for_reads() const {
  // A DELETE on a full disk must not end every read.
  constexpr std::uint64_t kBytesMin = DiskSpace::kReserveBytesMin / 4;
  // The other half is for the writes that come until the snapshot has ended.
  return std::max(less(usable_bytes(), reserve_bytes()) / 2, kBytesMin);
}

bool Resources::is_short_of_space(std::size_t batch_bytes) const {
  // The batch takes space in the log, and has a budget in any case.
  return free_bytes < kAmpleCopies * database_bytes + DiskSpace::kReserveBytesMin +
                          (1 + kDiskBytesPerRequestByte) * batch_bytes;
}

bool Resources::is_large(std::size_t batch_bytes) const {
  return batch_bytes > kSmallRequestBytes &&
         least_disk_budget(batch_bytes) + batch_bytes > free_bytes;
}

bool Resources::log_can_take(std::size_t batch_bytes, bool may_use_reserve) const {
  if (batch_bytes <= kSmallRequestBytes) return true;
  // Rows take at least half the bytes of their SQL, as a blob does in hexadecimal.
  if (batch_bytes + batch_bytes / 2 > free_bytes) return false;
  // A follower needs the rest of its reserve for the WAL.
  if (is_majority_full) return may_use_reserve && batch_bytes <= reserve_bytes() / 8;
  return may_use_reserve || batch_bytes < bytes_for_rows();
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
