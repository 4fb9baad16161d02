#include "storage/execution/stored_statements.h"

#include <fmt/format.h>

namespace rqlite::execution {

void StoredStatements::reach(std::size_t texts, Text text, std::uint32_t commits) {
  const bool is_part = text == Text::kGoesOn;
  const std::size_t number = texts + 1;
  if (commits != commits_) {
    if (!stored_.empty() && stored_.back().last >= ended_texts_) {
      stored_.back() = {stored_.back().first, number, is_part};
    } else {
      stored_.push_back({ended_texts_ + 1, number, is_part});
    }
  } else if (text != Text::kFailed && !stored_.empty() &&
             stored_.back().last == (is_part ? texts : number)) {
    stored_.back().is_part = false;
  }
  ended_texts_ = is_part ? texts : number;
  commits_ = commits;
}

std::string StoredStatements::to_text() const {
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
