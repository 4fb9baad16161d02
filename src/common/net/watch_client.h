#pragma once

#include <stop_token>

#include "common/net/message.h"

namespace rqlite::net {

// Returns a token that any thread may use, and that stops if the client disconnects before the
// response. Uses Reply::on_gone(), so call it on the connection's thread.
inline std::stop_token watch_client(Reply& reply) {
  std::stop_source gone;
  reply.on_gone([gone]() mutable { gone.request_stop(); });
  return gone.get_token();
}

}  // namespace rqlite::net
