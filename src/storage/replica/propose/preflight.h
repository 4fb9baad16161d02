#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/execution/request_rules.h"
#include "storage/execution/run_ahead.h"
#include "storage/execution/writer.h"
#include "storage/replica/propose/deferred_write.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::replica {

class Machine;

// Runs a write on the leader before it is proposed, and undoes it. At any level, that is the step
// WritePlan::Step::kScreen, which measures whether a large write fits. older_levels.h lists what
// the levels without open entries learn from it.
//
// No stored data depends on a preflight. Other writes may come between it and its entry.
//
// Threads: that which applies entries, between two apply rounds.
class Preflight {
 public:
  // `measure` returns the resources as they are at that moment. An error of `leads` ends a run.
  // `clock` must outlive *this.
  Preflight(std::function<Resources()> measure, std::function<Status()> leads, const Clock& clock)
      : measure_(std::move(measure)), leads_(std::move(leads)), clock_(clock) {}

  // Leaves out the statements that are not over by `deadline`, replaces the estimates in the plan's
  // budget by what it has measured, and replaces requests that cannot be stored by ones that only
  // fail. An error is that of the whole write.
  Status run(Machine& machine, DeferredWrite& write, WritePlan& plan, const Resources& resources,
             TimePoint deadline);

 private:
  // What the measurement of a batch has found.
  struct Measured {
    std::optional<command::StreamPlace> place;
    std::vector<std::string> refusals = {};  // for each request; empty: there is none
    std::uint64_t disk_bytes = 0;            // a budget with which they pass; 0: none has run
    std::uint64_t spare_bytes = 0;
    std::vector<std::uint32_t> pages = {};  // that they have written: sorted, each once
  };

  // Runs the request as the members would, calls `inspect`, and undoes it.
  Status try_out(execution::Writer& writer, execution::Purpose purpose,
                 const command::Header& header, BytesView request,
                 const std::function<bool()>& must_stop,
                 const std::function<Status(const execution::RunAhead&)>& inspect) const;
  Status leave_out_what_is_slow(Machine& machine, command::Header header, Bytes& batch,
                                TimePoint deadline) const;
  // Adds the next request of the batch to `to`.
  Status measure(Machine& machine, const WritePlan& plan, const Resources& resources,
                 std::size_t batch_bytes, BytesView request, Measured& to) const;

  const std::function<Resources()> measure_;
  const std::function<Status()> leads_;
  const Clock& clock_;
  // Below level 5, a queue sends a batch again while the first copy is being measured.
  std::deque<Measured> batches_;
};

}  // namespace rqlite::replica
