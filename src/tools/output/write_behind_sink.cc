#include "tools/output/write_behind_sink.h"

#include <utility>

namespace rqlite::output {

void WriteBehindSink::flush() {
  // After the timeout, this part waits behind the last one.
  if (last_part_) (void)last_part_->wait_for(wait_max_);
  writer_.post([this, part = std::exchange(part_, {}), written = last_part_.emplace().taker()] {
    to_.write(part);
    wants_more_ = to_.wants_more();
    written(true);
  });
}

}  // namespace rqlite::output
