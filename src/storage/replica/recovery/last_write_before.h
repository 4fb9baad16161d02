#pragma once

#include "storage/raft/log.h"

namespace rqlite::replica {

// Finds the last entry up to a snapshot that may have changed the database, while the log is read
// at a start: after a restart without writes, the database is known to be the same. Claims a later
// entry if the log no longer has all that is needed.
class LastWriteBefore final : public raft::LogReplay {
 public:
  // Passes everything on to `next`, which must outlive it.
  LastWriteBefore(raft::Index snapshot, raft::LogReplay& next) : snapshot_(snapshot), next_(next) {}

  void entry(const raft::EntryView& entry) override {
    if (entry.index <= snapshot_) {
      // The first entry of a leader's term is empty.
      const bool may_write = entry.kind == raft::EntryKind::kNormal && !entry.data.empty();
      const bool follows = entry.index == seen_.next();
      if (may_write || !follows) found_ = entry.index;
      seen_ = entry.index;
    }
    next_.entry(entry);
  }
  void restart() override {
    seen_ = {};
    next_.restart();
  }

  [[nodiscard]] raft::Index found() const { return seen_ == snapshot_ ? found_ : snapshot_; }

 private:
  const raft::Index snapshot_;
  raft::LogReplay& next_;
  // The founding members take the first index, without an entry.
  raft::Index seen_{1};
  raft::Index found_{1};
};

}  // namespace rqlite::replica
