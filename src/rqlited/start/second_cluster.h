#pragma once

#include <functional>
#include <string>

#include "cluster/port/cluster.h"
#include "rqlited/flags/options.h"
#include "services/queue/write_queue.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {

// Ends a cluster that this node has founded by mistake: it had lost its disk, and was started like
// a new node before the other members of its cluster were. As soon as one of them connects:
//
//   state   what holds                                        next
//   alone   no other cluster counts this node as a member     ending
//   ending  the node takes no more writes, and is not ready   back, if there is no data; else kept
//   kept    the same; the log and /readyz say what to do      none
//   back    the node has to start again, to join its cluster  none
//
// A restart begins with "alone". A node to which others belong is left as it is, and so is one with
// data while the other cluster has no leader: it may be all that clients have.
//
// One thread. Blocks for seconds at most.
class SecondCluster {
 public:
  enum class State { kAlone, kEnding, kKept, kBack };

  // Call this often. All references must outlive the call only.
  State look(const Options& options, port::Cluster& cluster, replica::Store& store,
             queue::WriteQueue& queue, const std::function<bool()>& stop_is_wanted);

 private:
  void begin_to_end(const Options& options, port::Cluster& cluster, replica::Store& store,
                    queue::WriteQueue& queue, const std::function<bool()>& stop_is_wanted);
  void finish(const Options& options, replica::Store& store, queue::WriteQueue& queue);

  State state_ = State::kAlone;
  std::string member_;  // the address of the member that has connected
};

}  // namespace rqlite::rqlited
