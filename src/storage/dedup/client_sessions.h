#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/dedup/forwarded_writes.h"
#include "storage/dedup/queue_sessions.h"
#include "storage/dedup/request_keys.h"

namespace rqlite::dedup {

// The nodes that have sessions: current and former members, by Raft id, with their node ids.
struct KnownNodes {
  QueueSessions::NodeIds members;
  QueueSessions::NodeIds former;
  std::uint32_t level = command::kFirstLevel;  // of the cluster
};

// The positions of all sessions, which a snapshot stores beside their records.
struct SessionPositions {
  std::vector<StreamPosition> streams;
  std::vector<SenderPosition> senders;

  friend bool operator==(const SessionPositions&, const SessionPositions&) = default;
};

// The outcomes of requests. This part of the replicated state ensures that a queued batch, a
// forwarded write and a request with an idempotency key are executed once, and lets clients ask for
// the outcome later.
//
// Threads: the apply thread, except for position(), verdict() and last_failures().
class ClientSessions {
 public:
  // See QueueSessions.
  QueueSessions::Admission admit(const command::StreamPlace& place, std::size_t requests,
                                 raft::Index index) EXCLUDES(mutex_);
  void applied(const command::StreamPlace& place, raft::Index index,
               const std::vector<command::RequestResult>& results) EXCLUDES(mutex_);
  void defer_rest(const command::StreamPlace& place) EXCLUDES(mutex_);
  [[nodiscard]] std::uint64_t admitted_from(const command::StreamPlace& place) EXCLUDES(mutex_);
  [[nodiscard]] bool is_next(const command::StreamPlace& place) EXCLUDES(mutex_);
  // From any thread.
  [[nodiscard]] QueueSessions::Position position(raft::RaftId member, std::uint64_t epoch)
      EXCLUDES(mutex_);
  [[nodiscard]] QueueSessions::Verdict verdict(raft::RaftId member, std::uint64_t number)
      EXCLUDES(mutex_);
  [[nodiscard]] QueueSessions::Verdict verdict(std::string_view node_id, std::uint64_t number)
      EXCLUDES(mutex_);
  [[nodiscard]] std::vector<QueueSessions::FailedRequest> last_failures(std::string_view node_id,
                                                                        std::size_t count)
      EXCLUDES(mutex_);
  // Precondition: everything admitted has been applied.
  void members_changed(const KnownNodes& nodes) EXCLUDES(mutex_);

  [[nodiscard]] ForwardedWrites& forwarded() { return forwarded_; }

  // The idempotency keys. When executing requests, call find() and add(), then one of the next two.
  [[nodiscard]] RequestKeys& keys() { return keys_; }
  void commit_keys();
  void roll_back_keys() { keys_.roll_back(); }
  // Replaces all keys by those of pack_keys(), which get `index`. The next snapshot then saves
  // everything that is still kept. Returns false, and changes nothing, if `packed` is malformed.
  [[nodiscard]] bool replace_keys(BytesView packed, raft::Index index);

  // Drops the rows of all results, as without_rows() does. The next snapshot then saves everything
  // that is still kept. Precondition: everything admitted has been applied.
  void drop_rows(const KnownNodes& nodes) EXCLUDES(mutex_);

  // For snapshots: the records that no snapshot has saved yet, and their size. If there are too
  // many, they are dropped, and only take_all() returns everything still kept.
  [[nodiscard]] std::vector<OutcomeRecord> take_unsaved();
  // Call when writing them to the journal failed.
  void drop_unsaved();
  [[nodiscard]] std::size_t unsaved_bytes() const {
    return unsaved_bytes_ + forwarded_.unsaved_bytes();
  }
  [[nodiscard]] bool unsaved_dropped() const { return unsaved_dropped_; }
  // All records kept, including unsaved ones, and their size. take_all() marks them as saved.
  [[nodiscard]] std::vector<OutcomeRecord> records() EXCLUDES(mutex_);
  [[nodiscard]] std::vector<OutcomeRecord> take_all() EXCLUDES(mutex_);
  [[nodiscard]] std::size_t record_bytes() EXCLUDES(mutex_);
  [[nodiscard]] SessionPositions positions() EXCLUDES(mutex_);

  // At start, before anything else: restores what positions() returned, then the records.
  void restore(const SessionPositions& positions, const KnownNodes& nodes) EXCLUDES(mutex_);
  // Returns false if this release does not know the record.
  [[nodiscard]] bool restore(OutcomeRecord record) EXCLUDES(mutex_);
  // Replaces everything with another member's state. Returns false as above.
  [[nodiscard]] bool replace(const SessionPositions& positions, const KnownNodes& nodes,
                             const std::vector<OutcomeRecord>& records) EXCLUDES(mutex_);

 private:
  void restore_positions(const SessionPositions& positions, const KnownNodes& nodes,
                         QueueSessions& streams);
  [[nodiscard]] bool restore_record(OutcomeRecord record, QueueSessions& streams);
  void note_unsaved(std::vector<OutcomeRecord> records);

  void forget_unsaved();

  RequestKeys keys_;
  ForwardedWrites forwarded_;
  // Without forwarded writes, most of which are answered before the next snapshot.
  std::vector<OutcomeRecord> unsaved_;
  std::size_t unsaved_bytes_ = 0;
  bool unsaved_dropped_ = false;

  Mutex mutex_;
  QueueSessions streams_ GUARDED_BY(mutex_);
};

// Why a node stops if restore() or replace() returns false.
Status unknown_outcomes();

}  // namespace rqlite::dedup
