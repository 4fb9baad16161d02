#pragma once

#include <functional>
#include <utility>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "storage/replica/propose/deferred_write.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::replica {

class Machine;

// Measures whether a write fits on the disk, if it is too large to be refused in the log
// (WritePlan::Step::kScreen). The leader runs it before it is proposed, and undoes it.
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

  // Ok if the write fits. Precondition: it has one request, and `plan` has the terms of the disk.
  Status run(Machine& machine, const DeferredWrite& write, const WritePlan& plan) const;

 private:
  const std::function<Resources()> measure_;
  const std::function<Status()> leads_;
  const Clock& clock_;
};

}  // namespace rqlite::replica
