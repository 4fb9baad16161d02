#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "deployments/container.h"
#include "deployments/ledger.h"
#include "deployments/sim_bucket.h"

namespace rqlite::deployments {

// One history: random events, the end of all faults, and a last restore. Besides what Ledger
// checks, a container must then take writes. Only after a crash or a fault may that need the
// runbook of RqliteNotReady.
//
// Needs the scheduler, and must never be destroyed.
class Deployment {
 public:
  // `locks`: as in Container::Setup.
  Deployment(std::uint64_t seed, std::string locks);

  // Returns if all holds. Otherwise, see fail().
  void run();
  // Call this with each line of all logs.
  void on_log(std::string_view line);

 private:
  Container& start(Volume& volume);
  Container& start_empty() { return start(volumes_.emplace_back()); }
  void take_random_step();
  void bring_back();
  void disturb(Container& container);
  void cut_off(Container& container);
  void end_faults();
  // Returns the container that then takes writes.
  Container& end_outage();
  void follow_runbook();
  // Returns whether a restore has asked for that.
  bool remove_undecided_backup();
  // Null if none takes writes within `time`.
  Container* await_writer(Nanos time);
  void stop(Container& container);
  [[nodiscard]] std::vector<Container*> alive();

  Random random_;
  const std::string locks_;
  // What this history has, so that some are free of each kind.
  const bool has_crashes_ = random_.chance(0.6);
  const bool has_pauses_ = random_.chance(0.4);
  const bool has_bad_links_ = random_.chance(0.7);
  const bool prunes_soon_ = random_.chance(0.3);
  const bool has_archive_ = random_.chance(0.65);
  const bool has_timestamps_ = has_archive_ || random_.chance(0.5);

  SimBucket bucket_{random_, random_.chance(0.5) ? Provider::kAmazon : Provider::kGoogle};
  std::deque<Volume> volumes_;
  std::deque<Container> containers_;
  Ledger ledger_{containers_};
  std::string undecided_backup_;  // a side backup that has failed a restore
  bool was_disturbed_ = false;
  bool are_faults_over_ = false;
};

}  // namespace rqlite::deployments
