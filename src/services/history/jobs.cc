#include "services/history/jobs.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace rqlite::history {

Jobs::~Jobs() {
  close();
  join();
}

Status Jobs::submit(Request request, Work work) {
  const Lane lane = request.lane;
  (void)request.progress->update("waiting", 0, 0);  // the job itself reports a cancellation
  const auto shared = std::make_shared<Work>(std::move(work));
  MutexLock lock(mutex_);
  if (is_closed_) return {Code::kUnavailable, "the node stops"};
  const auto in_lane = [lane](const Job& job) { return job.request.lane == lane; };
  if (std::cmp_greater_equal(std::ranges::count_if(jobs_, in_lane), kPerLaneMax)) {
    return {Code::kFull, "too many history jobs are running or waiting"};
  }
  const std::uint64_t id = ++last_id_;
  const auto self = running_.emplace(running_.end());
  std::optional<Thread> thread =
      Thread::try_start("history-job", [this, id, lane, self, shared, progress = request.progress] {
        await_turn(id, lane, *progress);
        std::exchange(*shared, {})(id);
        finish(id, self);
      });
  if (!thread) {
    running_.erase(self);
    return {Code::kFull, "no thread can be started for a history job"};
  }
  *self = *std::move(thread);
  jobs_.push_back({id, std::move(request), clock_.now()});
  return {};
}

void Jobs::await_turn(std::uint64_t id, Lane lane, Progress& progress) {
  const Progress::Interruptible wakes(progress, [this] {
    MutexLock lock(mutex_);
    changed_.notify_all();
  });
  MutexLock lock(mutex_);
  while (!has_turn(id, lane) && progress.check().ok()) changed_.wait(mutex_);
}

bool Jobs::has_turn(std::uint64_t id, Lane lane) const {
  const auto ahead = std::ranges::count_if(jobs_, [id, lane](const Job& job) {
    return job.id < id && job.request.lane == lane && job.is_in_line;
  });
  return std::cmp_less(ahead, lane == Lane::kLists ? kListsAtOnce : 1);
}

void Jobs::end_turn(std::uint64_t id) {
  MutexLock lock(mutex_);
  std::ranges::find(jobs_, id, &Job::id)->is_in_line = false;
  changed_.notify_all();
}

void Jobs::finish(std::uint64_t id, Threads::iterator thread) {
  Threads earlier;  // joined without the lock
  MutexLock lock(mutex_);
  jobs_.erase(std::ranges::find(jobs_, id, &Job::id));
  earlier.swap(ended_);
  ended_.splice(ended_.end(), running_, thread);
  changed_.notify_all();
}

std::vector<Jobs::Job> Jobs::copy_jobs() {
  MutexLock lock(mutex_);
  return jobs_;
}

std::vector<Jobs::Report> Jobs::list() {
  std::vector<Report> reports;
  for (const Job& job : copy_jobs()) {
    reports.push_back({job.id, job.request.description, job.request.user,
                       job.request.progress->report(), clock_.now() - job.arrived});
  }
  return reports;
}

bool Jobs::cancel(std::uint64_t id) {
  const std::vector<Job> jobs = copy_jobs();
  const auto found = std::ranges::find(jobs, id, &Job::id);
  if (found != jobs.end()) found->request.progress->cancel();
  return found != jobs.end();
}

void Jobs::cancel_before_erasure(std::uint64_t erased_index) {
  for (const Job& job : copy_jobs()) {
    if (job.request.erased_index < erased_index) job.request.progress->cancel();
  }
}

void Jobs::close() {
  {
    MutexLock lock(mutex_);
    is_closed_ = true;
  }
  for (const Job& job : copy_jobs()) job.request.progress->cancel();
}

void Jobs::join() {
  Threads last;  // joined without the lock
  MutexLock lock(mutex_);
  while (!jobs_.empty()) changed_.wait(mutex_);
  last.swap(ended_);
}

}  // namespace rqlite::history
