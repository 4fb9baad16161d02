#include "services/jobs/runner.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "common/base/log.h"
#include "services/requests/requests.h"
#include "storage/execution/reader_pool.h"
#include "storage/replica/store.h"

namespace rqlite::jobs {

Result<std::uint64_t> changed_rows(const command::RequestResult& run) {
  if (!run.ok()) return invalid(std::string(run.first_error()));
  std::uint64_t rows = 0;
  for (const command::StatementResult& each : run.statements) {
    rows += static_cast<std::uint64_t>(each.rows_affected);
  }
  return rows;
}

namespace {

Status add_run(const command::RequestResult& run, Schedule::Outcome& to) {
  const Result<std::uint64_t> rows = changed_rows(run);
  if (!rows.ok()) return rows.error();
  to.runs++;
  to.rows += *rows;
  to.has_more &= *rows > 0;
  for (const command::StatementResult& each : run.statements)
    to.took += std::chrono::duration_cast<Nanos>(std::chrono::duration<double>(each.seconds));
  return {};
}

// SQLite would take a misspelt name in double quotes for a string, so that a condition could match
// all rows. The schema may have changed since the last check, unless no reader is free to tell.
Status check_may_run(const Schedule::State& state, replica::Database& database) {
  const std::optional<execution::ReaderPool::Reader> reader = database.try_reader();
  const std::string mistake =
      reader ? find_mistake(state.job, reader->connection()) : state.mistake;
  return mistake.empty() ? Status() : invalid(mistake);
}

}  // namespace

Runner::Runner(const Clock& clock)
    : clock_(clock), pause_(std::make_shared<Pause>(clock)), schedule_(clock) {}

void Runner::set_jobs(const std::vector<Job>& jobs) {
  MutexLock lock(mutex_);
  schedule_.set_jobs(jobs);
  check_at_ = {};
}

void Runner::check(replica::Database& database) {
  MutexLock lock(mutex_);
  if (clock_.now() < check_at_) return;
  const std::optional<execution::ReaderPool::Reader> reader = database.try_reader();
  if (!reader) return;
  check_at_ = clock_.now() + std::chrono::seconds(10);
  for (const Schedule::State& each : schedule_.states()) {
    const std::string mistake = find_mistake(each.job, reader->connection());
    if (schedule_.note_mistake(each.job.name, mistake) && !mistake.empty())
      warn("store", R"(job "{}": {})", each.job.name, mistake);
  }
}

void Runner::start(replica::Store& store, requests::Requests& requests) {
  thread_ = Thread("jobs", [this, &store, &requests] {
    while (pause_->sleep(run_next(store, requests))) {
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

Nanos Runner::run_next(replica::Store& store, requests::Requests& requests) {
  check(store.database());
  const bool leads = store.member().is_leader() && store.member().is_ready();
  std::optional<Schedule::State> next;
  {
    MutexLock lock(mutex_);
    next = schedule_.take_next(leads, store.written_before_term());
    if (!next) return schedule_.time_to_wait();
  }
  const Job& job = next->job;
  if (const Status allowed = check_may_run(*next, store.database()); !allowed.ok()) {
    finish(job, {.status = allowed, .runs = 0});
    return Nanos::zero();
  }
  const TimePoint began = clock_.now();
  const Nanos batches_before = store.time_of_batches();
  using Response = Result<requests::Requests::Response>;
  const Awaited<Response> first(pause_);
  requests.run_as_leader(job.request, job.timeout, first.taker());
  // Without an index, each run that finds no more rows would scan the whole table. A short write
  // gets the quick steps of a 16th of its timeout, so these get twice those that the last runs can
  // have made.
  const replica::WriteOptions extra{
      .timeout = std::min(job.timeout,
                          32 * std::max<Nanos>(next->run_took, std::chrono::microseconds(10))),
      .must_be_short = true};
  std::vector<Awaited<Result<replica::Applied>>> others;
  for (int i = 1; i < next->runs; i++)
    store.database().write_request(job.request, extra,
                                   replica::on_outcome(others.emplace_back(pause_).taker()));
  const std::optional<Response> response = first.wait_until(TimePoint::max());
  if (!response) return Nanos::zero();
  Schedule::Outcome outcome{.has_more = true, .runs = 0};
  outcome.status = response->ok() ? add_run((*response)->result, outcome) : response->error();
  for (const auto& other : others) {
    const std::optional<Result<replica::Applied>> run = other.wait_until(TimePoint::max());
    if (!run) return Nanos::zero();
    // The next first run reports an error that lasts.
    if (run->ok()) (void)add_run((*run)->results.front(), outcome);
  }
  outcome.elapsed = clock_.now() - began;
  outcome.batches_took = store.time_of_batches() - batches_before;
  finish(job, outcome);
  return Nanos::zero();
}

void Runner::finish(const Job& job, const Schedule::Outcome& outcome) {
  if (!outcome.status.ok()) failures_.count(fmt::format("{}: {}", job.name, outcome.status.text()));
  MutexLock lock(mutex_);
  if (schedule_.note_runs(job.name, outcome) && clock_.now() >= warn_at_) {
    warn_at_ = clock_.now() + std::chrono::minutes(10);
    warn("store", R"(job "{}": {})", job.name, kIsBehind);
  }
}

}  // namespace rqlite::jobs
