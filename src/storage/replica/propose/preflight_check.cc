#include "storage/replica/propose/preflight_check.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/execution/preflight.h"
#include "storage/replica/apply/machine.h"

namespace rqlite::replica {
namespace {

// More than all members have in flight.
constexpr std::size_t kCheckedBatchesMax = 256;

// The least budget of such a request exceeds the free space only on a disk that is full for all.
// Its entry then waits for space, or makes the leader step down.
constexpr std::size_t kSmallRequestBytes = 768 << 10;
// The log keeps a segment of this size in reserve.
constexpr std::size_t kSpareSegmentBytes = 16 << 20;

bool has_no_budget(const command::Header& header, const Resources& resources) {
  return !command::has_budgets(header.level) && resources.write_timeout > Nanos(0);
}

// Whether the least budget of a batch, which follows its size, is more than the disk has.
bool is_large_for(const Resources& resources, std::size_t batch_bytes) {
  return batch_bytes > kSmallRequestBytes &&
         resources.budget_for(batch_bytes).disk_bytes + batch_bytes > resources.free_bytes;
}

std::uint64_t log_growth_for(std::size_t batch_bytes) {
  return batch_bytes < kSpareSegmentBytes ? 0 : batch_bytes;
}

void add_pages(std::vector<std::uint32_t>& sorted, std::vector<std::uint32_t> more) {
  std::ranges::sort(more);
  more.erase(std::unique(more.begin(), more.end()), more.end());
  if (std::ranges::includes(sorted, more)) return;
  std::vector<std::uint32_t> all;
  std::ranges::set_union(sorted, more, std::back_inserter(all));
  sorted = std::move(all);
}

}  // namespace

Status PreflightCheck::measure_request(Machine& machine, command::Header& header,
                                       const Resources& resources, BytesView request,
                                       const std::function<Status()>& ended, Rows rows) const {
  if (machine.has_applied(request)) return {};
  const Result<execution::Writer*> writer = machine.writer().for_preflights();
  if (!writer.ok()) return writer.error();
  // For the WAL before the request's apply round, and for the earlier entries of that round.
  const std::uint64_t reserved = 2 * resources.wal_bytes_max() + log_growth_for(request.size());
  DiskWatch disk(measure_, (*writer)->clock(), reserved, rows);
  bool adds_rows = false;
  const Status fit = execution::Preflight(**writer).measure(
      request, header, [&] { return !disk.has_free_space() || !ended().ok(); },
      [&](std::uint64_t growth) {
        adds_rows = (*writer)->connection().meter().growth() > 0;
        return disk.spare_bytes(growth);
      });
  RETURN_IF_ERROR(ended());
  RETURN_IF_ERROR(disk.outcome(fit.code() != Code::kDiskFull, adds_rows));
  // The members will stop the request themselves, and keep its earlier statements.
  return fit.code() == Code::kTooLarge ? Status() : fit;
}

Status PreflightCheck::check_request(Machine& machine, command::Header& header,
                                     const Resources& resources, BytesView request,
                                     std::size_t batch_bytes, Pages& earlier,
                                     const std::function<Status()>& ended) const {
  const bool enforces_budget = has_no_budget(header, resources);
  using Loops = execution::Preflight::Loops;
  if (machine.has_applied(request)) return {};
  const Result<execution::Writer*> writer = machine.writer().for_preflights();
  if (!writer.ok()) return writer.error();
  execution::Preflight preflight(**writer);
  // The budget bounds a single row.
  const bool is_bounded = !is_large_for(resources, request.size()) &&
                          command::RequestReader(request).count_up_to(2) < 2;
  if ((is_bounded || !resources.is_short_of_space(batch_bytes)) &&
      !preflight.has_loop(request, header, enforces_budget ? Loops::kAll : Loops::kOfWrites)) {
    return {};
  }
  const Result<std::uint64_t> page_bytes = (*writer)->connection().page_bytes();
  if (!page_bytes.ok()) return page_bytes.error();
  // No checkpoint comes between the requests of a batch, but its WAL keeps each page only once.
  const std::uint64_t reserved =
      measure_().wal_bytes_max() + earlier.size() * *page_bytes + log_growth_for(batch_bytes);
  Pages written;
  const auto spare_bytes = [&](std::uint64_t growth) -> std::optional<std::uint64_t> {
    written = (*writer)->written_pages();
    const std::uint64_t free = measure_().free_bytes;
    return free < growth + reserved ? std::nullopt : std::optional(free - growth - reserved);
  };
  Status fit = preflight.check_fit(request, header, [&] { return !ended().ok(); }, spare_bytes);
  RETURN_IF_ERROR(ended());
  if (fit.code() != Code::kDiskFull) add_pages(earlier, std::move(written));
  // The members will stop the request themselves, and keep its earlier statements.
  if (fit.code() == Code::kTooLarge && !enforces_budget) return {};
  return fit;
}

bool PreflightCheck::is_needed(const command::Header& header, const Resources& resources,
                               std::size_t batch_bytes) {
  if (header.is_tentative) return is_large_for(resources, batch_bytes);
  return resources.is_short_of_space(batch_bytes) || has_no_budget(header, resources);
}

Status PreflightCheck::run(Machine& machine, command::Header& header, const Resources& resources,
                           const std::optional<command::StreamPlace>& place, Bytes& batch,
                           const std::function<Status()>& ended, Rows rows) {
  const std::optional<command::Command> decoded = command::decode_command(batch);
  if (!decoded) return {};
  const std::vector<BytesView>& requests = decoded->requests;
  const auto fails_alone = [&](const Status& fit) {
    return fit.code() == Code::kDiskFull && place && !resources.is_disk_full();
  };
  if (requests.size() == 1 && command::has_tentative_entries(header.level)) {
    Status fit = measure_request(machine, header, resources, requests.front(), ended, rows);
    if (!fails_alone(fit)) return fit;
    batch.clear();
    command::append_refused_request(batch, kDoesNotFit);
    return {};
  }
  const auto before = std::ranges::find_if(checked_, [&](const Checked& each) {
    return each.place == place && each.refusals.size() == requests.size();
  });
  Checked checked = before == checked_.end() ? Checked{place} : *before;
  Refusals& refusals = checked.refusals;
  command::Header bounded = header;
  if (has_no_budget(header, resources)) bounded.budget = resources.budget_for(batch.size());
  const sqlite::Budget estimated = bounded.budget;
  Pages written;
  while (refusals.size() < requests.size()) {
    Status fit = check_request(machine, bounded, resources, requests[refusals.size()], batch.size(),
                               written, ended);
    if (fails_alone(fit)) {
      refusals.emplace_back(kDoesNotFit);
    } else if (fit.ok() || fit.code() == Code::kTooLarge) {
      refusals.push_back(fit.text());
    } else {
      return fit;
    }
  }
  if (bounded.budget != estimated) checked.rewritten_bytes = bounded.budget.rewritten_bytes;
  if (const std::optional<std::uint64_t> measured = checked.rewritten_bytes) {
    header.budget.rewritten_bytes = std::min(header.budget.rewritten_bytes, *measured);
    header.budget.database_bytes = 0;
  }
  if (place && before == checked_.end()) {
    if (checked_.size() == kCheckedBatchesMax) checked_.pop_front();
    checked_.push_back(checked);
  }
  if (std::ranges::all_of(refusals, &std::string::empty)) return {};
  Bytes changed;
  for (std::size_t i = 0; i < requests.size(); i++) {
    if (refusals[i].empty()) {
      command::append_request(changed, requests[i]);
    } else {
      command::append_refused_request(changed, refusals[i]);
    }
  }
  batch = std::move(changed);
  return {};
}

}  // namespace rqlite::replica
