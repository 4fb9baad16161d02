#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/worker.h"
#include "tools/output/text_sink.h"

namespace rqlite::output {

// Passes text on, in parts, to a sink whose reader may pause, such as a pipe into `less`.
//
// The caller goes at that reader's pace, but waits only so long for each part. The parts then
// gather in memory, slowly. Otherwise a node would give up the rest of the result.
//
// Threads: one calls the methods, and one of its own writes. The destructor waits for all parts.
class WriteBehindSink final : public TextSink {
 public:
  // Nothing else may use `to` while *this exists.
  WriteBehindSink(TextSink& to, Nanos wait_max) : to_(to), wait_max_(wait_max) {}

  void write(std::string_view text) override { part_ += text; }
  // Ends a part.
  void flush() override;
  [[nodiscard]] bool wants_more() const override { return wants_more_; }

 private:
  TextSink& to_;
  const Nanos wait_max_;
  std::string part_;
  std::optional<Awaited<bool>> last_part_;
  std::atomic<bool> wants_more_{true};
  Worker writer_{"output"};
};

}  // namespace rqlite::output
