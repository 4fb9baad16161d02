#include "services/watch/groups.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>

#include "common/base/check.h"
#include "services/watch/events.h"

namespace rqlite::watch {
namespace {

// A new group overtakes those that have been due for less than this. Without the bound, clients
// that come and go could starve the others.
constexpr Nanos kHeadStart = std::chrono::seconds(5);
// Shorter pauses are added up, because waking a thread costs more than a short query.
constexpr Nanos kPauseMin = std::chrono::milliseconds(2);

}  // namespace

void Groups::add(Subscription subscription) {
  Query& query = subscription.query;
  net::EventStream& events = *subscription.client.events;
  if (streams_ >= limits_.streams_max) {
    return events.finish(unavailable_event(
        fmt::format("this node serves at most {} live queries", limits_.streams_max)));
  }
  const TimePoint now = clock_.now();
  auto found = groups_.find({query.request, query.options});
  if (found == groups_.end()) {
    if (query_bytes_ + query.request.size() > limits_.bytes_max / 4) {
      return events.finish(unavailable_event("this node has no memory for another live query"));
    }
    query.request.shrink_to_fit();
    query_bytes_ += query.request.size();
    auto group = std::make_unique<Group>(Group{.query = std::move(query), .due = now});
    move(*group, &ready_, now - kHeadStart);
    const std::pair<BytesView, BytesView> key(group->query.request, group->query.options);
    found = groups_.emplace(key, std::move(group)).first;
  }
  Group& group = *found->second;
  group.streams.push_back({.client = std::move(subscription.client),
                           .runs_before = runs_,
                           .offered_at = now,
                           .behind_since = now});
  streams_++;
  group.index.reset();
  if (group.due == kAfterWrite) reschedule(group, now);
}

const Query* Groups::begin_run(raft::Index applied) {
  const TimePoint now = clock_.now();
  while (awaits_write()) {
    Group& first = *waiting_.lower_bound(kAfterWrite)->second;
    if (first.index == applied) break;
    reschedule(first, now);
  }
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    Group& group = *waiting_.begin()->second;
    // A slow group gives way for as long as a round of equally slow ones would take, with their
    // pauses. So a quick one overtakes them all, and none starves.
    move(group, &ready_, group.due + (2 * std::ssize(groups_) * group.took));
  }
  while (due() <= now) {
    Group& group = *ready_.begin()->second;
    if (group.index == applied) {
      reschedule(group, kAfterWrite);
      continue;
    }
    move(group, nullptr);
    group.index = applied;
    group.tries = std::exchange(group.tried_at, applied) == applied ? group.tries + 1 : 1;
    running_ = &group;
    run_began_ = now;
    runs_++;
    return &group.query;
  }
  return nullptr;
}

void Groups::end_run(const Outcome& outcome) {
  CHECK(running_ != nullptr);
  Group& group = *std::exchange(running_, nullptr);
  const TimePoint ended = clock_.now();
  // Beyond its limit, a run has only waited for a reader.
  const Nanos took = std::min<Nanos>(ended - run_began_, kRunTimeMax);
  if (outcome.is_final) {
    group.tries = 0;
  } else if (outcome.json.empty() || group.tries < kTriesMax) {
    group.index.reset();
  }
  if (!outcome.json.empty()) deliver(group, outcome.json);
  group.ran_at = ended;
  group.took = took;
  reschedule(group, ended + std::max(kRestMin, kRestFactor * took));
  // Pausing for as long as the work took leaves live queries half a core at most.
  const TimePoint delivered = clock_.now();
  pause_owed_ += took + (delivered - ended);
  if (pause_owed_ >= kPauseMin) paused_until_ = delivered + std::exchange(pause_owed_, {});
}

TimePoint Groups::due() const {
  if (running_ != nullptr || groups_.empty()) return TimePoint::max();
  return ready_.empty() ? std::max(waiting_.begin()->first, paused_until_) : paused_until_;
}

bool Groups::awaits_write() const {
  return !waiting_.empty() && waiting_.rbegin()->first == kAfterWrite;
}

void Groups::reschedule(Group& group, TimePoint due) {
  group.due = due;
  move(group, &waiting_, due);
}

