#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/command/command.h"
#include "storage/execution/scrub_reader.h"
#include "storage/raft/types.h"
#include "storage/replica/consensus.h"
#include "storage/replica/damage.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/write.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

class Proposer;

// This node's part in a scrub: computes digests of its rows, and has its database replaced if they
// differ from those of the other members.
//
// Threads: any. Callbacks run on the store's threads and must not block.
class Integrity {
 public:
  // Borrowed from the store, which says what remains usable after it has closed.
  struct Parts {
    Proposer& proposer;
    Consensus& consensus;
    ClusterView& view;
    execution::ScrubReader& scrub_reader;
    snapshot::Snapshotter& snapshotter;
    Damage& damage;
    snapshot::Observer* observer;  // may be null
  };
  explicit Integrity(const Parts& parts) : parts_(parts) {}

  // Makes each member compute a digest of some rows as of the same entry. when_scrubbed() returns
  // this node's digest.
  void scrub(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback);
  void when_scrubbed(raft::Index at, execution::ScrubReader::Then then) {
    parts_.scrub_reader.when_read(at, std::move(then));
  }
  // Reports that these tables differ from those of the other members, which have a majority without
  // this node. As a follower it requests a snapshot that replaces all its data, and serves only
  // reads of level none until then.
  void replace_damaged(std::vector<std::string> tables);
  [[nodiscard]] bool awaits_replacement() const { return parts_.damage.is_known(); }
  // The two ways in which a suspicion ends; see Damage.
  void replace_suspect();
  void trust() { parts_.damage.set_suspect(false); }
  // Requests a snapshot while the database is corrupt. The store calls this periodically.
  void repair();

 private:
  const Parts parts_;
};

}  // namespace rqlite::replica
