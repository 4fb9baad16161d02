#pragma once

#include "common/base/status.h"
#include "history_tool/options.h"
#include "history_tool/screen.h"
#include "services/history/progress.h"

namespace rqlite::history_tool {

// Runs the command on the storage that a file of -auto-backup names, and only reads there. Blocks.
Status run_on_storage(const Options& options, history::Progress& progress, Screen& screen);

}  // namespace rqlite::history_tool
