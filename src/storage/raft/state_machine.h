#pragma once

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage/raft/core.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// A command to replicate, and the callback of the client that waits for it.
//
// The driver owns it from propose() on. Either it reaches the state machine with its committed
// entry, or failed() is called once. The driver chooses the thread for both.
class Proposal {
 public:
  virtual ~Proposal() = default;

  // The data of the log entry. Must not change during the proposal's life.
  [[nodiscard]] virtual BytesView data() const = 0;

  // Its entry is committed and about to reach the state machine. Called on the driver's thread.
  virtual void committed() {}

  // The proposal will not reach the state machine. kUnknown: its entry may still be committed and
  // applied, without the proposal. Any other code: it never will be.
  virtual void failed(const Status& why) = 0;

  // The entry is committed, but this node cannot apply it for now.
  virtual void not_applied_yet(const std::string& why) { failed({Code::kUnknown, why}); }

  // Whether the calling thread created it.
  [[nodiscard]] bool is_of_this_thread() const { return creator_ == std::this_thread::get_id(); }

 private:
  const std::thread::id creator_ = std::this_thread::get_id();
};

// A committed entry on its way to the state machine.
struct Committed {
  Index index;
  Term term;
  EntryKind kind = EntryKind::kNormal;
  std::unique_ptr<Proposal> proposal;  // if this node proposed the entry and still waits for it
  Bytes data;                          // empty if there is a proposal, which has the data
  // Only for membership changes: the members from this entry on, and the context of the change.
  Bytes conf_state;
  Bytes context;

  [[nodiscard]] BytesView payload() const { return proposal ? proposal->data() : data; }
};

// The state machine that the log drives. All calls but apply_inline() come from the driver's thread
// and must not block, except in restore().
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Takes the next entries, in order, to apply them in the background. Each step must be reported
  // with Driver::applied(). The driver limits the bytes of entries that are passed on but not
  // reported to Options::unapplied_bytes_max, which two entries may exceed.
  virtual void apply(std::vector<Committed> entries) = 0;

  // Inline commit: the calling thread is about to run the round for its own proposal, and offers to
  // apply that entry in place of the background. If this returns true, the thread must call
  // apply_inline() once it has released the turn.
  [[nodiscard]] virtual bool accept_inline() { return false; }
  // Waits a moment for the entry to be committed, and applies it, however long that takes. Leaves
  // it to the background if it comes later, or together with other entries.
  virtual void apply_inline() {}

  // Replaces everything, durably, with the content described by `snapshot`, which is already on
  // this node. Entries passed to apply() before are void. An error stops the driver.
  virtual Status restore(const Snapshot& snapshot) = 0;

  // A follower needs a newer snapshot than the last one taken.
  virtual void snapshot_wanted() = 0;

  // Why entries cannot be applied for now, such as a full disk; ok if they can.
  [[nodiscard]] virtual Status stalled() = 0;

  // Whether it still applies entries, but has no disk space for more data.
  [[nodiscard]] virtual bool is_disk_full() { return false; }
  // The disk space that applying an entry can take. UINT64_MAX: unknown.
  [[nodiscard]] virtual std::uint64_t free_bytes() { return UINT64_MAX; }

  // The role, term, leader or transfer state changed.
  virtual void status_changed(const Core::Status& status) = 0;
};

}  // namespace rqlite::raft
