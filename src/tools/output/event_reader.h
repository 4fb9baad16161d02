#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "common/base/status.h"

namespace rqlite::output {

// Splits a stream into server-sent events. Skips comments, and fields other than those of Event.
// Lines end with LF or CRLF.
class EventReader {
 public:
  struct Event {
    std::string name;  // empty: it has none
    std::string data;
  };

  // `bytes_max` bounds an event's data, together with the current line.
  explicit EventReader(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Calls `on_event` for each event that `piece` completes. Returns its first error, or kTooLarge;
  // the stream cannot be read further then.
  Status read(std::string_view piece, const std::function<Status(const Event&)>& on_event);

 private:
  void add_field(std::string_view line);

  const std::size_t bytes_max_;
  std::string line_;
  Event event_;  // each line of its data still ends with LF
};

}  // namespace rqlite::output
