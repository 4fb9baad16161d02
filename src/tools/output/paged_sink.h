#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "tools/output/text_sink.h"
#include "tools/terminal/pager.h"

namespace rqlite::output {

// Passes text on to the terminal if it fits the screen, and otherwise to a pager.
class PagedSink final : public TextSink {
 public:
  // Returns null if there is no pager.
  using StartPager = std::function<std::unique_ptr<terminal::Pager>()>;

  // `terminal` must outlive *this.
  PagedSink(TextSink& terminal, terminal::ScreenSize screen, StartPager start_pager);
  // Writes what was held back, or waits until the user leaves the pager.
  ~PagedSink() override;
  PagedSink(const PagedSink&) = delete;

  // Holds the text back until it is clear whether it fits.
  void write(std::string_view text) override;
  [[nodiscard]] bool wants_more() const override { return !has_left_; }

 private:
  void measure(std::string_view text);

  TextSink& terminal_;
  const terminal::ScreenSize screen_;
  const StartPager start_pager_;
  bool is_decided_ = false;
  std::string held_back_;
  std::size_t lines_ = 0;   // in held_back_
  std::size_t widest_ = 0;  // of these, in columns
  std::unique_ptr<terminal::Pager> pager_;
  bool has_left_ = false;  // the user, from the pager
};

}  // namespace rqlite::output
