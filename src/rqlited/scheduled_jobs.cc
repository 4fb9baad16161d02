#include "rqlited/scheduled_jobs.h"

#include <functional>
#include <memory>
#include <utility>

#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "common/json/mistakes.h"
#include "services/history/point.h"

namespace rqlite::rqlited {
namespace {

using JobState = jobs::Schedule::State;

Result<JobsFile::Shared> parse_jobs_file(const std::string& copies, const std::string& path,
                                         const Bytes& text) {
  Result<std::vector<jobs::Job>> all = jobs::parse_jobs(text, copies);
  if (!all.ok()) return mistakes_in(path, all.error());
  return std::make_shared<const std::vector<jobs::Job>>(*std::move(all));
}

std::string time_or_nothing(std::optional<WallTime> time) {
  return time ? format_unix_milliseconds(unix_milliseconds_of(*time)) : "";
}

}  // namespace

ScheduledJobs::ScheduledJobs(const std::string& path, const std::string& copies, const Clock& clock,
                             ReloadStates& states)
    : runner_(clock) {
  if (path.empty()) return;
  file_.emplace(ReloadedKind{"list of jobs", "jobs"}, std::bind_front(parse_jobs_file, copies),
                path, posix_file_system(), clock, states);
}

Status ScheduledJobs::open() {
  if (!file_) return {};
  const Result<JobsFile::Shared> all = file_->open();
  if (all.ok()) runner_.set_jobs(**all);
  return all.status().with_context("failed to read -jobs");
}

void ScheduledJobs::reload() {
  if (const auto all = file_ ? file_->look(/*is_asked=*/true) : nullptr) runner_.set_jobs(*all);
}

void ScheduledJobs::start(replica::Store& store, requests::Requests& requests) {
  if (file_) runner_.start(store, requests);
}

void ScheduledJobs::add_to(json::JsonTree& tree) const {
  for (const JobState& each : runner_.states()) {
    json::JsonTree& status = tree["jobs"][each.job.name];
    status["every"] = format_duration(each.job.every);
    status["next_due"] = time_or_nothing(each.next_due);
    status["last_success"] = time_or_nothing(each.last_success);
    status["rows"] = each.last_rows;
    status["error"] = each.error;
    status["warning"] = each.mistake.empty() && each.is_behind ? jobs::kIsBehind : each.mistake;
  }
}

void ScheduledJobs::add_to(monitoring::MetricsText& text) const {
  const std::vector<JobState> states = runner_.states();
  if (states.empty()) return;
  const auto add_samples = [&](const auto& value_of) {
    // Prometheus keeps the label "job" for itself.
    for (const JobState& each : states)
      text.sample(value_of(each), "name=\"" + each.job.name + '"');
  };
  const auto unix_time = [](std::optional<WallTime> time) {
    return time.value_or(WallTime()).time_since_epoch();
  };
  text.gauge("rqlite_job_last_due_timestamp_seconds",
             "Unix time at which the job was last due since this node read it, or 0.");
  add_samples([&](const JobState& each) { return unix_time(each.last_due); });
  text.gauge("rqlite_job_last_success_timestamp_seconds",
             "Unix time of the job's last successful run on this node, or 0.");
  add_samples([&](const JobState& each) { return unix_time(each.last_success); });
  text.gauge("rqlite_job_behind", "1 while the job still repeats although it is due again.");
  add_samples([](const JobState& each) { return std::uint64_t{each.is_behind}; });
  text.counter("rqlite_job_rows_total", "Rows that the job's runs on this node have changed.");
  add_samples([](const JobState& each) { return each.rows; });
  text.counter("rqlite_job_failures_total", "Failed runs of the job on this node.");
  add_samples([](const JobState& each) { return each.failures; });
}

}  // namespace rqlite::rqlited
