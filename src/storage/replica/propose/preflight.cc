#include "storage/replica/propose/preflight.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string_view>

#include "common/base/check.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/execution/group_apply.h"
#include "storage/execution/request_runner.h"
#include "storage/execution/user_scope.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/propose/older_levels.h"

namespace rqlite::replica {
namespace {

using execution::Purpose;
using execution::RunAhead;

// More than all members have in flight.
constexpr std::size_t kBatchesMax = 256;

bool runs_in_transaction(execution::Writer& writer, BytesView request) {
  return execution::RequestRunner(writer, Purpose::kTrial).runs_in_transaction(request);
}

// Whether a statement has a loop or a trigger, as SQLite compiles it, or does not compile yet. All
// other statements change one row at most.
bool has_loop(execution::Writer& writer, const command::Header& header, BytesView request,
              bool counts_reads) {
  if (!writer.set_up_for(header).ok()) return true;
  writer.connection().meter().start(header.budget);  // which limits preparing
  // To prepare a PRAGMA would run it.
  if (!runs_in_transaction(writer, request)) return true;
  command::RequestReader reader(request);
  const execution::UserScope user(writer.connection(), writer.cache(), reader.user());
  while (reader.next_text()) {
    sqlite::StatementCache::Entry* cached = writer.cache().find(reader.sql());
    sqlite::Statement uncached;
    sqlite::Statement& statement = cached != nullptr ? cached->statement : uncached;
    if (!statement.has_value()) {
      sqlite::Error error;
      std::string_view sql = reader.sql();
      statement = writer.connection().prepare(sql, cached != nullptr, error);
      if (!error.ok()) return true;
    }
    if (statement.has_value() && (counts_reads || !statement.is_read_only()) &&
        statement.has_loop()) {
      return true;
    }
  }
  return false;
}

}  // namespace

Status Preflight::run(Machine& machine, DeferredWrite& write, WritePlan& plan,
                      const Resources& resources, TimePoint deadline) {
  command::Header& header = plan.header;
  CHECK(!command::has_open_entries(header.level) || plan.step == WritePlan::Step::kScreen);
  // Do not run a repetition: its outcome would say nothing about the first copy.
  if (write.origin && machine.has_applied(*write.origin)) return {};
  if (deadline != TimePoint::max())
    RETURN_IF_ERROR(leave_out_what_is_slow(machine, header, write.batch, deadline));
  const std::optional<command::Command> batch = command::decode_command(write.batch);
  if (!plan.disk || !batch) return {};
  const std::vector<BytesView>& requests = batch->requests;

  const auto before = std::ranges::find_if(batches_, [&](const Measured& each) {
    return each.place == write.place && each.refusals.size() == requests.size();
  });
  Measured found = before == batches_.end() ? Measured{write.place} : *before;
  while (found.refusals.size() < requests.size()) {
    RETURN_IF_ERROR(measure(machine, plan, resources, write.batch.size(),
                            requests[found.refusals.size()], found));
  }
  if (write.place && before == batches_.end() && !command::has_tentative_entries(header.level)) {
    if (batches_.size() == kBatchesMax) batches_.pop_front();
    batches_.push_back({found.place, found.refusals, found.disk_bytes});
  }
  if (found.disk_bytes != 0 && command::has_budgets(header.level)) {
    header.budget = header.budget.without_estimates();
    // The budget is also that of the requests that have not run.
    header.budget.disk_bytes =
        std::max(found.disk_bytes, requests.size() > 1 ? least_disk_budget(write.batch.size()) : 0);
    if (header.is_tentative) header.spare_bytes = found.spare_bytes;
  }
  if (std::ranges::all_of(found.refusals, &std::string::empty)) return {};
  Bytes changed;
  for (std::size_t i = 0; i < requests.size(); i++) {
    if (found.refusals[i].empty()) {
      command::append_request(changed, requests[i]);
    } else {
      changed += command::refused_request(found.refusals[i]);
    }
  }
  write.batch = std::move(changed);
  return {};
}

Status Preflight::leave_out_what_is_slow(Machine& machine, command::Header header, Bytes& batch,
                                         TimePoint deadline) const {
  const BytesView request = command::first_request(batch);
  if (machine.has_applied(request)) return {};
  const Result<execution::Writer*> writer = machine.writer().for_preflights();
  if (!writer.ok()) return writer.error();
  const auto is_late = [&] { return clock_.now() >= deadline; };
  if (is_late()) return too_late_to_begin();
  // Members of earlier releases cannot leave out the statements of other requests.
  if (!runs_in_transaction(**writer, request))
    return invalid("db_timeout needs statements that run in a transaction, each on its own");
  // The estimates may be dropped afterwards, so they must not end a slow statement here.
  header.budget = header.budget.without_estimates();
  std::optional<std::size_t> finished;
  RETURN_IF_ERROR(
      try_out(**writer, Purpose::kTiming, header, request, is_late, [&](const RunAhead& run) {
        if (run.end == RunAhead::End::kStopped) finished = run.statements;
        return run.end == RunAhead::End::kDiskFull ? does_not_fit(false) : Status();
      }));
  if (finished) batch = command::limited_to(batch, *finished);
  return {};
}

Status Preflight::measure(Machine& machine, const WritePlan& plan, const Resources& resources,
                          std::size_t batch_bytes, BytesView request, Measured& to) const {
  std::string& refusal = to.refusals.emplace_back();
  if (machine.has_applied(request)) return {};
  const Result<execution::Writer*> writer = machine.writer().for_preflights();
  if (!writer.ok()) return writer.error();
  command::Header header = plan.header;
  const bool enforces_budget = lacks_budget(header.level, resources);
  header.budget =
      (enforces_budget ? resources.budget_for(batch_bytes) : header.budget).for_measuring();
  if (header.is_tentative) header.spare_bytes = 0;  // so it runs alone, as its entry will
  // The budget bounds a single row.
  const bool is_bounded =
      !resources.is_short_of_space(batch_bytes) ||
      (!resources.is_large(request.size()) && command::RequestReader(request).count_up_to(2) < 2);
  if (!command::has_tentative_entries(header.level) && is_bounded &&
      !has_loop(**writer, header, request, /*counts_reads=*/enforces_budget)) {
    return {};
  }
  const Result<std::uint64_t> page_bytes = (*writer)->connection().page_bytes();
  if (!page_bytes.ok()) return page_bytes.error();
  // No checkpoint comes between the requests of a batch, but its WAL keeps each page only once.
  DiskWatch::Terms terms = *plan.disk;
  terms.reserved_bytes += to.pages.size() * *page_bytes;
  DiskWatch disk(measure_, clock_, terms);
  const auto inspect = [&](const RunAhead& run) -> Status {
    const Result<std::uint64_t> spare = disk.spare_bytes(run);
    if (!spare.ok()) {
      // A queue would send it again and again, although its other requests may fit.
      if (to.place) refusal = spare.error().text();
      return to.place ? Status() : spare.error();
    }
    // From level 4 on, the members stop the request themselves, and keep its earlier statements.
    if (enforces_budget) refusal = run.error;
    to.spare_bytes = *spare;
    to.disk_bytes = std::max(to.disk_bytes, run.counted_bytes + *spare + 1);  // 0 means no limit
    if (run.end != RunAhead::End::kFinished) return {};
    std::ranges::copy((*writer)->written_pages(), std::back_inserter(to.pages));
    std::ranges::sort(to.pages);
    to.pages.erase(std::unique(to.pages.begin(), to.pages.end()), to.pages.end());
    return {};
  };
  return try_out(
      **writer, Purpose::kTrial, header, request, [&] { return !disk.has_free_space(); }, inspect);
}

Status Preflight::try_out(execution::Writer& writer, Purpose purpose, const command::Header& header,
                          BytesView request, const std::function<bool()>& must_stop,
                          const std::function<Status(const RunAhead&)>& inspect) const {
  dedup::ClientSessions no_outcomes;
  execution::GroupApply apply(writer, no_outcomes, {.purpose = purpose});
  const command::Command entry{header, {}, std::nullopt, std::nullopt, {request}};
  const Result<RunAhead> run =
      apply.run_ahead(entry, false, [&] { return must_stop() || !leads_().ok(); });
  if (!run.ok()) {
    if (writer.is_open()) writer.close();  // it may still hold commits
    return {Code::kUnavailable, run.error().text()};
  }
  Status status = leads_();
  if (writer.running().is_interrupted()) status = {Code::kUnavailable, "interrupted"};
  if (run->end == RunAhead::End::kTrouble) status = {Code::kUnavailable, run->error};
  if (status.ok()) status = inspect(*run);
  RETURN_IF_ERROR(apply.undo_run_ahead());
  return status;
}

}  // namespace rqlite::replica
