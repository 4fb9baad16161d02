#include "storage/replica/apply/deduplicator.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/replica/propose/write_proposal.h"

namespace rqlite::replica {
namespace {

using Forwarded = dedup::ForwardedWrites::Admission;
using Queued = dedup::QueueSessions::Admission;

constexpr const char* kForwardedTooLate =
    "a forwarded write came too late: the member that sent it has had an answer, was started "
    "again, or is no member";

// Takes the place of a request that an earlier entry has applied, so that the others keep their
// numbers.
BytesView request_that_has_run() {
  static const Bytes kBatch = command::refused_request(command::kOutcomeNotKept);
  return command::first_request(kBatch);
}

// Null if another node has proposed the entry, or its proposer has had an answer.
WriteProposal* waiting_proposal(raft::Committed& entry) {
  auto* proposal = static_cast<WriteProposal*>(entry.proposal.get());
  return proposal != nullptr && proposal->waits() ? proposal : nullptr;
}

}  // namespace

void Deduplicator::listen(BatchListener* listener) {
  MutexLock lock(mutex_);
  listener_ = listener;
}

Deduplicator::Ticket Deduplicator::admit(command::Command& command, raft::Index index,
                                         const snapshot::ReplicatedState& state) {
  Ticket ticket;
  if (command.origin) {
    ticket.origin = command.origin;
    ticket.forwarded = state.members.contains(raft::RaftId(command.origin->member))
                           ? outcomes_.forwarded().admit(*command.origin, index)
                           : Forwarded::kStale;
    if (ticket.forwarded != Forwarded::kNew) command.requests.clear();
  }
  if (command.place) admit_queued(command, index, ticket);
  return ticket;
}

void Deduplicator::admit_queued(command::Command& command, raft::Index index, Ticket& ticket) {
  ticket.place = command.place;
  ticket.requests = command.requests.size();
  command::StreamPlace rest = *command.place;
  if (command::has_tentative_entries(command.header.level)) {
    const std::uint64_t admitted = outcomes_.admitted_from(rest);
    if (admitted < ticket.requests) ticket.applied_before = admitted;
  }
  rest.first += ticket.applied_before;
  std::fill_n(command.requests.begin(), ticket.applied_before, request_that_has_run());
  ticket.queued = outcomes_.admit(rest, ticket.requests - ticket.applied_before, index);
  if (ticket.queued != Queued::kNew) command.requests.clear();
}

void Deduplicator::begins(const raft::Committed& entry, const Ticket& ticket) {
  if (!is_own_batch(ticket)) return;
  MutexLock lock(mutex_);
  if (listener_ != nullptr) listener_->on_stream_begins(entry.payload().size());
}

bool Deduplicator::has_run(const raft::Committed& entry, const Ticket& ticket, const Work& work) {
  if (!is_own_batch(ticket)) return false;
  const std::uint64_t last = ticket.place->first + work.results.size() - 1;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < work.results.size(); i++) bytes += work.command.requests[i].size();
  MutexLock lock(mutex_);
  if (listener_ == nullptr) return false;
  listener_->on_stream_ends(bytes);
  return listener_->on_stream_executed(ticket.place->epoch, last, entry.index,
                                       entry.proposal != nullptr);
}

void Deduplicator::begins_ahead(const raft::Committed& entry,
                                const std::optional<command::StreamPlace>& place) {
  MutexLock lock(mutex_);
  if (is_own(place) && listener_ != nullptr) listener_->on_stream_begins(entry.payload().size());
}

void Deduplicator::has_run_ahead(const std::optional<command::StreamPlace>& place) {
  MutexLock lock(mutex_);
  if (is_own(place) && listener_ != nullptr) listener_->on_stream_ends(0);
}

void Deduplicator::record(const raft::Committed& entry, Ticket& ticket, const Work& work) {
  if (ticket.place && ticket.queued == Queued::kNew) {
    outcomes_.applied(*ticket.place, entry.index, work.results);
    if (work.is_deferred) outcomes_.defer_rest(*ticket.place);
  }
  if (ticket.origin) record_forwarded(entry, ticket, work);
}

void Deduplicator::record_forwarded(const raft::Committed& entry, Ticket& ticket,
                                    const Work& work) {
  switch (ticket.forwarded) {
    case Forwarded::kNew:
      if (work.is_deferred) return outcomes_.forwarded().deferred(*ticket.origin);
      return outcomes_.forwarded().applied(*ticket.origin, entry.index, work.results.front());
    case Forwarded::kSeen:
      outcomes_.forwarded().repeated(*ticket.origin);
      // Look it up now: a later entry may say that it was answered, and the outcome is dropped.
      if (entry.proposal) ticket.answer = outcomes_.forwarded().find(*ticket.origin);
      return;
    case Forwarded::kStale:
      return;
  }
}

