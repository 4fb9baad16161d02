#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "storage/command/command.h"
#include "storage/dedup/client_sessions.h"
#include "storage/execution/group_apply.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/write.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// Lets each queued or forwarded write run once, and answers a repetition with the first outcome.
//
// Commands pass admit() before they run, record() after they have run, and answer() once readers
// can see their effect, each time in the order of the log. dedup/ keeps the state.
//
// Threads: that of the Machine, except for listen().
class Deduplicator {
 public:
  using Work = execution::GroupApply::Work;

  // What admit() has decided about an entry.
  struct Ticket {
    // For the batch of a write queue.
    std::optional<command::StreamPlace> place;
    std::size_t requests = 0;
    std::size_t applied_before = 0;  // its first requests, by an entry that deferred the others
    dedup::QueueSessions::Admission queued = dedup::QueueSessions::Admission::kNew;

    // For a forwarded write.
    std::optional<command::Origin> origin;
    dedup::ForwardedWrites::Admission forwarded = dedup::ForwardedWrites::Admission::kNew;
    std::optional<dedup::ForwardedWrites::Answer> answer;  // what the first copy did
  };

  // `outcomes` must outlive *this. `self` is this node.
  Deduplicator(dedup::ClientSessions& outcomes, raft::RaftId self)
      : outcomes_(outcomes), self_(self) {}

  // Sets the listener for this node's own batches. Once listen(nullptr) returns, the old listener
  // is not called any more. From any thread.
  void listen(BatchListener* listener) EXCLUDES(mutex_);

  // Takes the requests that must not run out of `command`.
  Ticket admit(command::Command& command, raft::Index index,
               const snapshot::ReplicatedState& state);
  // These two tell the listener if the entry has new requests of this node's queue. The second
  // returns whether that queue waits for their commit.
  void begins(const raft::Committed& entry, const Ticket& ticket) EXCLUDES(mutex_);
  bool has_run(const raft::Committed& entry, const Ticket& ticket, const Work& work)
      EXCLUDES(mutex_);
  // The same for the run of an open entry, which comes before admit().
  void begins_ahead(const raft::Committed& entry, const std::optional<command::StreamPlace>& place)
      EXCLUDES(mutex_);
  void has_run_ahead(const std::optional<command::StreamPlace>& place) EXCLUDES(mutex_);
  // Keeps the entry's outcome for its repetitions.
  void record(const raft::Committed& entry, Ticket& ticket, const Work& work);
  // Passes the outcome to whoever waits for it. Takes the results out of `work`.
  void answer(raft::Committed& entry, Ticket& ticket, Work& work) EXCLUDES(mutex_);

  // Whether the outcome of a forwarded write is known.
  [[nodiscard]] bool has_applied(const command::Origin& origin) const {
    return outcomes_.forwarded().find(origin).has_value();
  }
  // False if admit() will certainly take out the only request of the next entry, `command`.
  [[nodiscard]] bool may_admit(const command::Command& command) const {
    if (command.place) return outcomes_.is_next(*command.place);
    return !command.origin || outcomes_.forwarded().look_up(*command.origin) ==
                                  dedup::ForwardedWrites::Admission::kNew;
  }
  // Whether the outcome of a request is known by its idempotency key.
  [[nodiscard]] bool has_applied(BytesView request) const;

 private:
  [[nodiscard]] bool is_own(const std::optional<command::StreamPlace>& place) const {
    return place && raft::RaftId(place->member) == self_;
  }
  [[nodiscard]] bool is_own_batch(const Ticket& ticket) const {
    return is_own(ticket.place) && ticket.queued == dedup::QueueSessions::Admission::kNew;
  }
  void admit_queued(command::Command& command, raft::Index index, Ticket& ticket);
  void record_forwarded(const raft::Committed& entry, Ticket& ticket, const Work& work);
  void answer_queued(raft::Committed& entry, const Ticket& ticket, Work& work) EXCLUDES(mutex_);
  // The results of the first time that `batch` was applied, as far as they are kept: failures, and
  // the results of requests with an idempotency key.
  std::vector<command::RequestResult> results_before(const Ticket& ticket, BytesView batch);
  // The entry that has first used the idempotency key of the only request in `batch`, if known.
  [[nodiscard]] std::optional<raft::Index> index_of_key(BytesView batch) const;

  dedup::ClientSessions& outcomes_;
  const raft::RaftId self_;

  Mutex mutex_;
  BatchListener* listener_ GUARDED_BY(mutex_) = nullptr;
};

// At a start: restores `outcomes` from a snapshot's `state`, and opens its journal in `directory`.
Status open_outcomes(FileSystem& files, const std::string& directory,
                     const snapshot::ReplicatedState& state, dedup::ClientSessions& outcomes,
                     std::unique_ptr<dedup::OutcomeJournal>& journal);

}  // namespace rqlite::replica
