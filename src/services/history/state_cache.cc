#include "services/history/state_cache.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace rqlite::history {

StateCache::StateCache(Options options, Recorder& recorder, const Clock& clock)
    : options_(std::move(options)), recorder_(recorder), clock_(clock) {
  recorder_.set_idle_copies_deleter([this] { delete_idle(); });
}

StateCache::~StateCache() {
  recorder_.set_idle_copies_deleter(nullptr);
  recorder_.note_idle_copies(0);
}

Result<PastState*> StateCache::open(const User& user, Point point, bool inexact, Use use) {
  const Result<Catalog> catalog = recorder_.catalog();
  if (!catalog.ok()) return catalog.error();
  const Result<const Interval*> interval = catalog->interval_of(point);
  if (!interval.ok()) return interval.error();
  if (PastState* state = use == Use::kRead ? join_readers(user, point, inexact) : nullptr) {
    return state;
  }
  await_readers(*user);
  RETURN_IF_ERROR(user->check());
  if (PastState* state = take_newest(user, inexact)) {
    if (state->is_on_the_way_to(point, *catalog)) {
      // Also to the same point: a part of the state may still be in the WAL.
      RETURN_IF_ERROR(advance(user, point));
      return state;
    }
    discard(user);
  }
  delete_unwanted();
  return make(user, point, inexact, (*interval)->base);
}

PastState* StateCache::reopen(const User& user, Point point, bool inexact) {
  {
    MutexLock lock(mutex_);
    if (copies_.empty() || !copies_.back().users.empty() || copies_.back().point != point) {
      return nullptr;
    }
  }
  // Meanwhile, a sweep can only have deleted it, and older copies are not kept.
  return take_newest(user, inexact);
}

PastState* StateCache::join_readers(const User& user, Point point, bool inexact) {
  const std::uint64_t revision = recorder_.report().revision;
  MutexLock lock(mutex_);
  if (copies_.empty()) return nullptr;
  Copy& copy = copies_.back();
  if (copy.users.empty() || copy.point != point || !copy.serves(inexact, revision)) {
    return nullptr;
  }
  copy.users.push_back(user);
  return copy.state.get();
}

void StateCache::await_readers(Progress& progress) {
  const TimePoint deadline = clock_.now() + kReadersWaitMax;
  MutexLock lock(mutex_);
  while (!copies_.empty() && copies_.back().is_kept && !copies_.back().users.empty() &&
         clock_.now() < deadline && progress.check().ok()) {
    clock_.wait_until(released_, mutex_, deadline);
  }
}

PastState* StateCache::take_newest(const User& user, bool inexact) {
  const std::uint64_t revision = recorder_.report().revision;
  MutexLock lock(mutex_);
  if (copies_.empty()) return nullptr;
  Copy& copy = copies_.back();
  copy.is_kept = copy.users.empty() && copy.serves(inexact, revision);
  if (!copy.is_kept) return nullptr;
  copy.users.push_back(user);
  note_idle();
  return copy.state.get();
}

Result<PastState*> StateCache::make(const User& user, Point point, bool inexact, const Base& base) {
  const std::uint64_t revision = recorder_.report().revision;
  {
    MutexLock lock(mutex_);
    if (copies_.size() >= kCopiesMax) {
      return Status(Code::kFull, "too many other past states are being read");
    }
    copies_.push_back({nullptr, point, inexact, revision, base.unix_milliseconds, {user}, {}});
  }
  Result<std::unique_ptr<PastState>> state =
      PastState::open(recorder_, point, options_.scratch_path(),
                      {options_.connection, recorder_.engine(), inexact}, *user);
  if (!state.ok()) {
    discard(user);
    return state.error();
  }
  const Result<std::uint64_t> bytes = (*state)->file().size();
  MutexLock lock(mutex_);
  Copy& copy = copy_of(user);
  copy.state = std::move(*state);
  copy.bytes = bytes.ok() ? *bytes : 0;
  return copy.state.get();
}

Status StateCache::advance(const User& user, Point point) {
  PastState* state = nullptr;
  {
    MutexLock lock(mutex_);
    Copy& copy = copy_of(user);
    CHECK(copy.users.size() == 1);
    copy.point = point;
    state = copy.state.get();
  }
  Status status = state->advance(point, *user);
  const Result<std::uint64_t> bytes = state->file().size();
  MutexLock lock(mutex_);
  copy_of(user).bytes = bytes.ok() ? *bytes : 0;
  // The user may still have connections to it.
  if (!status.ok()) copy_of(user).is_kept = false;
  return status;
}

void StateCache::release(const User& user) {
  {
    MutexLock lock(mutex_);
    for (Copy& copy : copies_) {
      if (std::erase(copy.users, user) > 0) copy.released = clock_.now();
    }
    released_.notify_all();
  }
  delete_unwanted();
}

void StateCache::discard(const User& user) {
  {
    MutexLock lock(mutex_);
    copy_of(user).is_kept = false;
  }
  release(user);
}

void StateCache::sweep(bool has_free_space) {
  std::vector<User> cancelled;
  {
    MutexLock lock(mutex_);
    // Under the lock, so that no copy is newer than the report.
    const Recorder::Report history = recorder_.report();
    const std::int64_t retained_from = unix_milliseconds_of(clock_.wall_now() - history.retention);
    for (Copy& copy : copies_) {
      const bool is_gone = history.intervals == 0 || copy.point.index <= history.oldest_index;
      const bool is_idle = copy.users.empty() && clock_.now() - copy.released >= kIdleMax;
      const bool is_urgent = copy.revision != history.revision || !has_free_space ||
                             (is_gone && copy.base_unix_milliseconds < retained_from);
      if (is_gone || is_idle || is_urgent) copy.is_kept = false;
      if (is_urgent) cancelled.insert(cancelled.end(), copy.users.begin(), copy.users.end());
    }
  }
  for (const User& user : cancelled) user->cancel();
  delete_unwanted();
}

bool StateCache::empty() {
  MutexLock lock(mutex_);
  return copies_.empty();
}

bool StateCache::has_copy_before(std::uint64_t revision) {
  MutexLock lock(mutex_);
  return (!being_deleted_.empty() && *being_deleted_.begin() < revision) ||
         std::ranges::any_of(copies_,
                             [revision](const Copy& each) { return each.revision < revision; });
}

void StateCache::delete_unwanted() {
  std::list<Copy> unwanted;
  {
    MutexLock lock(mutex_);
    for (auto next = copies_.begin(); next != copies_.end();) {
      const auto copy = next++;
      if (copy->is_kept || !copy->users.empty()) continue;
      being_deleted_.insert(copy->revision);
      unwanted.splice(unwanted.end(), copies_, copy);
    }
    note_idle();
  }
  for (Copy& copy : unwanted) {
    copy.state.reset();  // takes long
    MutexLock lock(mutex_);
    being_deleted_.erase(being_deleted_.find(copy.revision));
  }
}

void StateCache::delete_idle() {
  {
    MutexLock lock(mutex_);
    for (Copy& copy : copies_) copy.is_kept = copy.is_kept && !copy.users.empty();
  }
  delete_unwanted();
}

void StateCache::note_idle() {
  std::uint64_t bytes = 0;
  for (const Copy& copy : copies_) bytes += copy.users.empty() ? copy.bytes : 0;
  recorder_.note_idle_copies(bytes);
}

StateCache::Copy& StateCache::copy_of(const User& user) {
  const auto found = std::ranges::find_if(
      copies_, [&user](const Copy& copy) { return std::ranges::count(copy.users, user) > 0; });
  CHECK(found != copies_.end());
  return *found;
}

}  // namespace rqlite::history
