#include "storage/dedup/client_sessions.h"

#include <utility>

#include "common/base/check.h"
#include "storage/dedup/packed_keys.h"

namespace rqlite::dedup {
namespace {

// Somewhat more than is ever kept. Beyond it, most unsaved records would be obsolete.
constexpr std::size_t kUnsavedBytesMax = 96 << 20;

}  // namespace

QueueSessions::Admission ClientSessions::admit(const command::StreamPlace& place,
                                               std::size_t requests, raft::Index index) {
  MutexLock lock(mutex_);
  return streams_.admit(place, requests, index);
}

void ClientSessions::applied(const command::StreamPlace& place, raft::Index index,
                             const std::vector<command::RequestResult>& results) {
  std::vector<OutcomeRecord> kept;
  {
    MutexLock lock(mutex_);
    kept = streams_.applied(place, index, results);
  }
  note_unsaved(std::move(kept));
}

void ClientSessions::defer_rest(const command::StreamPlace& place) {
  MutexLock lock(mutex_);
  streams_.defer_rest(place);
}

std::uint64_t ClientSessions::admitted_from(const command::StreamPlace& place) {
  MutexLock lock(mutex_);
  return streams_.admitted_from(place);
}

bool ClientSessions::is_next(const command::StreamPlace& place) {
  MutexLock lock(mutex_);
  return streams_.is_next(place);
}

QueueSessions::Position ClientSessions::position(raft::RaftId member, std::uint64_t epoch) {
  MutexLock lock(mutex_);
  return streams_.position(member, epoch);
}

QueueSessions::Verdict ClientSessions::verdict(raft::RaftId member, std::uint64_t number) {
  MutexLock lock(mutex_);
  return streams_.verdict(member, number);
}

QueueSessions::Verdict ClientSessions::verdict(std::string_view node_id, std::uint64_t number) {
  MutexLock lock(mutex_);
  return streams_.verdict(node_id, number);
}

std::vector<QueueSessions::FailedRequest> ClientSessions::last_failures(std::string_view node_id,
                                                                        std::size_t count) {
  MutexLock lock(mutex_);
  return streams_.last_failures(node_id, count);
}

void ClientSessions::members_changed(const KnownNodes& nodes) {
  forwarded_.members_changed([&](raft::RaftId id) { return nodes.members.contains(id); });
  MutexLock lock(mutex_);
  streams_.members_changed(nodes.members, nodes.former, nodes.level);
}

void ClientSessions::commit_keys() { note_unsaved(keys_.commit()); }

bool ClientSessions::replace_keys(BytesView packed, raft::Index index) {
  const std::optional<std::vector<OutcomeRecord>> records = unpack_keys(packed, index);
  if (!records) return false;
  keys_.clear();
  for (const OutcomeRecord& each : *records) keys_.restore(each, read_record(*each).value());
  drop_unsaved();
  return true;
}

void ClientSessions::drop_rows(const KnownNodes& nodes) {
  const bool is_known = replace(positions(), nodes, without_rows(records()));
  CHECK(is_known);
  drop_unsaved();
}

void ClientSessions::note_unsaved(std::vector<OutcomeRecord> records) {
  for (OutcomeRecord& each : records) {
    unsaved_bytes_ += each->size();
    unsaved_.push_back(std::move(each));
  }
  if (unsaved_bytes_ <= kUnsavedBytesMax && !unsaved_dropped_) return;
  drop_unsaved();
}

void ClientSessions::drop_unsaved() {
  forget_unsaved();
  unsaved_dropped_ = true;
}

void ClientSessions::forget_unsaved() {
  unsaved_.clear();
  unsaved_bytes_ = 0;
}

std::vector<OutcomeRecord> ClientSessions::take_unsaved() {
  std::vector<OutcomeRecord> records = std::move(unsaved_);
  forget_unsaved();
  for (OutcomeRecord& each : forwarded_.take_unsaved()) records.push_back(std::move(each));
  return records;
}

std::vector<OutcomeRecord> ClientSessions::take_all() {
  (void)take_unsaved();
  unsaved_dropped_ = false;
  return records();
}

std::vector<OutcomeRecord> ClientSessions::records() {
  std::vector<OutcomeRecord> records = keys_.records();
  for (OutcomeRecord& each : forwarded_.records()) records.push_back(std::move(each));
  MutexLock lock(mutex_);
  for (OutcomeRecord& each : streams_.records()) records.push_back(std::move(each));
  return records;
}

std::size_t ClientSessions::record_bytes() {
  MutexLock lock(mutex_);
  return keys_.record_bytes() + forwarded_.record_bytes() + streams_.record_bytes();
}

SessionPositions ClientSessions::positions() {
  MutexLock lock(mutex_);
  return {streams_.positions(), forwarded_.positions()};
}

void ClientSessions::restore(const SessionPositions& positions, const KnownNodes& nodes) {
  MutexLock lock(mutex_);
  restore_positions(positions, nodes, streams_);
}

bool ClientSessions::restore(OutcomeRecord record) {
  MutexLock lock(mutex_);
  return restore_record(std::move(record), streams_);
}

void ClientSessions::restore_positions(const SessionPositions& positions, const KnownNodes& nodes,
                                       QueueSessions& streams) {
  forwarded_.restore(positions.senders);
  streams.restore(positions.streams);
  streams.members_changed(nodes.members, nodes.former, nodes.level);
}

bool ClientSessions::restore_record(OutcomeRecord record, QueueSessions& streams) {
  const std::optional<KeptOutcome> outcome = read_record(*record);
  if (!outcome) return false;
  switch (outcome->kind) {
    case KeptOutcome::Kind::kKeyed:
      keys_.restore(std::move(record), *outcome);
      break;
    case KeptOutcome::Kind::kForwarded:
      forwarded_.restore(std::move(record), *outcome);
      break;
    case KeptOutcome::Kind::kQueued:
      streams.restore(std::move(record), *outcome);
      break;
  }
  return true;
}

Status unknown_outcomes() {
  return {
      Code::kFailed,
      "what is kept of earlier requests has something that this release does not know: start the "
      "release that wrote it. Nothing is lost"};
}

bool ClientSessions::replace(const SessionPositions& positions, const KnownNodes& nodes,
                             const std::vector<OutcomeRecord>& records) {
  forget_unsaved();
  unsaved_dropped_ = false;
  keys_.clear();
  // Other threads must not see a position without its failures: they would take those requests for
  // successful.
  QueueSessions streams;
  restore_positions(positions, nodes, streams);
  for (const OutcomeRecord& each : records) {
    if (!restore_record(each, streams)) return false;
  }
  MutexLock lock(mutex_);
  std::swap(streams_, streams);
  return true;
}

}  // namespace rqlite::dedup
