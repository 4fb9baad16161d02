#pragma once

#include <atomic>
#include <memory>

#include "common/net/message.h"

namespace rqlite::net {

// Returns a flag that any thread may read, and that is set if the client disconnects before the
// response. Uses Reply::on_gone(), so call it on the connection's thread.
inline std::shared_ptr<const std::atomic<bool>> watch_client(Reply& reply) {
  auto is_gone = std::make_shared<std::atomic<bool>>(false);
  reply.on_gone([is_gone] { *is_gone = true; });
  return is_gone;
}

}  // namespace rqlite::net
