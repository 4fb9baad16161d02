#pragma once

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

// Translates rqlite's -query-log, which must be set, into the options of the slow query log.
Status translate_query_log(Options& options, FileSystem& files);

}  // namespace rqlite::rqlited
