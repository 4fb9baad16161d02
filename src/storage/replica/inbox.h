#pragma once

#include <functional>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "storage/raft/types.h"
#include "storage/replica/consensus.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/replica/reads/staleness.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

class Applier;

// Takes the Raft messages and the snapshots that other members send to this node.
//
// Threads: any.
class Inbox {
 public:
  // Borrowed from the store, which says what remains usable after it has closed.
  struct Parts {
    Consensus& consensus;
    Applier& applier;
    ClusterView& view;
    AppliedIndex& applied;
    Staleness& staleness;
    snapshot::SetAside& set_aside;
    const Clock& clock;
  };
  explicit Inbox(const Parts& parts) : parts_(parts) {}

  // Processes a message from another member.
  void deliver(raft::RaftId from, Bytes message);
  // Notes what the message says of the leader, also if it is not delivered yet.
  void hear(raft::RaftId from, BytesView message);

  // Installs a received snapshot. `message` announced it. `done` is called on the Raft thread, with
  // whether the node continues from the snapshot; if not, the file is deleted. One at a time.
  void install(snapshot::ReceivedSnapshot received, BytesView message,
               std::function<void(bool)> done);
  // Makes the Raft core start from the received snapshot, with the message that `make` returns.
  void begin_with(snapshot::ReceivedSnapshot received, Consensus::MakeMessage make,
                  std::function<void(bool)> done);

 private:
  const Parts parts_;
};

}  // namespace rqlite::replica