void Groups::move(Group& group, Schedule* to, TimePoint place) {
  if (Schedule* from = std::exchange(group.schedule, to)) from->erase(group.turn);
  if (to != nullptr) group.turn = to->emplace(place, &group);
}

void Groups::deliver(Group& group, BytesView json) {
  const XXH128_hash_t hash = XXH3_128bits(json.data(), json.size());
  const Digest digest{hash.low64, hash.high64};
  net::EventStream::Event event;
  for (Stream& stream : group.streams) {
    if (stream.runs_before == runs_ || stream.last_result == digest) continue;
    if (!event) event = counted(result_event(json));
    if (offer(stream, event)) {
      stream.last_result = digest;
    } else {
      group.index.reset();
    }
  }
  event = nullptr;
  if (bytes() > limits_.bytes_max) disconnect_slowest();
}

bool Groups::offer(Stream& stream, const net::EventStream::Event& event) {
  net::EventStream& events = *stream.client.events;
  if (!events.is_open()) return true;
  const Access access = stream.client.check_access();
  if (access == Access::kRevoked) events.finish();
  if (access != Access::kGranted) return access == Access::kRevoked;
  stream.offered_at = clock_.now();
  if (!events.has_unsent()) stream.behind_since = stream.offered_at;
  events.offer(event);
  return true;
}

net::EventStream::Event Groups::counted(Bytes event) {
  *event_bytes_ += event.size();
  return {new Bytes(std::move(event)), [total = event_bytes_](const Bytes* released) {
            const std::unique_ptr<const Bytes> owned(released);
            *total -= owned->size();
          }};
}

void Groups::disconnect_slowest() {
  std::multimap<TimePoint, net::EventStream*> behind;
  for (const auto& [key, group] : groups_) {
    for (const Stream& stream : group->streams) {
      net::EventStream& events = *stream.client.events;
      if (events.has_unsent()) behind.emplace(stream.behind_since, &events);
    }
  }
  for (const auto& [since, events] : behind) {
    if (bytes() <= limits_.bytes_max) return;
    events->cut();
  }
}

void Groups::sweep(bool is_fresh) {
  const TimePoint now = clock_.now();
  const auto comment = std::make_shared<const Bytes>(kComment);
  const auto alive = std::make_shared<const Bytes>(kAlive);
  const auto stale = unavailable_event("stale read: this node does not keep up with a leader");
  delay_ = {};
  for (auto each = groups_.begin(); each != groups_.end();) {
    Group& group = *each->second;
    const bool is_overdue = group.due < now - kIdleInterval;
    for (Stream& stream : group.streams) {
      net::EventStream& events = *stream.client.events;
      if (!is_fresh && stream.client.needs_fresh_data) events.finish(stale);
      // It must not replace a result.
      if (now - stream.offered_at >= kIdleInterval && !events.has_unsent()) {
        offer(stream, is_overdue ? comment : alive);
      }
    }
    // While an ended stream holds events, disconnect_slowest() must find it.
    streams_ -= std::erase_if(group.streams, [](const Stream& stream) {
      return !stream.client.events->is_open() && !stream.client.events->has_unsent();
    });
    if (group.streams.empty() && &group != running_) {
      query_bytes_ -= group.query.request.size();
      move(group, nullptr);
      each = groups_.erase(each);
      continue;
    }
    if (group.due == kAfterWrite && group.ran_at <= now - kIdleInterval &&
        group.tries < kTriesMax) {
      group.index.reset();
      reschedule(group, now);
    }
    if (group.due < now) delay_ = std::max<Nanos>(delay_, now - group.due);
    ++each;
  }
}

void Groups::end_all(std::string_view reason) {
  const auto last = unavailable_event(reason);
  for (const auto& [key, group] : groups_) {
    for (const Stream& stream : group->streams) stream.client.events->finish(last);
  }
}

std::size_t Groups::bytes() const {
  return query_bytes_ + *event_bytes_ + (streams_ * net::EventStream::kSliceBytes);
}

Groups::Report Groups::report() const {
  return {.streams = streams_,
          .groups = groups_.size(),
          .runs = runs_,
          .bytes = bytes(),
          .delay = delay_};
}

}  // namespace rqlite::watch
