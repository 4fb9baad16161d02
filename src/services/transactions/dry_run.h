#pragma once

#include <functional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/command/result.h"
#include "storage/execution/query.h"
#include "storage/raft/types.h"
#include "storage/sqlite/changes/change_report.h"

namespace rqlite::transactions {

// A client's request that runs on a branch, and of which nothing is stored.
struct DryRunCall {
  Bytes request = {};     // as it would go into the log, with the limits of its user
  std::string user = {};  // as in Call
  execution::Level level = execution::Level::kWeak;  // of its view
  Nanos timeout{0};                                  // 0: only that of transactions
  // Any thread calls it now and then. After false, the dry run ends.
  std::function<bool()> is_wanted = [] { return true; };
};

// What the request would do.
struct DryRunReply {
  command::RequestResult result = {};
  // What it would store, which may be something even if the result has an error.
  sqlite::ChangeReport changes = {};
  raft::Index index = {};  // of the last entry in its view
};

using OnDryRun = std::function<void(Result<DryRunReply>)>;

}  // namespace rqlite::transactions
