#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "storage/replica/propose/resources.h"

namespace rqlite::replica {

inline constexpr const char* kDoesNotFit =
    "disk is full: the request needs more space than is free";

// Measures whether a request fits on this node's disk, while it runs and can still be undone.
//
// Threads: that which runs the request.
class DiskWatch {
 public:
  // Whether the request may add more bytes of rows than it removes.
  enum class Rows : std::uint8_t { kMayGrow, kMustNotGrow };

  // `measure` returns the resources as they are at that moment; `clock` must outlive *this. The
  // request must leave `reserved_bytes` free.
  DiskWatch(std::function<Resources()> measure, const Clock& clock, std::uint64_t reserved_bytes,
            Rows rows)
      : measure_(std::move(measure)),
        clock_(&clock),
        reserved_bytes_(reserved_bytes),
        rows_(rows) {}

  // Whether it has fit so far. Call it often: sorters and journals are gone when the request ends.
  bool has_free_space();
  // Call at its end, with the bytes by which a checkpoint would extend the main file. Returns how
  // many are to spare; nullopt: it does not fit.
  std::optional<std::uint64_t> spare_bytes(std::uint64_t file_growth);

  // Ok, or kDiskFull with the remedy.
  [[nodiscard]] Status outcome(bool fits, bool adds_rows) const;
  // Whether no request that adds rows would fit.
  [[nodiscard]] bool is_disk_full() const { return rows_ == Rows::kMustNotGrow; }

 private:
  void look();

  std::function<Resources()> measure_;
  const Clock* clock_;
  std::uint64_t reserved_bytes_;
  Rows rows_;
  std::uint64_t least_free_bytes_ = UINT64_MAX;
  TimePoint look_at_;
};

}  // namespace rqlite::replica
