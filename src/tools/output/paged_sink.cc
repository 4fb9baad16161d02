#include "tools/output/paged_sink.h"

#include <algorithm>
#include <utility>

#include "tools/terminal/printable.h"

namespace rqlite::output {

PagedSink::PagedSink(TextSink& terminal, terminal::ScreenSize screen, StartPager start_pager)
    : terminal_(terminal), screen_(screen), start_pager_(std::move(start_pager)) {}

PagedSink::~PagedSink() {
  if (!held_back_.empty()) terminal_.write(held_back_);
}

void PagedSink::write(std::string_view text) {
  if (!is_decided_) {
    held_back_ += text;
    measure(text);
    // The prompt needs a line, too.
    if (lines_ < screen_.lines && widest_ <= screen_.columns) return;
    is_decided_ = true;
    pager_ = start_pager_();
    return write(std::exchange(held_back_, {}));
  }
  if (!pager_) return terminal_.write(text);
  if (!has_left_) has_left_ = !pager_->write(text);
}

void PagedSink::measure(std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    widest_ = std::max(widest_, terminal::columns_of(line));
    if (line.size() < text.size()) lines_++;
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
}

}  // namespace rqlite::output
