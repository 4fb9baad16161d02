#include "simulation/sim_jobs.h"

#include <fmt/format.h>

#include <chrono>
#include <numeric>
#include <sstream>
#include <string_view>
#include <utility>

#include "services/jobs/runner.h"
#include "simulation/sim_clients.h"

namespace rqlite::simulation {
namespace {

std::vector<jobs::Job> rollup_and_merge() {
  constexpr std::string_view kAdd =
      "ON CONFLICT DO UPDATE SET count = count + excluded.count, total = total + excluded.total, "
      "last_id = excluded.last_id";
  constexpr std::string_view kNewRows =
      "SELECT * FROM w WHERE id > (SELECT coalesce(max(last_id), 0) FROM sums) ORDER BY id LIMIT "
      "60";
  constexpr std::string_view kOldSums =
      "FROM sums WHERE part >= 0 AND part < (SELECT max(part) FROM sums)";
  return *jobs::parse_jobs(fmt::format(
      R"([{{"name": "rollup", "every": "1s", "repeat": true, "sql":
            "INSERT INTO sums SELECT id / 25, count(*), sum(seq), max(id) FROM ({1}) GROUP BY 1 {0}"}},
          {{"name": "merge", "every": "2s", "sql":
            ["INSERT INTO sums SELECT -1, count, total, 0 {2} {0}", "DELETE {2}"]}}])",
      kAdd, kNewRows, kOldSums));
}

Result<std::uint64_t> rows_of_run(const Result<replica::Applied>& run) {
  if (!run.ok()) return run.error();
  return jobs::changed_rows(run->results.front());
}

// Of the table sums: how many rows it has counted, and the total of their seq.
std::pair<std::uint64_t, std::uint64_t> counted_in(const std::string& content) {
  constexpr std::string_view kTable = "\nsums:\n";
  std::istringstream rows(content.substr(content.find(kTable) + kTable.size()));
  std::pair<std::uint64_t, std::uint64_t> all;
  std::int64_t part = 0;
  std::uint64_t count = 0, total = 0, last_id = 0;
  for (char bar = 0; rows >> part >> bar >> count >> bar >> total >> bar >> last_id >> bar;) {
    all.first += count;
    all.second += total;
  }
  return all;
}

}  // namespace

SimJobs::SimJobs(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& members)
    : world_(world), members_(members), jobs_(rollup_and_merge()) {}

void SimJobs::work() {
  for (const auto& node : members_) {
    if (!node->runs()) continue;
    std::shared_ptr<Runner>& runner = runners_[node->id()];
    if (!runner || runner->life != node->life()) {
      runner = std::make_shared<Runner>(Runner{node->life(), jobs::Schedule(world_.clock)});
      runner->schedule.set_jobs(jobs_);
    }
    if (!runner->run_began) run_next(*node, runner);
  }
}

void SimJobs::run_next(SimNode& node, const std::shared_ptr<Runner>& runner) {
  const std::optional<jobs::Schedule::State> next =
      runner->schedule.take_next(node.leads() && node.database().view().has_data().ok());
  if (!next) return;
  const jobs::Job* const job = &next->job;
  runner->run_began = world_.clock.now();
  auto end = [&world = world_, runner, name = job->name](const Result<replica::Applied>& run) {
    const Result<std::uint64_t> rows = rows_of_run(run);
    (rows.ok() ? world.figures.job_runs : world.figures.failed_job_runs)++;
    runner->schedule.note_runs(name, {rows.status(), rows.ok() ? *rows : 0, rows.ok() && *rows > 0,
                                      world.clock.now() - *runner->run_began});
    runner->run_began.reset();
  };
  node.proposer().write(
      {job->request, std::nullopt, std::nullopt, replica::on_outcome(std::move(end))});
}

void SimJobs::judge(const std::string& content) {
  for (const auto& node : members_) {
    const std::optional<TimePoint> began =
        node->runs() ? runners_.at(node->id())->run_began : std::nullopt;
    if (began && world_.clock.now() - *began > std::chrono::seconds(5)) {
      world_.checker.fail(fmt::format("a job's run on {} never ends", node->id().value()));
    }
  }
  const std::vector<std::uint64_t> rows = SimClients::rows_of(content);
  const auto [count, total] = counted_in(content);
  if (count != rows.size() || total != std::reduce(rows.begin(), rows.end())) {
    world_.checker.fail(fmt::format("the jobs have summed {} rows of {}", count, rows.size()));
  }
}

}  // namespace rqlite::simulation
