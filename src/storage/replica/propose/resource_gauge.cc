#include "storage/replica/propose/resource_gauge.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "common/base/disk_space.h"
#include "common/base/file_size_limit.h"
#include "storage/replica/apply/machine.h"
#include "storage/sqlite/budget.h"

namespace rqlite::replica {

ResourceGauge::ResourceGauge(FileSystem& files, const snapshot::DatabaseFiles& paths,
                             const Clock& clock, Options options)
    : files_(files),
      paths_(paths),
      disk_(files, paths.directory),
      clock_(clock),
      options_(std::move(options)) {
  if (const Result<FileStamp> stamp = files_.stamp(paths_.directory); stamp.ok())
    device_ = stamp->device;
  file_bytes_max_ = file_size_limit(paths_.scratch(), disk_.free_bytes());
}

Resources ResourceGauge::measure(Machine& machine) {
  Resources now{.write_timeout = options_.write_timeout,
                .steps_per_second = sqlite::steps_per_second(),
                .memory_bytes = options_.memory_bytes ? options_.memory_bytes() : 0,
                .captures_changes = options_.captures_changes};
  const SpacePolicy::Extent applied = machine.extent();
  const auto size_of = [this](const std::string& path) -> std::uint64_t {
    const Result<FileStamp> stamp = files_.stamp(path);
    return stamp.ok() ? stamp->size : 0;
  };
  const std::uint64_t main_bytes = size_of(paths_.main());
  const std::uint64_t wal_bytes = size_of(paths_.wal());
  now.database_bytes = std::max(main_bytes, applied.database_bytes);
  now.growth = applied.growth;
  now.free_page_bytes = applied.free_page_bytes;
  now.wal_bytes = std::min(wal_bytes, applied.wal_bytes);
  now.later_wal_bytes = wal_bytes - now.wal_bytes;
  now.unsaved_bytes = applied.database_bytes - std::min(applied.database_bytes, main_bytes);
  if (applied.database_bytes != 0)
    now.surplus_bytes = main_bytes - std::min(main_bytes, applied.database_bytes);
  now.free_bytes = disk_.free_bytes();
  DiskSpace::set_database(device_, now.database_bytes);
  const std::uint64_t limit = file_bytes_max_;
  if (limit == UINT64_MAX) return now;
  const std::uint64_t file_bytes = main_bytes + wal_bytes;
  const std::uint64_t enough = file_bytes + std::min(now.free_bytes, UINT64_MAX / 2);
  now.free_bytes = std::min(now.free_bytes, limit - std::min(limit, file_bytes));
  // The operator may have lifted the limit.
  if (limit < enough && now.is_short_of_space() &&
      clock_.now() >= limit_found_at_.load() + std::chrono::seconds(1)) {
    limit_found_at_ = clock_.now();
    file_bytes_max_ = file_size_limit(paths_.scratch(), enough);
  }
  return now;
}

}  // namespace rqlite::replica
