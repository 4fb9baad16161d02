#include "tools/output/event_reader.h"

#include <algorithm>
#include <utility>

#include "common/base/result.h"

namespace rqlite::output {

Status EventReader::read(std::string_view piece,
                         const std::function<Status(const Event&)>& on_event) {
  while (true) {
    const std::size_t end = piece.find('\n');
    line_ += piece.substr(0, end);
    if (event_.data.size() + line_.size() > bytes_max_) {
      return {Code::kTooLarge, "an event has more than " + std::to_string(bytes_max_) + " bytes"};
    }
    if (end == std::string_view::npos) return {};
    piece.remove_prefix(end + 1);
    if (line_.ends_with('\r')) line_.pop_back();
    if (!line_.empty()) {
      add_field(std::exchange(line_, {}));
    } else if (Event event = std::exchange(event_, {}); !event.data.empty()) {
      event.data.pop_back();
      RETURN_IF_ERROR(on_event(event));
    }
  }
}

void EventReader::add_field(std::string_view line) {
  const std::string_view name = line.substr(0, line.find(':'));
  std::string_view value = line.substr(std::min(name.size() + 1, line.size()));
  if (value.starts_with(' ')) value.remove_prefix(1);
  if (name == "event") event_.name = value;
  if (name == "data") event_.data.append(value).push_back('\n');
}

}  // namespace rqlite::output
