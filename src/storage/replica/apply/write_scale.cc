#include "storage/replica/apply/write_scale.h"

#include <algorithm>
#include <cmath>

namespace rqlite::replica {
namespace {

// Bytes of the WAL for each byte of an entry: appended rows need fewer than the first, and only
// statements with many rows more than the second.
constexpr std::uint64_t kAppendedFactor = 4;
constexpr std::uint64_t kScatteredFactorMax = 256;
// A smaller batch writes whole pages even for appended rows.
constexpr std::size_t kCountedEntryBytesMin = 4096;

// The sums are those of about this time.
constexpr double kFadingSeconds = 2;
constexpr double kHeavyScatteredBytes = 32 << 20;
// The sizes reach their limits with this much headroom: 8 MiB and 512 MiB.
constexpr std::uint64_t kHeadroomMax = std::uint64_t{8} << 30;

double in_seconds(Nanos time) { return std::chrono::duration<double>(time).count(); }

std::uint64_t at_most(double bytes, std::uint64_t limit) {
  return static_cast<std::uint64_t>(std::min(bytes, static_cast<double>(limit)));
}

}  // namespace

void WriteScale::note(const Batch& batch) {
  if (batch.entry_bytes < kCountedEntryBytesMin) return;
  const std::uint64_t written = std::min(batch.wal_bytes, kScatteredFactorMax * batch.entry_bytes);
  const auto scattered =
      static_cast<double>(written - std::min(written, kAppendedFactor * batch.entry_bytes));
  scattered_bytes_ += scattered;
  scattered_bytes_max_ = std::max(scattered_bytes_max_, scattered);
  entry_bytes_ += static_cast<double>(batch.entry_bytes);
  seconds_ += in_seconds(std::max(batch.took, Nanos(1)));
}

void WriteScale::update(TimePoint now) {
  if (!headroom_ || now < period_began_ + kPeriod) return;
  sizes_ = {};
  if (scattered_bytes_ >= kHeavyScatteredBytes) {
    const std::uint64_t headroom = std::min(headroom_(), kHeadroomMax);
    const double in_time = entry_bytes_ / seconds_ * in_seconds(kBatchTakesAtMost);
    sizes_ = {.batch_bytes = at_most(std::min(scattered_bytes_ / 16, in_time), headroom / 1024),
              .wal_bytes = at_most(16 * scattered_bytes_max_, headroom / 16)};
  }
  const double left =
      std::exp(-in_seconds(now - std::exchange(period_began_, now)) / kFadingSeconds);
  for (double* sum : {&scattered_bytes_, &scattered_bytes_max_, &entry_bytes_, &seconds_})
    *sum *= left;
}

}  // namespace rqlite::replica
