#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/disk_space.h"
#include "storage/sqlite/budget.h"

namespace rqlite::replica {

// The disk space that a batch of `batch_bytes` may always take, even if less is free.
constexpr std::uint64_t least_disk_budget(std::size_t batch_bytes) {
  // If the disk is full, a small write waits for space.
  return (1 << 20) + sqlite::Budget::kDiskBytesPerRequestByte * batch_bytes;
}

// What a node has for applying writes. The leader derives the budget of each entry from its own.
struct Resources {
  static constexpr std::chrono::milliseconds kMeasureEvery{100};
  // For WriteOptions::must_be_short.
  static constexpr std::uint64_t kShortSteps = 1'000'000;  // they take 4 to 20 ms

  Nanos write_timeout{0};  // 0: no limit
  std::uint64_t steps_per_second = 0;
  std::uint64_t memory_bytes = 0;         // 0: no limit
  std::uint64_t free_bytes = UINT64_MAX;  // by which the database's files can grow
  std::uint64_t database_bytes = 0;       // with the pages that are only in the WAL
  // A budget starts from the end of the last batch: from its execution::SessionState::growth, and
  // from the space that was free then, less what the next checkpoint takes.
  std::int64_t growth = 0;
  std::uint64_t wal_bytes = 0;
  std::uint64_t later_wal_bytes = 0;  // of the WAL's file, beyond that batch
  std::uint64_t unsaved_bytes = 0;    // by which the database exceeds its main file
  std::uint64_t free_page_bytes = 0;
  std::uint64_t surplus_bytes = 0;  // by which a checkpoint would shrink the main file
  bool captures_changes = false;
  // A long write spends them in vain. With fewer, ordinary writes would share no entry and no
  // commit.
  std::uint64_t first_attempt_steps = 25'000'000;
  bool is_majority_full = false;  // the leader's entries need a member whose disk is full
  std::uint64_t follower_free_bytes = UINT64_MAX;  // if that member has less than this node

  // Makes these the resources of the follower that the leader needs for its majority, if that has
  // less free space. Otherwise it could not apply what the leader plans. See raft::Driver.
  void limit_to_majority(bool is_full, std::uint64_t majority_free_bytes);

  // The budget of each request in a batch of `batch_bytes`.
  [[nodiscard]] sqlite::Budget budget_for(std::size_t batch_bytes) const;
  // The steps that a request of such a batch can make in `time`, if they are quick.
  [[nodiscard]] std::uint64_t steps_for(Nanos time, std::size_t batch_bytes) const;
  // See command::Header::first_steps. They end well before `timeout`; 0: there is none.
  [[nodiscard]] std::uint64_t first_steps(Nanos timeout, std::size_t batch_bytes) const;

  // Whether a request that writes all pages again might not fit. Its budget then estimates them.
  [[nodiscard]] bool is_short_of_space(std::size_t batch_bytes = 0) const;
  // Whether the least budget of such a batch is more than the disk has.
  [[nodiscard]] bool is_large(std::size_t batch_bytes) const;
  // Whether the log has space for such an entry, which takes it even if its request is refused
  // afterwards. So only a request that is known to fit may use the reserve for that.
  [[nodiscard]] bool log_can_take(std::size_t batch_bytes, bool may_use_reserve) const;
  // Whether the operator should hear of it: a VACUUM or the rebuild of a large table may not fit.
  [[nodiscard]] bool is_space_low() const { return free_bytes < bytes_for_vacuum(); }
  // Any budget leaves space for twice this. While space is short, a member begins no apply round
  // with a larger WAL, and adds no entry to a round that has taken the WAL beyond twice this size.
  [[nodiscard]] std::uint64_t wal_bytes_max() const { return free_bytes / 32; }
  // A tentative entry can do with a smaller budget, which leaves the WAL some space that a VACUUM
  // would not need. Late commits use it. These return that budget, and the WAL beside which an
  // entry with any such budget fits. Both are disk bytes.
  [[nodiscard]] std::uint64_t tentative_budget(std::size_t batch_bytes) const;
  [[nodiscard]] std::uint64_t wal_bytes_beside(std::uint64_t budget) const;

  // The size from which the WAL starts a snapshot. Unless that `blocks_writer` anyway, it begins
  // well before a lack of space would force one that does.
  [[nodiscard]] std::uint64_t wal_share(bool blocks_writer) const;

  // The size of the WAL from which reads must make way for a snapshot.
  [[nodiscard]] std::uint64_t wal_bytes_for_reads() const;

  [[nodiscard]] std::uint64_t reserve_bytes() const {
    return DiskSpace::reserve_for(database_bytes);
  }
  // Whether only the reserve is left. Free pages count as space for rows, so the node continues
  // after a DELETE although no file shrinks.
  [[nodiscard]] bool is_disk_full() const { return bytes_for_rows() == 0; }
  // Whether the leader must refuse new rows, and the batches of queues.
  [[nodiscard]] bool takes_no_rows() const { return is_disk_full() || is_majority_full; }
  // The most of a queue's batch that one entry may have. Members let each request store what it
  // carries, even beyond its budget, so this keeps the batches in flight out of the reserve.
  [[nodiscard]] std::uint64_t batch_bytes_max() const;
  // How much a queue may have in flight, and how much memory a late commit may take.
  [[nodiscard]] std::uint64_t in_flight_bytes_max() const {
    constexpr std::uint64_t kBytesMax = 32 << 20;
    return std::min(
        {memory_bytes == 0 ? kBytesMax : memory_bytes / 32, 4 * batch_bytes_max(), kBytesMax});
  }

  // For the writer's page cache. A statement that changes more pages writes some of them again and
  // again: a large DELETE does so with those of an index.
  [[nodiscard]] std::uint64_t cache_bytes() const {
    constexpr std::uint64_t kBytesMax = 512 << 20;
    return std::min(memory_bytes / 16, kBytesMax);
  }

  // VACUUM writes a copy of the database to a temporary file, and then to the WAL.
  [[nodiscard]] std::uint64_t bytes_for_vacuum() const { return 2 * database_bytes; }

  // The free space after a checkpoint, with the WAL's file, which later writes use again.
  [[nodiscard]] std::uint64_t usable_bytes() const;
  [[nodiscard]] std::uint64_t bytes_for_rows() const;
};

}  // namespace rqlite::replica
