#include "storage/replica/maintenance.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "storage/command/request.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::replica {

namespace {

using std::chrono::milliseconds;
using namespace std::chrono_literals;

// In the year 2255, before 64-bit nanoseconds overflow.
constexpr std::int64_t kMillisecondsMax = 9'000'000'000'000;

std::optional<WallTime> parse_time(std::string_view word) {
  const std::int64_t number = to_number<std::int64_t>(word).value_or(-1);
  if (number < 0 || number > kMillisecondsMax) return std::nullopt;
  return WallTime(milliseconds(number));
}

std::optional<MaintenanceTask> parse_task(std::string_view word) {
  for (const MaintenanceTask task : kMaintenanceTasks) {
    if (word == name_of(task)) return task;
  }
  return std::nullopt;
}

// Long enough for any use, and far below an overflow.
constexpr Nanos kIntervalMax = std::chrono::hours(24 * 365 * 50);

constexpr Nanos kRetryAfterFailure = 10min;
// While there is no leader, or this node is not ready.
constexpr Nanos kLookAgain = 1s;

}  // namespace

const char* name_of(MaintenanceTask task) {
  switch (task) {
    case MaintenanceTask::kVacuum:
      return "vacuum";
    case MaintenanceTask::kOptimize:
      return "optimize";
    case MaintenanceTask::kScrub:
      return "scrub";
  }
  return "";
}

Bytes encode_maintenance(const MaintenanceRecord& record) {
  Bytes text;
  for (const MaintenanceTask task : kMaintenanceTasks) {
    const std::optional<MaintenanceTimes>& times = record[task];
    if (!times) continue;
    text += fmt::format("{} {} {}\n", name_of(task), unix_milliseconds_of(times->since),
                        times->last ? std::to_string(unix_milliseconds_of(*times->last)) : "-");
  }
  return text;
}

std::optional<MaintenanceRecord> decode_maintenance(BytesView text) {
  if (!text.empty() && !text.ends_with('\n')) return std::nullopt;
  MaintenanceRecord record;
  while (!text.empty()) {
    std::string_view line = take_until(text, '\n');
    const std::optional<MaintenanceTask> task = parse_task(take_until(line, ' '));
    const std::optional<WallTime> since = parse_time(take_until(line, ' '));
    const std::optional<WallTime> last = parse_time(line);
    const bool fine = task && since && (last || line == "-") && !record[*task];
    if (!fine) return std::nullopt;
    record[*task] = MaintenanceTimes{*since, last};
  }
  return record;
}

MaintenanceSchedule::MaintenanceSchedule(Nanos interval, WallTime since, WallTime wall_now,
                                         TimePoint now)
    : interval_(std::min(interval, kIntervalMax)) {
  // Compare before subtracting: the difference of distant times could overflow.
  Nanos passed = Nanos::zero();
  if (since < wall_now) {
    passed = since + interval_ <= wall_now ? interval_ : Nanos(wall_now - since);
  }
  due_ = now + (interval_ - passed);
}

void MaintenanceSchedule::look_again(TimePoint now, Nanos pause) {
  due_ = now + std::min(interval_, pause);
}

Maintenance::Maintenance(const Options& options, FileSystem& files, std::string path,
                         const Clock& clock, MaintenanceTarget& target)
    : files_(files), path_(std::move(path)), clock_(clock), target_(target) {
  load(options);
  const bool any = std::max({options.vacuum_interval, options.optimize_interval,
                             options.scrub_interval}) > Nanos::zero();
  if (any) thread_ = Thread("maintenance", [this] { run(); });
}

