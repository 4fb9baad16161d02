#include "common/net/message.h"

#include "common/net/event_stream.h"

namespace rqlite::net {

Response Response::text(int status, std::string message) {
  message += '\n';
  return {status, kTextType, {{"X-Content-Type-Options", "nosniff"}}, std::move(message)};
}

void Reply::send_events(Response /*head*/, std::shared_ptr<EventStream> events) { events->close(); }

}  // namespace rqlite::net
