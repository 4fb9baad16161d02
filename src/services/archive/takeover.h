#pragma once

#include <chrono>
#include <vector>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "services/archive/bucket.h"
#include "services/archive/handover_folder.h"

namespace rqlite::archive {

// A new cluster's part of a handover, until it has its data. handover.h has the rest.
//
// It stores the owner, and then waits until the markers of other clusters are gone. It alone may
// stop waiting for a silent node, because otherwise nothing could follow a crash. It then leaves a
// note for that node, before the restore begins. So a node that finds no note after it has archived
// its writes knows that the new cluster has them.
//
// Has no thread; not thread-safe. Calls block.
class Takeover {
 public:
  // A node is silent if its marker or its heartbeat has not changed for so long.
  static constexpr Nanos kSilentAfter = std::chrono::seconds(10);
  // A new node changes its heartbeat this often, and one that is handing over its marker.
  static constexpr Nanos kBeatEvery = std::chrono::seconds(3);

  // The bucket's storage and `clock` must outlive *this.
  Takeover(const Bucket& bucket, NodeNames names, const Clock& clock);

  // kInvalid: the storage is another database's. Changes nothing.
  Status check_database();
  // Checks that, becomes the owner, and waits for the nodes of other clusters. Also ok if another
  // cluster takes over meanwhile, which Handover then finds.
  Status take(Sleeper& sleeper, Nanos timeout);
  // Call this often during the restore, so that the cluster before does not take the storage back.
  Status keep_heartbeat();

 private:
  using Entries = std::vector<HandoverFolder::Entry>;

  Status claim();
  // The markers of other clusters; none if this one is no longer the owner.
  Result<Entries> awaited_markers();
  Status give_up_on(const Entries& markers);
  // Removes what failed starts have left, and old notes. An object that stays does no harm.
  void tidy_up();

  const Bucket bucket_;
  HandoverFolder folder_;
  const NodeNames names_;
  const Clock& clock_;
  TimePoint next_heartbeat_;
};

}  // namespace rqlite::archive
