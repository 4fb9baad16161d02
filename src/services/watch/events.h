#pragma once

#include <memory>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/json_text.h"
#include "common/net/event_stream.h"

namespace rqlite::watch {

// All that a live query sends, as server-sent events (HTML standard, section 9.2).

// Asks the client to reconnect one second after the stream has ended.
inline constexpr std::string_view kStreamStart = "retry: 1000\n\n";
// The last result still holds. EventSource passes on only an event that has the field `data`. That
// has no colon here, so programs that take each line with "data:" for a result do not see it.
inline constexpr std::string_view kAlive = "event: alive\ndata\n\n";
// Clients ignore it. It keeps proxies from closing an idle stream, and reveals dead clients.
inline constexpr std::string_view kComment = ":\n\n";

// `json` must be one line.
inline Bytes result_event(BytesView json) {
  constexpr std::string_view kField = "data: ";
  Bytes event;
  event.reserve(kField.size() + json.size() + 2);
  event.append(kField).append(json).append("\n\n");
  return event;
}

// The last event of a stream whose client should try again, perhaps on another node.
inline net::EventStream::Event unavailable_event(std::string_view reason) {
  Bytes event = "event: unavailable\ndata: {\"error\":";
  append_json_string(event, reason);
  return std::make_shared<const Bytes>(event + "}\n\n");
}

}  // namespace rqlite::watch