void Maintenance::load(const Options& options) {
  MaintenanceRecord before;
  if (const Result<bool> exists = files_.exists(path_); exists.ok() && *exists) {
    const Result<Bytes> text = files_.read_file(path_);
    const auto read = text.ok() ? decode_maintenance(*text) : std::nullopt;
    if (read) {
      before = *read;
    } else {
      log("store", "cannot read {}, restarting the maintenance schedule", path_);
    }
  }
  const WallTime now = clock_.wall_now();
  MaintenanceRecord record;
  {
    MutexLock lock(mutex_);
    const auto switch_on = [&](MaintenanceTask task, Nanos interval) REQUIRES(mutex_) {
      if (interval <= Nanos::zero()) return;
      MaintenanceTimes times = before[task].value_or(MaintenanceTimes{now, {}});
      times.since = std::min(times.since, now);
      record[task] = times;
      schedules_[task].emplace(interval, times.since, now, clock_.now());
    };
    switch_on(MaintenanceTask::kVacuum, options.vacuum_interval);
    switch_on(MaintenanceTask::kOptimize, options.optimize_interval);
    switch_on(MaintenanceTask::kScrub, options.scrub_interval);
    record_ = record;
  }
  if (record == before) return;
  const Status written = record == MaintenanceRecord()
                             ? files_.remove(path_)
                             : files_.replace_file(path_, encode_maintenance(record));
  if (!written.ok()) log("store", "cannot save the maintenance times: {}", written.text());
}

void Maintenance::stop() {
  pause_->stop();
  thread_.join();
}

Maintenance::Report Maintenance::report() {
  const TimePoint now = clock_.now();
  const WallTime wall_now = clock_.wall_now();
  MutexLock lock(mutex_);
  Report report = attempts_;
  for (const MaintenanceTask task : kMaintenanceTasks) {
    const std::optional<MaintenanceSchedule>& schedule = schedules_[task];
    TaskReport& to = report[task];
    to.is_on = schedule.has_value();
    if (!to.is_on) continue;
    to.next = wall_now + std::chrono::duration_cast<WallTime::duration>(schedule->due() - now);
    if (record_[task]) to.last = record_[task]->last;
  }
  return report;
}

void Maintenance::run() {
  while (const std::optional<MaintenanceTask> task = next()) attend(*task);
}

std::optional<MaintenanceTask> Maintenance::next() {
  std::optional<MaintenanceTask> first;
  TimePoint due;
  {
    MutexLock lock(mutex_);
    for (const MaintenanceTask task : kMaintenanceTasks) {
      if (!schedules_[task]) continue;
      if (!first || schedules_[task]->due() < schedules_[*first]->due()) first = task;
    }
    due = schedules_[*first]->due();
  }
  (void)pause_->wait([] { return false; }, due);  // only this thread changes the schedules
  return pause_->is_stopped() ? std::nullopt : first;
}

void Maintenance::attend(MaintenanceTask task) {
  const Status may = target_.may_maintain();
  const TimePoint began = clock_.now();
  if (!may.ok()) {
    MutexLock lock(mutex_);
    MaintenanceSchedule& schedule = *schedules_[task];
    if (may.code() == Code::kNotLeader) {
      schedule.restart(began);
    } else {
      schedule.look_again(began, kLookAgain);
    }
    return;
  }
  if (const std::optional<Status> outcome = carry_out(task)) {
    settle(task, *outcome, clock_.now() - began);
  }
}

std::optional<Status> Maintenance::carry_out(MaintenanceTask task) {
  const Awaited<Result<MaintenanceTarget::Work>> plan(pause_);
  target_.plan(task, plan.taker());
  const auto planned = plan.wait_until(TimePoint::max());
  if (!planned) return std::nullopt;
  if (!planned->ok()) return planned->error();
  const WallTime now = clock_.wall_now();
  const Status noted =
      change_record([task, now](MaintenanceRecord& record) { record[task]->since = now; });
  if (!noted.ok() || !**planned) return noted;
  const Awaited<Status> outcome(pause_);
  (**planned)(outcome.taker());
  return outcome.wait_until(TimePoint::max());
}

void Maintenance::settle(MaintenanceTask task, const Status& outcome, Nanos took) {
  {
    MutexLock lock(mutex_);
    TaskReport& done = attempts_[task];
    done.last_duration = took;
    if (outcome.ok()) {
      done.runs++;
      schedules_[task]->restart(clock_.now());
    } else {
      done.failures++;
      schedules_[task]->look_again(clock_.now(), kRetryAfterFailure);
    }
  }
  if (!outcome.ok()) {
    return log("store", "auto-{} failed: {}", name_of(task), outcome.text());
  }
  log("store", "auto-{} took {}", name_of(task), format_duration(took));
  const WallTime now = clock_.wall_now();
  const Status noted =
      change_record([task, now](MaintenanceRecord& record) { record[task]->last = now; });
  if (!noted.ok()) log("store", "cannot save the maintenance times: {}", noted.text());
}

