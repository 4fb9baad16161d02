#pragma once

#include <cstdint>
#include <string>

#include "common/base/disk_space.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/archive/content.h"
#include "services/archive/plan.h"
#include "services/archive/reader.h"
#include "services/history/point.h"
#include "services/history/replayer.h"

namespace rqlite::archive {

// Where and how writes are replayed.
struct ReplayTarget {
  FileSystem& files;
  std::string path;  // of the database file
  history::Replayer::Options options;
  DiskSpace::Use use = DiskSpace::Use::kLog;  // a restore may take the whole disk
};

struct Replayed {
  std::uint64_t writes = 0;
  history::WriteId last;  // these two of the base if there were no writes
  std::int64_t unix_milliseconds = 0;
  // With Replayer::Options::keeps_keys: the idempotency keys of the restored state, as in
  // BaseContent.
  Bytes keys = {};

  // For users: "20261226100000_db.gz and 12 writes: restored up to write 90412, <time>".
  [[nodiscard]] std::string text(const Plan& plan) const;
};

// Turns the target's file, which is the plan's backup, into the database at the plan's goal. Does
// not sync it, and leaves nothing beside it. After an error the file is useless. Blocks. Failure:
// as for read_chain() and history::Replayer. Precondition: the plan has a base.
Result<Replayed> replay(const Reader& reader, const Plan& plan, const ReplayTarget& target);

// What the base of `plan` says. Blocks. Precondition: it has one.
Result<BaseContent> read_base_content(const Reader& reader, const Plan& plan);

// Removes the files that SQLite keeps beside a database.
Status remove_side_files(const ReplayTarget& target);

}  // namespace rqlite::archive
