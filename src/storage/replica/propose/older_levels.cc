#include "storage/replica/propose/older_levels.h"

#include <cstddef>

#include "storage/command/level.h"

namespace rqlite::replica {
namespace {

// Other writes may keep changing what a measured request needs. Its last entry then decides.
constexpr int kDeferralsMax = 8;
// The log keeps a segment of this size in reserve.
constexpr std::size_t kSpareSegmentBytes = 16 << 20;

}  // namespace

bool lacks_budget(std::uint32_t level, const Resources& resources) {
  return !command::has_budgets(level) && resources.write_timeout > Nanos(0);
}

WritePlan plan_below_level_six(WritePlan plan, const Resources& resources,
                               const WriteFacts& write) {
  command::Header& header = plan.header;
  const bool is_fifth = command::has_tentative_entries(header.level);
  const bool is_full = resources.takes_no_rows();
  const bool is_short = resources.is_short_of_space(write.bytes);
  // A hold ends with its entry, so other writes would overtake a second one.
  header.is_tentative =
      is_fifth && is_short && !write.holds_gate && write.deferrals < kDeferralsMax;
  // The requests of a queue's batch may have different users.
  if (command::has_budgets(header.level) && write.user_limit > Nanos(0) &&
      (!write.is_queued || write.deferrals > 0)) {
    const std::uint64_t steps = resources.steps_for(write.user_limit, write.bytes);
    if (header.budget.steps == 0 || steps < header.budget.steps) header.budget.steps = steps;
  }
  const bool may_not_fit = header.is_tentative ? resources.is_large(write.bytes) : is_short;
  if (is_full || may_not_fit || write.deferrals > 0 || lacks_budget(header.level, resources)) {
    // For the WAL before the write's apply round, for the earlier entries of that round, and for
    // the log.
    const std::uint64_t reserved = (is_fifth ? 2 : 1) * resources.wal_bytes_max() +
                                   (write.bytes < kSpareSegmentBytes ? 0 : write.bytes);
    plan.disk = {reserved, is_full, !is_full || !is_fifth || write.only_deletes,
                 resources.follower_free_bytes};
  }
  if (plan.disk || write.timeout > Nanos(0)) plan.step = WritePlan::Step::kPreflight;
  return plan;
}

}  // namespace rqlite::replica
