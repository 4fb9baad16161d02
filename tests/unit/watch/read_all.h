#pragma once

#include <string>

#include "common/net/event_stream.h"

namespace rqlite::watch {

// All that a client can read now, and "<end>" or "<cut>" if its stream has ended.
inline std::string read_all(net::EventStream& events) {
  using End = net::EventStream::End;
  std::string text;
  while (true) {
    const net::EventStream::Taken taken = events.take();
    text += taken.bytes;
    if (taken.end != End::kNotYet) return text + (taken.end == End::kFinished ? "<end>" : "<cut>");
    if (taken.bytes.empty()) return text;
  }
}

}  // namespace rqlite::watch
