#pragma once

#include <unistd.h>

#include <atomic>

#include "services/cdc/receiver.h"

namespace rqlite::cdc {

// Writes each request as a line.
//
// The reader may pause for any time; send() waits for it, until cancel(). What was written of a
// line by then, or before an error, stays: the next line begins on a new one.
class StandardOutput final : public Receiver {
 public:
  explicit StandardOutput(int descriptor = STDOUT_FILENO) : descriptor_(descriptor) {}

  Status send(const Bytes& body) override;
  void cancel() override { is_cancelled_ = true; }

 private:
  const int descriptor_;
  bool is_in_line_ = false;  // used by send()
  std::atomic<bool> is_cancelled_{false};
};

}  // namespace rqlite::cdc
