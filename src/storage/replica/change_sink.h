#pragma once

#include <cstdint>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage/raft/types.h"

namespace rqlite::replica {

// The rows that one log entry changed, as sqlite::ChangeCapture collects them. If they are many,
// they come in parts.
struct EntryChanges {
  raft::Index index;
  Bytes rows;
  std::uint64_t first_row = 0;  // how many rows the parts before this one had
  bool continues = false;       // another part follows
};

// Receives the rows that committed entries change, in order.
//
// After a restart, the entries since the last snapshot are applied again, and so are their changes
// reported again.
//
// Threads: the apply thread, and sync() also others.
class ChangeSink {
 public:
  virtual ~ChangeSink() = default;

  // Takes the changes of the entries up to `through`, before clients hear of these. After an error
  // that may be temporary, such as kDiskFull, the call is repeated. Many changes come in several
  // calls; then they are all repeated.
  virtual Status add(const std::vector<EntryChanges>& changes, raft::Index through) = 0;
  // Makes all of them durable. Called before a snapshot replaces the log with their entries.
  virtual Status sync() = 0;
  // The entries up to `index` are not applied here: a snapshot of another member has their effect.
  virtual Status skip(raft::Index index) = 0;
};

}  // namespace rqlite::replica
