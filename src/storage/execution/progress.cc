#include "storage/execution/progress.h"

#include <fmt/format.h>

namespace rqlite::execution {

void Progress::reach(const Place& place, bool failed) {
  if (!writer_.connection().is_autocommit()) return;
  const std::uint32_t commits = writer_.connection().commits();
  if (commits != commits_) {
    const bool is_part = place.offset > 0;
    const std::size_t last = place.texts + (is_part ? 1 : 0);
    const bool continues = !stored_.empty() && stored_.back().last >= place_.texts;
    if (continues) {
      stored_.back() = {stored_.back().first, last, is_part};
    } else {
      stored_.push_back({place_.texts + 1, last, is_part});
    }
  } else if (!failed && !stored_.empty() && stored_.back().last == place.texts) {
    stored_.back().is_part = false;
  }
  place_ = place;
  mark_ = writer_.mark();
  commits_ = commits;
  captured_ = writer_.captured();
}

Status Progress::go_back() {
  if (const sqlite::Error error = writer_.connection().roll_back(); !error.ok()) {
    return sqlite::status_of(error, "roll back");
  }
  if (writer_.connection().commits() != commits_) {
    return {Code::kFailed, "part of a statement is committed"};
  }
  writer_.forget_captured_after(captured_);
  return writer_.go_back(mark_);
}

std::string Progress::stored() const {
  if (stored_.empty()) return "";
  const bool is_one = stored_.size() == 1 && stored_.front().first == stored_.front().last;
  std::string text = is_one ? ". Stored: statement" : ". Stored: statements";
  for (const Range& range : stored_) {
    const bool is_lone = range.first == range.last;
    text += &range == &stored_.front() ? " " : ", ";
    text +=
        is_lone ? std::to_string(range.first) : fmt::format("{} to {}", range.first, range.last);
    if (range.is_part) text += is_lone ? " (in part)" : " (the last one in part)";
  }
  return text;
}

}  // namespace rqlite::execution