Status Maintenance::change_record(const std::function<void(MaintenanceRecord&)>& change) {
  Bytes text;
  {
    MutexLock lock(mutex_);
    change(record_);
    text = encode_maintenance(record_);
  }
  return files_.replace_file(path_, text);
}

namespace {

// The first error of a batch with one request.
Status status_of(const Result<Applied>& outcome) {
  if (!outcome.ok()) return outcome.error();
  const std::string error(outcome->results.front().first_error());
  return error.empty() ? Status() : Status(Code::kFailed, error);
}

// Runs the statements as one request through the log.
MaintenanceTarget::Work work_of(Store& store, std::vector<std::string> statements) {
  return [&store, statements = std::move(statements)](std::function<void(Status)> then) {
    Bytes batch;
    {
      command::RequestBuilder request(batch, {});
      for (const std::string& statement : statements) request.begin_statement(statement);
    }
    store.database().write(std::move(batch),
                           on_outcome([then = std::move(then)](const Result<Applied>& outcome) {
                             then(status_of(outcome));
                           }));
  };
}

using Analyses = Result<std::vector<std::string>>;

void find_analyses(Store& store, std::function<void(Analyses)> then) {
  store.database().on_writer([then = std::move(then)](const Result<execution::Writer*>& writer) {
    then(writer.ok() ? sqlite::wanted_analyses((*writer)->connection()) : writer.error());
  });
}

MaintenanceTarget::Work work_of_analyses(Store& store, std::vector<std::string> analyses,
                                         int limit) {
  analyses.insert(analyses.begin(), fmt::format("PRAGMA analysis_limit={}", limit));
  return work_of(store, std::move(analyses));
}

}  // namespace

void optimize(Store& store, int limit, std::function<void(Result<std::size_t>)> then) {
  if (const Status may = store.database().may_write(); !may.ok()) return then(may);
  find_analyses(store, [&store, limit, then = std::move(then)](Analyses analyses) {
    if (!analyses.ok()) return then(analyses.error());
    const std::size_t count = analyses->size();
    if (count == 0) return then(count);
    work_of_analyses(store, *std::move(analyses), limit)([count, then](const Status& status) {
      then(status.ok() ? Result<std::size_t>(count) : status);
    });
  });
}

Status MaintenanceWork::may_maintain() {
  if (Status may = store_.database().may_write(); !may.ok()) return may;
  if (!store_.member().is_ready()) return {Code::kUnavailable, "store not ready"};
  return {};
}

void MaintenanceWork::plan(MaintenanceTask task, std::function<void(Result<Work>)> then) {
  switch (task) {
    case MaintenanceTask::kVacuum: {
      const Status room = check_room_for_vacuum();
      if (!room.ok()) return then(room);
      return then(work_of(store_, {"VACUUM"}));
    }
    case MaintenanceTask::kOptimize:
      return find_analyses(store_, [this, then = std::move(then)](Analyses analyses) {
        if (!analyses.ok()) return then(analyses.error());
        then(analyses->empty() ? Work()
                               : work_of_analyses(store_, *std::move(analyses), kAnalysisLimit));
      });
    case MaintenanceTask::kScrub:
      return then(store_.options().scrub);
  }
}

// A member whose disk fills up during VACUUM would stall there, and all writes with it.
Status MaintenanceWork::check_room_for_vacuum() {
  const Resources now = store_.database().resources();
  if (now.free_bytes >= now.bytes_for_vacuum()) return {};
  return {Code::kDiskFull,
          fmt::format("it takes {} bytes of room in {}, where {} are free", now.bytes_for_vacuum(),
                      store_.paths().directory, now.free_bytes)};
}

}  // namespace rqlite::replica
