#pragma once

#include "common/base/bytes.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// Carries messages between the members. It may lose, duplicate, delay and reorder them.
class Transport {
 public:
  virtual ~Transport() = default;

  // Does not block. `message` is valid only during the call. The outcome of sending a snapshot must
  // always be reported with Driver::report_snapshot(), even if the snapshot was lost: until then
  // the leader sends the follower no more entries.
  virtual void send(RaftId to, MessageKind kind, BytesView message) = 0;
};

}  // namespace rqlite::raft
