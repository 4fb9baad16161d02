#pragma once

#include <atomic>
#include <cstdint>

#include "cluster/forwarding/counters.h"
#include "cluster/membership/counters.h"

namespace rqlite::port {

// Counts events between nodes since the start. Thread-safe.
struct Counters {
  using Count = std::atomic<std::uint64_t>;

  // Requests from other nodes, whether they succeeded or not.
  Count join_requests{0};
  Count notifications{0};
  Count meta_requests{0};
  Count meta_answers{0};
  Count unknown_routes{0};  // requests for unknown paths
  Count unauthorized{0};    // those that need a member, from another sender
  Count too_large{0};       // those that any node may send, with too large a body
  forwarding::CountByKind
      received;  // client requests that they forwarded; queued batches are writes

  Count meta_local{0};    // requests of this node about itself
  Count meta_retries{0};  // requests to other nodes that were sent again
  // Messages to members that could not be sent while this node led.
  Count failed_heartbeats{0};

  forwarding::Counters proxy;
  membership::Counters membership;
};

}  // namespace rqlite::port
