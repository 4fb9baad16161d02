#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "command/command.h"
#include "replica/resources.h"

namespace rqlite::replica {

class Machine;

// Keeps writes out of the log whose changes do not fit on the leader's disk: all later entries
// would wait for space that may never come. Only a dry run can tell how many pages a statement
// changes. It takes as long as the write, so it is for a leader that is_short_of_space().
//
// Threads: that which applies entries, between two batches.
class SpaceCheck {
 public:
  // Returns kDiskFull if a request in `batch` does not fit. In the batch of a queue, which has a
  // `place`, such a request is replaced by one that fails, unless the disk is full for all. Returns
  // the error of `ended` as soon as it is one.
  Status run(Machine& machine, const command::Header& header, const Resources& resources,
             const std::optional<command::StreamPlace>& place, Bytes& batch,
             const std::function<Status()>& ended);

 private:
  // For each request, why it does not fit; empty if it does.
  using Refusals = std::vector<std::string>;
  struct Checked {
    command::StreamPlace place;
    Refusals refusals;
  };

  // A queue sends a batch again while the first copy is being checked.
  std::deque<Checked> checked_;
};

}  // namespace rqlite::replica
