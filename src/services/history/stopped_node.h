#pragma once

#include <memory>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/catalog.h"

namespace rqlite::history {

// The history in the data directory of a node that has stopped or crashed. The caller holds the
// directory's lock. After a crash, the last writes may be missing: only the Raft log has them.
// `inexact`: also if another program may have changed the database since.
Result<std::unique_ptr<Source>> open_stopped_node(FileSystem& files, const std::string& directory,
                                                  bool inexact);

}  // namespace rqlite::history
