#include "storage/snapshot/pace.h"

#include <algorithm>
#include <numbers>
#include <utility>

#include "common/base/check.h"

namespace rqlite::snapshot {
namespace {

// Until the first run has shown the disk's speed.
constexpr std::uint64_t kAssumedBytesPerSecond = 200 << 20;

double ratio(std::uint64_t part, std::uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(whole);
}

}  // namespace

void Pace::begin_run(TimePoint now, std::uint64_t bytes, std::uint64_t spare_bytes) {
  // A smaller run may take as long as the one before: much of its time goes to syncs.
  expected_ = bytes_ == 0 ? Seconds(ratio(bytes, kAssumedBytesPerSecond))
                          : Seconds(now - began_) * std::max(1.0, ratio(bytes, bytes_));
  began_ = resume_at_ = now;
  bytes_ = bytes;
  allowed_bytes_ = std::max(spare_bytes, (bytes + 1) / 2);
  is_tight_ = spare_bytes <= bytes / 2;
  written_ = 0;
}

TimePoint Pace::note_written(TimePoint now, std::uint64_t written, bool is_wal_too_large) {
  CHECK(written >= written_);
  const double share = ratio(written - std::exchange(written_, written), allowed_bytes_);
  // By the time t, that adds up to log2(1 + t / expected) times the allowed bytes.
  const Seconds pause = (expected_ + (now - began_)) * std::numbers::ln2 * share;
  resume_at_ += std::chrono::duration_cast<Nanos>(
      is_wal_too_large ? pause : std::min<Seconds>(pause, kPauseMax));
  return resume_at_;
}

}  // namespace rqlite::snapshot
