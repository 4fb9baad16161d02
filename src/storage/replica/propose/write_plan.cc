#include "storage/replica/propose/write_plan.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/sql/outline.h"
#include "storage/command/release.h"
#include "storage/command/request.h"
#include "storage/replica/write.h"

namespace rqlite::replica {
namespace {

using Step = WritePlan::Step;

// A shorter one is over before any request can begin.
constexpr std::chrono::microseconds kTimeoutMin{1};

// For WriteOptions::must_be_short. Twice the part that a first attempt gets, because of the commit.
constexpr int kShortPartOfTimeout = 8;

WritePlan refused(Status why) { return {.step = Step::kRefuse, .why = std::move(why)}; }

WritePlan split_at(std::uint64_t bytes) { return {.step = Step::kSplit, .part_bytes_max = bytes}; }

WritePlan screened(const command::Header& header, const Resources& resources, std::size_t bytes,
                   Nanos time_limit) {
  const bool is_full = resources.takes_no_rows();
  WritePlan plan{Step::kScreen,
                 header,
                 {{resources.wal_bytes_max(), is_full, !is_full, resources.follower_free_bytes}}};
  plan.header.budget = resources.budget_for(bytes);
  if (time_limit > Nanos(0)) plan.header.budget.steps = resources.steps_for(time_limit, bytes);
  return plan;
}

// A write needs an open entry if it may have to be stopped, or if only its real run can show
// whether it fits. A deferral would end a hold of the gate.
bool must_open(const Resources& resources, const WriteFacts& write) {
  return write.deferrals > 0 || write.was_long || write.holds_gate || resources.takes_no_rows() ||
         resources.is_large(write.bytes);
}

// While space is short, the members also defer quick writes whose worst case does not fit.
bool may_take_long(const Resources& resources, WriteFacts write) {
  if (resources.is_short_of_space(write.bytes)) write.deferrals = 0;
  return must_open(resources, write);
}

}  // namespace

WritePlan plan_write(const command::Header& header, const Resources& resources,
                     const WriteFacts& write) {
  WritePlan plan{.header = header};
  if (write.bytes == 0) return plan;
  if (header.level < command::kLevelServed)
    return refused(command::awaits_served_level(header.level));
  if (write.timeout > Nanos(0) && write.timeout < kTimeoutMin) return refused(too_late_to_begin());
  if (write.must_be_short && may_take_long(resources, write))
    return refused({Code::kUnavailable, "the write may take long"});
  const bool is_full = resources.takes_no_rows();
  if (is_full && write.is_queued) return refused({Code::kDiskFull, kOnlyReserveLeft});
  // No measurement includes the rows of those batches, and a follower knows only its own disk.
  if (write.bytes_ahead > 8 * resources.batch_bytes_max())
    return refused({Code::kUnavailable, "the batches in flight may need the free disk space"});
  const Nanos time_limit = lower_limit(write.timeout, write.user_limit);
  if (write.has_one_request &&
      !resources.log_can_take(write.bytes, write.only_deletes || write.is_screened)) {
    if (!write.is_queued && resources.log_can_take(write.bytes, /*may_use_reserve=*/true))
      return screened(header, resources, write.bytes, time_limit);
    return {.step = write.is_queued ? Step::kRefuseInLog : Step::kRefuse,
            .header = header,
            .why = is_full && !write.only_deletes ? Status(Code::kDiskFull, kOnlyReserveLeft)
                                                  : does_not_fit(is_full)};
  }
  if (write.is_queued && !write.has_one_request && write.bytes > resources.batch_bytes_max()) {
    return split_at(resources.batch_bytes_max());
  }
  plan.header.budget = resources.budget_for(write.bytes);
  if (plan.header.budget.disk_bytes != 0) plan.header.growth = resources.growth;

  const bool is_short = resources.is_short_of_space(write.bytes);
  // The requests of a queue's batch may have different users.
  const std::uint64_t first_steps =
      resources.first_steps(write.is_queued ? Nanos(0) : time_limit, write.bytes);
  if (!must_open(resources, write)) {
    plan.header.is_tentative = is_short;
    if (is_short) plan.header.budget.disk_bytes = resources.tentative_budget(write.bytes);
    plan.header.first_steps =
        write.must_be_short ? std::min(first_steps, Resources::kShortSteps) : first_steps;
    return plan;
  }
  if (!write.has_one_request) return split_at(0);
  plan.step = Step::kOpen;
  plan.header.is_open = true;
  plan.time_limit = write.must_be_short ? time_limit / kShortPartOfTimeout : time_limit;
  plan.long_from_steps = first_steps;
  // No budget counts captured changes.
  if (is_full || is_short || resources.captures_changes) {
    plan.header.budget = plan.header.budget.for_measuring();
    // A member may begin it with a WAL of this size.
    plan.disk = {resources.wal_bytes_max(), is_full, !is_full || write.only_deletes,
                 resources.follower_free_bytes};
  }
  return plan;
}

Nanos lower_limit(Nanos one, Nanos other) {
  if (other <= Nanos(0)) return one;
  return one > Nanos(0) ? std::min(one, other) : other;
}

bool only_deletes(BytesView request) {
  for (command::RequestReader reader(request); reader.next_text();) {
    if (!sql::only_deletes(reader.sql())) return false;
  }
  return true;
}

}  // namespace rqlite::replica
