#include "storage/replica/propose/resource_gauge.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/disk_space.h"
#include "common/base/file_size_limit.h"
#include "storage/replica/apply/machine.h"
#include "storage/sqlite/budget.h"

namespace rqlite::replica {

ResourceGauge::ResourceGauge(FileSystem& files, const snapshot::DatabaseFiles& paths,
                             Nanos write_timeout, std::function<std::uint64_t()> memory_bytes)
    : files_(files),
      paths_(paths),
      disk_(files, paths.directory),
      write_timeout_(write_timeout),
      memory_bytes_(std::move(memory_bytes)) {
  if (const Result<FileStamp> stamp = files_.stamp(paths_.directory); stamp.ok())
    device_ = stamp->device;
  file_bytes_max_ = file_size_limit(paths_.scratch(), disk_.free_bytes());
}

Resources ResourceGauge::measure(Machine& machine) const {
  Resources now{.write_timeout = write_timeout_,
                .steps_per_second = sqlite::steps_per_second(),
                .memory_bytes = memory_bytes_ ? memory_bytes_() : 0};
  const Machine::Extent applied = machine.extent();
  const auto size_of = [this](const std::string& path) -> std::uint64_t {
    const Result<FileStamp> stamp = files_.stamp(path);
    return stamp.ok() ? stamp->size : 0;
  };
  const std::uint64_t main_bytes = size_of(paths_.main());
  const std::uint64_t wal_bytes = size_of(paths_.wal());
  now.database_bytes = main_bytes + wal_bytes;
  now.growth = applied.growth;
  now.free_page_bytes = applied.free_page_bytes;
  now.wal_bytes = std::min(wal_bytes, applied.wal_bytes);
  now.later_wal_bytes = wal_bytes - now.wal_bytes;
  now.unsaved_bytes = applied.database_bytes - std::min(applied.database_bytes, main_bytes);
  now.free_bytes = disk_.free_bytes();
  DiskSpace::set_database(device_, now.database_bytes);
  if (file_bytes_max_ != UINT64_MAX) {
    now.free_bytes =
        std::min(now.free_bytes, file_bytes_max_ - std::min(file_bytes_max_, now.database_bytes));
  }
  return now;
}

}  // namespace rqlite::replica