void Deduplicator::answer(raft::Committed& entry, Ticket& ticket, Work& work) {
  WriteProposal* const proposal = waiting_proposal(entry);
  if (ticket.origin && ticket.forwarded != Forwarded::kNew) {
    if (proposal == nullptr) return;
    if (!ticket.answer) return proposal->failed({Code::kUnknown, kForwardedTooLate});
    work.results.resize(1);
    work.results.front() = std::move(ticket.answer->result);
    const raft::Index index = index_of_key(entry.payload()).value_or(ticket.answer->index);
    return proposal->applied(index, std::move(work.results));
  }
  if (ticket.applied_before > 0 && !work.results.empty()) {
    std::vector<command::RequestResult> before = results_before(ticket, entry.payload());
    before.resize(ticket.applied_before);
    std::ranges::move(before, work.results.begin());
  }
  if (work.is_deferred) {
    if (proposal != nullptr) proposal->deferred(work.command, std::move(work.results));
    return;
  }
  if (ticket.place) return answer_queued(entry, ticket, work);
  const bool is_replay = work.results.size() == 1 && work.results.front().index != 0;
  const raft::Index index = is_replay ? raft::Index(work.results.front().index) : entry.index;
  if (proposal != nullptr) proposal->applied(index, std::move(work.results));
}

void Deduplicator::answer_queued(raft::Committed& entry, const Ticket& ticket, Work& work) {
  WriteProposal* const proposal = waiting_proposal(entry);
  if (proposal == nullptr) {
    if (!is_own_batch(ticket)) return;
    MutexLock lock(mutex_);
    if (listener_ == nullptr) return;
    return listener_->on_stream_applied(ticket.place->epoch, ticket.place->first, entry.index,
                                        std::move(work.results));
  }
  switch (ticket.queued) {
    case Queued::kNew:
      return proposal->applied(entry.index, std::move(work.results));
    case Queued::kSeen:
      return proposal->applied(entry.index, results_before(ticket, entry.payload()));
    case Queued::kEarly:
      return proposal->failed({Code::kUnavailable, "a batch before it is missing"});
    case Queued::kLate:
      return proposal->failed({Code::kUnavailable, "its queue has been started anew since"});
  }
}

std::vector<command::RequestResult> Deduplicator::results_before(const Ticket& ticket,
                                                                 BytesView batch) {
  std::vector<command::RequestResult> results(ticket.requests);
  const std::optional<command::Command> decoded = command::decode_command(batch);
  CHECK(decoded && decoded->requests.size() == results.size());
  const raft::RaftId member(ticket.place->member);
  for (std::size_t i = 0; i < results.size(); i++) {
    const command::RequestReader request(decoded->requests[i]);
    if (auto known = outcomes_.keys().find(request)) {
      results[i] = std::move(*known);
      // As far as this node knows, this was the request that ran.
      using Key = command::RequestResult::Key;
      if (results[i].key == Key::kReplayed) results[i].key = Key::kFirst;
      continue;
    }
    results[i] = outcomes_.verdict(member, ticket.place->first + i).to_result();
  }
  return results;
}

std::optional<raft::Index> Deduplicator::index_of_key(BytesView batch) const {
  const auto known = outcomes_.keys().find(command::RequestReader(command::first_request(batch)));
  return known && known->index != 0 ? std::optional(raft::Index(known->index)) : std::nullopt;
}

bool Deduplicator::has_applied(BytesView request) const {
  return outcomes_.keys().find(command::RequestReader(request)).has_value();
}

Status open_outcomes(FileSystem& files, const std::string& directory,
                     const snapshot::ReplicatedState& state, dedup::ClientSessions& outcomes,
                     std::unique_ptr<dedup::OutcomeJournal>& journal) {
  outcomes.restore(state.positions, known_nodes(state));
  bool known = true;
  Result<std::unique_ptr<dedup::OutcomeJournal>> opened = dedup::OutcomeJournal::open(
      files, directory, state.journal,
      [&](dedup::OutcomeRecord each) { known = outcomes.restore(std::move(each)) && known; });
  if (!opened.ok()) return opened.error();
  if (!known) return dedup::unknown_outcomes();
  journal = std::move(*opened);
  return {};
}

}  // namespace rqlite::replica
