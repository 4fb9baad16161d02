#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite::monitoring {

// A node's metrics at one time.
struct Sample {
  // In whole milliseconds, so that a client can name the sample by its own timestamp.
  WallTime time;
  // The values of each section as a JSON object, by the section's name.
  std::map<std::string, Bytes, std::less<>> sections;
};
using Samples = std::vector<std::shared_ptr<const Sample>>;

// A JSON list of objects with `timestamp` and `values`. Without `sections`, it has all of them.
[[nodiscard]] Bytes to_json(const Samples& samples,
                            std::span<const std::string_view> sections = {});

// The samples of the last half hour, in memory.
//
// Thread-safe.
class SampleWindow {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::chrono::minutes kKept{30};

  // Also drops the samples that are too old now, and those that a clock which was set back has left
  // in the future.
  void add(Sample sample) EXCLUDES(mutex_);

  // The samples after `time`, the oldest first.
  [[nodiscard]] Samples since(WallTime time = {}) const EXCLUDES(mutex_);
  // The last sample up to `time`, or none.
  [[nodiscard]] Samples at(WallTime time) const EXCLUDES(mutex_);

  // The samples as text, for the next start. Its first line is the node's id, as a JSON string.
  // Each other line is a sample, with fields that tabs separate: the time in RFC 3339, and then the
  // name and the JSON of each section.
  [[nodiscard]] Bytes save(std::string_view node_id) const;
  // Adds the samples of such a text if the same node has saved it, up to the first damaged one.
  void restore(BytesView text, std::string_view node_id);

 private:
  mutable Mutex mutex_;
  std::deque<std::shared_ptr<const Sample>> samples_ GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace rqlite::monitoring
