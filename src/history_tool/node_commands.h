#pragma once

#include "common/base/status.h"
#include "history_tool/options.h"
#include "history_tool/screen.h"
#include "services/history/progress.h"

namespace rqlite::history_tool {

// Runs the command on the data directory of a node, which cannot start meanwhile. Blocks.
Status run_on_node(const Options& options, history::Progress& progress, Screen& screen);

}  // namespace rqlite::history_tool
