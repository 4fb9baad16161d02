#include "services/watch/service.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "services/watch/events.h"

namespace rqlite::watch {
namespace {

constexpr std::string_view kShuttingDown = "shutting down";

}  // namespace

void Service::add(Subscription subscription) {
  const MutexLock lock(mutex_);
  if (is_stopped_) return subscription.client.events->finish(unavailable_event(kShuttingDown));
  inbox_.added.push_back(std::move(subscription));
  if (!std::exchange(has_started_, true)) thread_ = Thread("watch", [this] { run(); });
  changed_.notify_one();
}

void Service::stop() {
  {
    const MutexLock lock(mutex_);
    is_stopped_ = inbox_.stops = true;
    changed_.notify_one();
  }
  thread_.join();
}

Groups::Report Service::report() const {
  const MutexLock lock(mutex_);
  return report_;
}

void Service::run() {
  TimePoint sweep_at;
  while (true) {
    Inbox inbox =
        take_inbox(groups_.empty() ? TimePoint::max() : std::min(groups_.due(), sweep_at));
    // Before new streams are added: this node has just caught up for them.
    if (const TimePoint now = clock_.now(); now >= sweep_at) {
      groups_.sweep(replica_.is_fresh());
      sweep_at = now + kSweepInterval;
    }
    if (inbox.outcome) groups_.end_run(*inbox.outcome);
    for (Subscription& each : inbox.added) groups_.add(std::move(each));
    if (inbox.stops) return groups_.end_all(kShuttingDown);
    const raft::Index applied = replica_.applied_index();
    if (const Query* query = groups_.begin_run(applied)) start(*query);
    if (groups_.awaits_write()) await_write_after(applied);
  }
}

Service::Inbox Service::take_inbox(TimePoint deadline) {
  const MutexLock lock(mutex_);
  report_ = groups_.report();
  while (inbox_.added.empty() && !inbox_.outcome && !inbox_.has_write && !inbox_.stops &&
         clock_.now() < deadline) {
    if (deadline == TimePoint::max()) {
      changed_.wait(mutex_);
    } else {
      clock_.wait_until(changed_, mutex_, deadline);
    }
  }
  return std::exchange(inbox_, {});
}

void Service::start(const Query& query) {
  query.run(query.request, [this](Outcome outcome) {
    const MutexLock lock(mutex_);
    inbox_.outcome = std::move(outcome);
    changed_.notify_one();
  });
}

void Service::await_write_after(raft::Index applied) {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(awaits_write_, true)) return;
  }
  replica_.when_applied(applied.next(), [this](bool is_applied) {
    const MutexLock lock(mutex_);
    awaits_write_ = false;
    // A closed store fails each wait at once, so only the next sweep waits again.
    if (!is_applied) return;
    inbox_.has_write = true;
    changed_.notify_one();
  });
}

}  // namespace rqlite::watch
