#include "services/history/service.h"

#include <algorithm>
#include <functional>

#include "common/base/check.h"
#include "common/base/disk_space.h"
#include "common/base/transient_files.h"

namespace rqlite::history {

Service::Context::~Context() { service_.states_.release(progress_); }

Result<Catalog> Service::Context::catalog() {
  RETURN_IF_ERROR(progress_->check());
  Result<Catalog> catalog = service_.recorder_.catalog();
  note(catalog.status());
  return catalog;
}

Result<Point> Service::Context::resolve(const Target& target) {
  const Result<Catalog> all = catalog();
  if (!all.ok()) return all.error();
  Result<Point> point = all->resolve(target);
  note(point.status());
  return point;
}

Result<PastState*> Service::Context::open(Point point, bool inexact) {
  return open_for(StateCache::Use::kAdvance, point, inexact);
}

PastState* Service::Context::reopen(Point point, bool inexact) {
  CHECK(may_open_);
  if (!progress_->check().ok()) return nullptr;  // as in open_for()
  service_.states_.release(progress_);
  return service_.states_.reopen(progress_, point, inexact);
}

Result<PastState*> Service::Context::open_to_read(Point point, bool inexact) {
  Result<PastState*> state = open_for(StateCache::Use::kRead, point, inexact);
  may_open_ = false;
  if (state.ok()) service_.jobs_.end_turn(id_);
  return state;
}

Result<PastState*> Service::Context::open_for(StateCache::Use use, Point point, bool inexact) {
  CHECK(may_open_);
  // This also keeps out a job that runs out of turn.
  RETURN_IF_ERROR(progress_->check());
  service_.states_.release(progress_);
  Result<PastState*> state = service_.states_.open(progress_, point, inexact, use);
  note(state.status());
  return state;
}

Status Service::Context::advance(Point point) {
  CHECK(may_open_);
  RETURN_IF_ERROR(progress_->check());
  Status status = service_.states_.advance(progress_, point);
  note(status);
  return status;
}

Service::Service(Options options, Recorder& recorder, FileSystem& files, const Clock& clock)
    : options_(std::move(options)),
      recorder_(recorder),
      files_(files),
      states_(options_.states, recorder, clock),
      jobs_(clock),
      thread_("history", [this] { run(); }) {}

Service::~Service() {
  stop();
  join();
}

void Service::stop() {
  jobs_.close();
  recorder_.stop();
  thread_.join();
}

void Service::join() {
  jobs_.join();
  sweeper_.finish();
}

Status Service::submit(std::string description, std::string user,
                       std::shared_ptr<Progress> progress, Job job, Jobs::Lane lane) {
  auto work = [this, progress, lane, job = std::move(job)](std::uint64_t id) mutable {
    // A replay must not take the space of the history that it reads. It fails with its own error
    // before a sweep would cancel it.
    const TransientWork transient(
        [this] { return std::max(recorder_.owed_bytes(), Space::kBytesForWrites); });
    Context context(*this, id, progress, /*may_open=*/lane == Jobs::Lane::kStates);
    job(context);
  };
  return jobs_.submit({lane, std::move(description), std::move(user), std::move(progress),
                       recorder_.report().erased_index},
                      std::move(work));
}

Status Service::erasure_state(const Recorder::Report& report) {
  RETURN_IF_ERROR(report.deletion.with_context("history"));
  if (states_.has_copy_before(report.revision)) {
    return {Code::kUnavailable, "a copy of a past state"};
  }
  return options_.eraser == nullptr ? Status() : options_.eraser->state_of(report.erased_index);
}

void Service::sweep(std::move_only_function<void()> then) {
  // Not on the thread `history`: deleting a large file takes seconds.
  sweeper_.post([this, then = std::move(then)] mutable {
    const std::uint64_t erased_index = recorder_.report().erased_index;
    jobs_.cancel_before_erasure(erased_index);
    if (options_.eraser != nullptr) options_.eraser->follow(erased_index);
    if (!states_.empty())
      states_.sweep(DiskSpace(files_, options_.directory).fits(DiskSpace::Use::kHistory));
    then();
  });
}

void Service::run() {
  do {
    if (recorder_.work()) options_.request_snapshot();
    if (!is_sweeping_.exchange(true)) sweep([this] { is_sweeping_ = false; });
  } while (recorder_.wait());
}

}  // namespace rqlite::history
