#pragma once

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "services/history/service.h"

namespace rqlite::replica {
class Store;
}

namespace rqlite::undo {

// Drops the staging tables that an undo has left behind. Looks for them when this node becomes the
// leader, and then every ten minutes. It drops them in a job, so no undo of this node runs
// meanwhile; that of an earlier leader cannot write any more.
//
// Threads: its own, `undo-sweep`, which the destructor ends.
class Sweeper {
 public:
  // All must outlive it and its jobs.
  Sweeper(replica::Store& store, history::Service& service, const Clock& clock);
  ~Sweeper() { pause_.stop(); }

 private:
  void run();
  // Returns false if it should be tried again.
  bool look();

  replica::Store& store_;
  history::Service& service_;
  const Clock& clock_;
  Pause pause_;
  Thread thread_;
};

}  // namespace rqlite::undo
