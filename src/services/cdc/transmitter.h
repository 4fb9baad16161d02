#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "services/cdc/change_queue.h"
#include "services/cdc/change_record.h"
#include "services/cdc/config.h"
#include "services/cdc/receiver.h"
#include "storage/raft/types.h"

namespace rqlite::cdc {

// The other voters of the cluster.
class OtherMembers {
 public:
  virtual ~OtherMembers() = default;
  // How far the leader is; see ChangeQueue.
  struct Progress {
    raft::Index delivered;
    raft::Index settled;

    friend bool operator==(const Progress&, const Progress&) = default;
  };
  // Tells them. Does not block.
  virtual void announce(const Progress& progress) = 0;
  // Asks all of them for the changes after `sent`. Blocks.
  struct Answers {
    std::vector<MissedChanges> changes;
    bool all = true;  // each of them has answered
  };
  virtual Answers ask(const Position& sent) = 0;
};

// Sends the queue's changes to the receiver while this node leads: in order, one request at a time,
// and each until it is accepted.
//
// After a leader change the new leader goes on from the last index that it has heard of. So the
// receiver may get changes twice, but misses none. If this node has not captured some of them,
// because it got a snapshot instead, another member sends them.
//
// A request that is too large for the receiver is sent again in smaller ones, and later ones grow
// again slowly. An entry's rows are in several requests only if one has no room for them.
//
// All members hear up to where nothing more is to be sent, so only a new leader that has not heard
// it asks the others. If one of them does not answer then, and no other knows, that one may be the
// only member with changes that the receiver lacks: nothing is sent until it answers, or is no
// member any more.
//
// Has no thread: the owner calls run() when it is due. Not thread-safe, except for counters() and
// awaited().
class Transmitter {
 public:
  // All must outlive *this.
  struct Dependencies {
    ChangeQueue& queue;
    Receiver& receiver;
    OtherMembers& members;
    const Clock& clock;
  };
  Transmitter(Config config, std::string node_id, Dependencies deps)
      : config_(std::move(config)), node_id_(std::move(node_id)), deps_(deps) {}

  // Each request names the cluster, because the indexes of another one begin again.
  void set_cluster_id(std::string id) { cluster_id_ = std::move(id); }

  // Does what is due, which may block for Config::timeout. Returns when to call it again, unless
  // leadership changes or wakes_at() changes are waiting before.
  TimePoint run(bool leads);
  [[nodiscard]] std::uint64_t wakes_at() const { return wakes_at_; }
  // Has the next run() tell the other members how far this node is.
  void announce_soon() { next_announcement_ = {}; }

  // The entries whose changes may be on a member that does not answer; nullopt: none.
  [[nodiscard]] std::optional<Gap> awaited() EXCLUDES(mutex_);

  struct Counters {
    std::atomic<std::uint64_t> sent{0};  // requests that were accepted
    std::atomic<std::uint64_t> failed{0};
    std::atomic<std::uint64_t> repeated{0};  // of the failed ones
    std::atomic<std::uint64_t> dropped{0};   // given up after Config::retries_max
    std::atomic<std::uint64_t> bytes{0};     // of all attempts
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  static constexpr std::size_t kBatchBytesMax = 16 << 20;

  Status work(TimePoint now);
  // Fills batch_ with what comes next, or leaves it empty.
  Status take_batch(TimePoint now);
  Status take_missed(const Gap& gap);
  // Some members did not answer, and the others have none of these changes.
  void await(const Gap& gap) EXCLUDES(mutex_);
  void await_nothing() EXCLUDES(mutex_);
  [[nodiscard]] OtherMembers::Progress progress() const;
  void send(TimePoint now);
  void note_failure(const Status& why, TimePoint now);
  // Leaves those rows for later that are too many for a request, but not the first.
  void shorten_batch();
  [[nodiscard]] std::size_t batch_bytes() const;
  // Up to where everything is sent, or given up.
  [[nodiscard]] Position sent() const;
  // The batch needs no more attempts.
  void end_batch();
  [[nodiscard]] Bytes body() const;

  const Config config_;
  const std::string node_id_;
  const Dependencies deps_;
  Counters counters_;

  std::string cluster_id_;
  std::vector<Change> batch_;               // to send next
  std::uint64_t failures_ = 0;              // of the batch, in a row
  std::size_t bytes_max_ = kBatchBytesMax;  // of the changes in a request; less after a refusal
  TimePoint next_growth_{};                 // of bytes_max_
  raft::Index passed_;  // up to here nothing more is to be sent, though not all was accepted
  Position part_;     // of an entry that is sent in several requests; only `part` and `rows` count
  raft::Index seen_;  // the first change that waits for its batch to fill, and since when
  TimePoint seen_at_{};
  TimePoint next_try_{};
  TimePoint next_announcement_{};
  TimePoint next_complaint_{};
  TimePoint next_size_complaint_{};
  TimePoint next_notice_{};  // that a member is awaited
  bool was_leader_ = false;
  std::atomic<std::uint64_t> wakes_at_{1};

  Mutex mutex_;
  std::optional<Gap> awaited_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::cdc
