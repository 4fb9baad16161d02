#include "storage/replica/propose/preflight.h"

#include <optional>

#include "storage/command/request.h"
#include "storage/execution/group_apply.h"
#include "storage/execution/run_ahead.h"
#include "storage/replica/apply/machine.h"

namespace rqlite::replica {

Status Preflight::run(Machine& machine, const DeferredWrite& write, const WritePlan& plan) const {
  using execution::RunAhead;
  const BytesView request = command::first_request(write.batch);
  // Do not run a repetition: its outcome would say nothing about the first copy.
  if ((write.origin && machine.has_applied(*write.origin)) || machine.has_applied(request))
    return {};
  const Result<execution::Writer*> opened = machine.writer().for_preflights();
  if (!opened.ok()) return opened.error();
  execution::Writer& writer = **opened;

  command::Command entry{plan.header, {}, std::nullopt, std::nullopt, {request}};
  entry.header.budget = entry.header.budget.for_measuring();
  DiskWatch disk(measure_, clock_, *plan.disk);
  dedup::ClientSessions no_outcomes;
  execution::GroupApply apply(writer, no_outcomes, {.purpose = execution::Purpose::kTrial});
  const Result<RunAhead> run =
      apply.run_ahead(entry, false, [&] { return !disk.has_free_space() || !leads_().ok(); });
  if (!run.ok()) {
    if (writer.is_open()) writer.close();  // it may still hold commits
    return {Code::kUnavailable, run.error().text()};
  }
  Status status = leads_();
  if (writer.running().is_interrupted()) status = {Code::kUnavailable, "interrupted"};
  if (run->end == RunAhead::End::kTrouble) status = {Code::kUnavailable, run->error};
  if (status.ok()) status = disk.check_fit(*run);
  RETURN_IF_ERROR(apply.undo_run_ahead());
  return status;
}

}  // namespace rqlite::replica
