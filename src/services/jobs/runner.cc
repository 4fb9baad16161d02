#include "services/jobs/runner.h"

#include <fmt/format.h>

#include <string>

#include "common/base/log.h"
#include "services/requests/requests.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::jobs {

Result<std::uint64_t> changed_rows(const command::RequestResult& run) {
  if (!run.ok()) return invalid(std::string(run.first_error()));
  std::uint64_t rows = 0;
  for (const command::StatementResult& each : run.statements) {
    rows += static_cast<std::uint64_t>(each.rows_affected);
  }
  return rows;
}

Runner::Runner(const Clock& clock)
    : clock_(clock), pause_(std::make_shared<Pause>(clock)), schedule_(clock) {}

void Runner::set_jobs(const std::vector<Job>& jobs) {
  MutexLock lock(mutex_);
  schedule_.set_jobs(jobs);
}

void Runner::start(replica::ClusterMember& self, requests::Requests& requests) {
  thread_ = Thread("jobs", [this, &self, &requests] {
    while (pause_->sleep(run_next(self, requests))) {
      for (const std::string& line : failures_.take_lines(clock_.now())) log("store", "{}", line);
    }
  });
}

void Runner::stop() {
  pause_->stop();
  thread_.join();
}

std::vector<Schedule::State> Runner::states() const {
  MutexLock lock(mutex_);
  return schedule_.states();
}

Nanos Runner::run_next(replica::ClusterMember& self, requests::Requests& requests) {
  const bool leads = self.is_leader() && self.is_ready();
  std::optional<Job> job;
  {
    MutexLock lock(mutex_);
    job = schedule_.take_next(leads);
    if (!job) return schedule_.time_to_wait();
  }
  const TimePoint began = clock_.now();
  using Outcome = Result<requests::Requests::Response>;
  const Awaited<Outcome> awaited(pause_);
  requests.run_as_leader(job->request, job->timeout, awaited.taker());
  const std::optional<Outcome> outcome = awaited.wait_until(TimePoint::max());
  if (!outcome) return Nanos::zero();
  const Result<std::uint64_t> rows =
      outcome->ok() ? changed_rows((*outcome)->result) : outcome->error();
  if (!rows.ok()) failures_.count(fmt::format("{}: {}", job->name, rows.error().text()));
  MutexLock lock(mutex_);
  schedule_.note_run(job->name, clock_.now() - began, rows);
  return Nanos::zero();
}

}  // namespace rqlite::jobs
