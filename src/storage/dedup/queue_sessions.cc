#include "storage/dedup/queue_sessions.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "common/base/check.h"

namespace rqlite::dedup {
namespace {

constexpr std::size_t kStreamsPerMember = 4;
constexpr std::size_t kStreamsOfStrangers = 64;
constexpr std::size_t kRemovedWithSuccesses = 8;  // each takes up to 64 KiB of a snapshot record
constexpr std::size_t kFailuresMax = 10'000;
constexpr std::size_t kFailureBytesMax = 4 << 20;
constexpr std::size_t kResultBytesMax = 64 << 10;

}  // namespace

void QueueSessions::members_changed(const NodeIds& members, const NodeIds& former,
                                    std::uint32_t level) {
  level_ = level;
  for (auto& [id, node] : nodes_) node.standing = Node::Standing::kUnknown;
  const auto note = [this](const NodeIds& all, Node::Standing standing) {
    for (const auto& [id, node_id] : all) {
      Node& node = nodes_[id];
      node.node_id = node_id;
      node.standing = standing;
    }
  };
  note(former, Node::Standing::kFormer);
  note(members, Node::Standing::kMember);
  // A removed node may return with its spool, and ask. Only members add successes, so doing this
  // again at a start changes nothing.
  std::map<raft::Index, NumberSet*> removed;  // by their last use
  for (auto& [id, node] : nodes_) {
    for (auto& [epoch, stream] : node.streams) {
      if (node.is_member() || stream.successes == NumberSet()) continue;
      removed.emplace(stream.used, &stream.successes);
    }
  }
  while (removed.size() > kRemovedWithSuccesses) *removed.extract(removed.begin()).mapped() = {};
  std::erase_if(nodes_, [](const auto& each) {
    return each.second.standing == Node::Standing::kUnknown && each.second.streams.empty();
  });
  forget_strangers();
}

QueueSessions::Admission QueueSessions::admit(const command::StreamPlace& place,
                                              std::size_t requests, raft::Index index) {
  const std::uint64_t end = place.first + requests;
  Stream* stream = find(raft::RaftId(place.member), place.epoch);
  if (stream != nullptr && end <= stream->admitted + 1) return Admission::kSeen;
  const auto found = nodes_.find(raft::RaftId(place.member));
  if (found == nodes_.end() || !may_write(found->second, place.epoch)) return Admission::kLate;
  auto& streams = found->second.streams;
  if (!streams.empty() && streams.rbegin()->first > place.epoch) return Admission::kLate;
  if (stream == nullptr) {
    // This may be the second batch of a stream whose first batch was lost.
    if (place.first != place.epoch) return Admission::kEarly;
    stream = &streams[place.epoch];
    stream->admitted = stream->last = place.first - 1;
    stream->failures_from = place.first;
    stream->used = index;
    if (!found->second.is_member()) forget_strangers();
    if (streams.size() > kStreamsPerMember) streams.erase(streams.begin());
  }
  if (place.first != stream->admitted + 1) return Admission::kEarly;
  stream->admitted = end - 1;
  stream->used = index;
  return Admission::kNew;
}

bool QueueSessions::may_write(const Node& node, std::uint64_t epoch) const {
  if (node.is_member()) return true;
  return node.standing == Node::Standing::kFormer &&
         std::none_of(nodes_.begin(), nodes_.end(), [&](const auto& each) {
           const Node& other = each.second;
           if (other.node_id != node.node_id || other.streams.empty()) return false;
           return other.is_member() || (command::accepts_former_members(level_) &&
                                        other.streams.rbegin()->first > epoch);
         });
}

QueueSessions::Stream* QueueSessions::find(raft::RaftId member, std::uint64_t epoch) {
  const auto node = nodes_.find(member);
  if (node == nodes_.end()) return nullptr;
  const auto stream = node->second.streams.find(epoch);
  return stream == node->second.streams.end() ? nullptr : &stream->second;
}

std::vector<OutcomeRecord> QueueSessions::applied(
    const command::StreamPlace& place, raft::Index index,
    const std::vector<command::RequestResult>& results) {
  std::vector<OutcomeRecord> kept;
  Stream* stream = find(raft::RaftId(place.member), place.epoch);
  if (stream == nullptr) return kept;  // dropped for streams admitted since
  const std::uint64_t applied_before = stream->last + 1 - place.first;
  CHECK(applied_before <= results.size());
  stream->last = place.first + results.size() - 1;
  for (std::size_t i = applied_before; i < results.size(); i++) {
    if (!results[i].failed_everywhere()) continue;
    const Bytes result =
        kept_result(results[i], kResultBytesMax, command::has_detailed_outcomes(level_));
    KeptOutcome outcome;
    outcome.kind = KeptOutcome::Kind::kQueued;
    outcome.member = raft::RaftId(place.member);
    outcome.epoch = place.epoch;
    outcome.number = place.first + i;
    outcome.index = index;
    outcome.result = result;
    kept.push_back(make_record(outcome));
    keep(*stream, {outcome.number, kept.back()});
  }
  Node& node = nodes_.at(raft::RaftId(place.member));
  // A queue settles its earlier streams before it begins a new one.
  if (place.first + applied_before == place.epoch) node.forget_successes();
  trim(*stream, command::has_detailed_outcomes(level_) && node.is_member());
  return kept;
}

void QueueSessions::defer_rest(const command::StreamPlace& place) {
  if (Stream* stream = find(raft::RaftId(place.member), place.epoch))
    stream->admitted = stream->last;
}

std::uint64_t QueueSessions::admitted_from(const command::StreamPlace& place) {
  const Stream* stream = find(raft::RaftId(place.member), place.epoch);
  if (stream == nullptr || stream->admitted < place.first) return 0;
  return stream->admitted + 1 - place.first;
}

bool QueueSessions::is_next(const command::StreamPlace& place) {
  const Stream* stream = find(raft::RaftId(place.member), place.epoch);
  return place.first == (stream == nullptr ? place.epoch : stream->admitted + 1);
}

void QueueSessions::keep(Stream& stream, Failure failure) {
  stream.bytes += failure.record->size();
  stream.failures.push_back(std::move(failure));
}

void QueueSessions::trim(Stream& stream, bool keeps_successes) {
  const std::uint64_t oldest = stream.last + 1 - std::min(stream.last, kKnownRequests);
  stream.successes.drop_below(oldest);
  while (stream.failures.size() > kFailuresMax || stream.bytes > kFailureBytesMax) {
    const Failure& failure = stream.failures.front();
    if (keeps_successes) {
      for (auto number = std::max(stream.failures_from, oldest); number < failure.number; number++)
        stream.successes.add(number);
    }
    stream.bytes -= failure.record->size();
    stream.failures_from = failure.number + 1;
    stream.failures.pop_front();
  }
}

void QueueSessions::forget_strangers() {
  using Place = std::pair<raft::RaftId, std::uint64_t>;  // of a stream
  std::vector<std::pair<raft::Index, Place>> streams;
  for (const auto& [id, node] : nodes_) {
    if (node.is_member()) continue;
    for (const auto& [epoch, stream] : node.streams) streams.push_back({stream.used, {id, epoch}});
    const bool is_former = node.standing == Node::Standing::kFormer;
    if (command::accepts_former_members(level_) && is_former && !node.streams.empty())
      streams.pop_back();
  }
  if (streams.size() <= kStreamsOfStrangers) return;
  std::sort(streams.begin(), streams.end());
  streams.resize(streams.size() - kStreamsOfStrangers);
  for (const auto& [used, place] : streams) {
    const auto node = nodes_.find(place.first);
    node->second.streams.erase(place.second);
    const bool is_unknown = node->second.standing == Node::Standing::kUnknown;
    if (is_unknown && node->second.streams.empty()) nodes_.erase(node);
  }
}

void QueueSessions::Node::forget_successes() {
  for (auto& [epoch, stream] : streams) stream.successes = {};
}

const QueueSessions::Stream* QueueSessions::Node::find(std::uint64_t number) const {
  const auto next = streams.upper_bound(number);
  return next == streams.begin() ? nullptr : &std::prev(next)->second;
}

QueueSessions::Position QueueSessions::position(raft::RaftId member, std::uint64_t epoch) const {
  const auto found = nodes_.find(member);
  if (found == nodes_.end()) return {};
  const Node& node = found->second;
  const bool has_later = node.streams.upper_bound(epoch) != node.streams.end();
  const bool is_former = node.standing == Node::Standing::kFormer;
  Position position{.standing = node.standing,
                    .is_final = has_later || (is_former && !may_write(node, epoch))};
  if (const auto stream = node.streams.find(epoch); stream != node.streams.end()) {
    position.last = stream->second.last;
    // Batches are admitted some time before they are applied.
    if (stream->second.admitted != stream->second.last) position.is_final = false;
  } else if (node.find(epoch) != nullptr ||
             (node.is_member() && node.streams.size() < kStreamsPerMember)) {
    // The oldest streams are forgotten first, so this one has never begun.
    position.last = epoch - 1;
  }
  return position;
}

command::RequestResult QueueSessions::Verdict::to_result() const {
  if (state == State::kApplied) return {};
  std::optional<command::RequestResult> kept;
  if (state == State::kFailed) kept = command::decode_result(result);
  if (!kept) kept.emplace().error = command::kOutcomeNotKept;
  return std::move(*kept);
}

QueueSessions::Verdict QueueSessions::verdict(raft::RaftId member, std::uint64_t number) const {
  const auto node = nodes_.find(member);
  const Stream* stream = node == nodes_.end() ? nullptr : node->second.find(number);
  return stream == nullptr ? Verdict() : verdict(*stream, number);
}

QueueSessions::Verdict QueueSessions::verdict(std::string_view node_id,
                                              std::uint64_t number) const {
  // Several nodes may have had this node id in turn. The current member takes precedence.
  Verdict of_former;
  for (const auto& [id, node] : nodes_) {
    if (node.node_id != node_id) continue;
    Verdict known = verdict(id, number);
    if (known.state == Verdict::State::kUnknown) continue;
    if (node.is_member()) return known;
    of_former = std::move(known);
  }
  return of_former;
}

QueueSessions::Verdict QueueSessions::verdict(const Stream& stream, std::uint64_t number) {
  if (stream.successes.contains(number)) return {Verdict::State::kApplied, {}};
  if (number > stream.last || number < stream.failures_from) return {};
  const auto failure =
      std::lower_bound(stream.failures.begin(), stream.failures.end(), number,
                       [](const Failure& each, std::uint64_t of) { return each.number < of; });
  if (failure == stream.failures.end() || failure->number != number) {
    return {Verdict::State::kApplied, {}};
  }
  const std::optional<KeptOutcome> outcome = read_record(*failure->record);
  CHECK(outcome.has_value());
  return {Verdict::State::kFailed, Bytes(outcome->result)};
}

std::vector<QueueSessions::FailedRequest> QueueSessions::last_failures(std::string_view node_id,
                                                                       std::size_t count) const {
  std::vector<const Failure*> newest;
  for (const auto& [id, node] : nodes_) {
    if (node.node_id != node_id) continue;
    for (const auto& [epoch, stream] : node.streams) {
      const std::size_t taken = std::min(count, stream.failures.size());
      std::transform(stream.failures.end() - static_cast<std::ptrdiff_t>(taken),
                     stream.failures.end(), std::back_inserter(newest),
                     [](const Failure& each) { return &each; });
    }
  }
  // Numbers start from the time, so they are also ordered across streams.
  std::ranges::sort(newest, std::greater<>(), &Failure::number);
  newest.resize(std::min(count, newest.size()));
  std::vector<FailedRequest> failures;
  for (const Failure* each : newest) {
    const std::optional<KeptOutcome> outcome = read_record(*each->record);
    CHECK(outcome.has_value());
    failures.push_back({each->number, Bytes(outcome->result)});
  }
  return failures;
}

std::vector<StreamPosition> QueueSessions::positions() const {
  std::vector<StreamPosition> positions;
  for (const auto& [id, node] : nodes_) {
    for (const auto& [epoch, stream] : node.streams) {
      CHECK(stream.admitted == stream.last);
      positions.push_back({id, node.node_id, epoch, stream.last, stream.used, stream.failures_from,
                           stream.successes});
    }
  }
  return positions;
}

std::vector<OutcomeRecord> QueueSessions::records() const {
  std::vector<OutcomeRecord> records;
  for (const auto& [id, node] : nodes_) {
    for (const auto& [epoch, stream] : node.streams) {
      for (const Failure& each : stream.failures) records.push_back(each.record);
    }
  }
  return records;
}

std::size_t QueueSessions::record_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [id, node] : nodes_) {
    for (const auto& [epoch, stream] : node.streams) bytes += stream.bytes;
  }
  return bytes;
}

void QueueSessions::restore(const std::vector<StreamPosition>& positions) {
  nodes_.clear();
  for (const StreamPosition& each : positions) {
    Node& node = nodes_[each.member];
    node.node_id = each.node_id;
    Stream& stream = node.streams[each.epoch];
    stream.admitted = stream.last = each.last;
    stream.used = each.used;
    stream.failures_from = each.failures_from;
    stream.successes = each.successes;
  }
}

void QueueSessions::restore(OutcomeRecord record, const KeptOutcome& outcome) {
  Stream* stream = find(outcome.member, outcome.epoch);
  if (stream == nullptr || outcome.number < stream->failures_from) return;
  keep(*stream, {outcome.number, std::move(record)});
}

}  // namespace rqlite::dedup
