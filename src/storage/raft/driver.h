#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/raft/core.h"
#include "storage/raft/handover.h"
#include "storage/raft/lease.h"
#include "storage/raft/log.h"
#include "storage/raft/members.h"
#include "storage/raft/pending_proposals.h"
#include "storage/raft/read_rounds.h"
#include "storage/raft/state_machine.h"
#include "storage/raft/transport.h"

namespace rqlite::raft {

// Drives one member's consensus core: takes in events, then runs rounds that write, send and apply
// what the core asks for.
//
// The core's rules, and the function that keeps each of them:
//  - The messages of a Ready are sent at once unless it has a new term or vote; its persisted
//    messages are sent only after its entries and hard state are durable: handle()
//  - The entries of a Ready are durable before the core is told so: handle()
//  - The commit index is durable with any entry that follows it: persist()
//  - The commit index is also durable before another member can learn that a membership change is
//    committed, so messages that may say so wait for the write: handle()
//  - Entries leave the log only once they are applied and covered by a snapshot: snapshot_taken()
//  - Membership changes take effect in order, as their entries are committed: take_committed().
//    So an election never waits for the state machine
//  - A removed member no longer leads but still votes. Members that do not know yet that the
//    removal is committed may need its vote or its commit index to elect a leader: status()
//  - The outcome of sending a snapshot is always reported: see Transport
//
// Threads: one. Uses no clock, thread or lock, so a test can run a whole cluster in one thread.
// `Beside::reader` reads entries that are only on disk, so heartbeats never wait for them. Failure:
// the first storage error is final, as is proof that the data was rolled back (rollback.h). From
// then on round() returns that error.
class Driver {
 public:
  struct Options {
    RaftId id;
    std::size_t round_bytes_max = 8 << 20;       // entries that share one sync
    std::size_t message_bytes_max = 1 << 20;     // entries that are proposed in one message
    std::size_t unapplied_bytes_max = 32 << 20;  // passed to the state machine, not yet applied
    // A leader with a full disk asks each other member at most once per this time to take over.
    std::uint64_t handover_pause_ticks = 100;
    std::function<void(RaftId)> on_handover = nullptr;  // called with the member that is asked
    // If a leader hears from a majority but commits nothing for this long, because no majority
    // stores its entries, it fails waiting proposals and refuses writes until that changes. 0:
    // never.
    std::uint64_t patience_ticks = 0;
    std::function<void(bool is_stuck)> on_stuck = nullptr;  // called when that begins and ends
    // For this long, a leader keeps erased entries for members that lack them. These then need a
    // snapshot.
    std::uint64_t erasure_patience_ticks = 0;
    // The lease that this member renews while it leads; null: none. It must outlive the driver.
    Lease* lease = nullptr;
    // The length of each member's lease, at most Core::Options::election_ticks - 2. For longer than
    // this after a heartbeat, a member gives no vote.
    std::uint64_t lease_ticks = 0;
  };

  // What runs outside the driver's thread. `call` may be called from any thread. It runs its
  // argument on the driver's thread before the next round, or never if that thread has ended.
  struct Beside {
    Executor* reader = nullptr;
    std::function<void(std::function<void(Driver&)>)> call;
  };

  // `core` has just started. All arguments must outlive the driver.
  Driver(const Options& options, Core& core, Log& log, Transport& transport, StateMachine& machine,
         Bytes conf_state);
  // Call before the first round.
  void work_beside(Beside beside) { beside_ = std::move(beside); }
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  // Each of these takes in one event. The next round() acts on all of them.
  void propose(std::unique_ptr<Proposal> proposal);
  void propose_change(ChangeKind kind, RaftId id, BytesView context,
                      std::unique_ptr<Proposal> proposal);
  void read(std::unique_ptr<Read> read);
  void step(BytesView message);
  void tick();
  void campaign();
  // Sends followers the commit index, if owes_update().
  void send_update();
  void transfer(RaftId to);
  // Asks the leader for a snapshot because this follower's state is unusable. Gives up if it cannot
  // ask within a few heartbeats. Once it has asked, it stores no entries until the snapshot is
  // here.
  void request_snapshot();
  void report_unreachable(RaftId id);
  void report_snapshot(RaftId id, bool arrived);
  // The state machine has applied everything up to `index`.
  void applied(Index index);
  // How much of the log to keep for members that lag, although a snapshot covers it: the last
  // `entries` entries and, on the leader, what any member still needs, but at most `bytes`. For a
  // member that was sent a snapshot the limit is `catch_up_bytes` until it has nearly caught up;
  // otherwise it could need one snapshot after another. A single-node cluster keeps nothing.
  struct Retention {
    std::uint64_t entries = 0;
    std::uint64_t bytes = 512 << 20;
    std::uint64_t catch_up_bytes = 512 << 20;
  };
  [[nodiscard]] Index releasable(Index snapshot, const Retention& retention);
  // `member` is being sent a snapshot at `index` and will need the entries after it.
  void keep_after(RaftId member, Index index);

  // The state machine's content at `snapshot` is durable. Entries up to `release` may be deleted.
  void snapshot_taken(const Snapshot& snapshot, Index release);

  // Takes a step to remove from the disk all that the log had at the first call for the entry
  // `erasure`. `snapshot` is the index of the last snapshot. Call it again until it returns kDone,
  // also after an error.
  enum class Erasure : std::uint8_t { kDone, kNeedsSnapshot, kWaits };
  Result<Erasure> erase_log(Index erasure, Index snapshot);

  // Writes, sends and applies everything that is due. Returns the error that stopped the driver.
  Status round();

  // Whether the events since the last round carry enough bytes to make a round due.
  [[nodiscard]] bool round_is_full() const { return round_bytes_ >= options_.round_bytes_max; }

  // Whether followers lack the commit index, and only get it with the next entries.
  [[nodiscard]] bool owes_update() const { return failed_.ok() && core_.owes_update(); }

  // Whether committed entries wait until the state machine has applied earlier ones.
  [[nodiscard]] bool holding_back() const { return handed_ < committed_; }

  // Whether, as of the last tick, this member can apply entries and its log has room for more. If
  // not, or if StateMachine::is_disk_full(), its messages say that it has no free space.
  [[nodiscard]] bool can_write() const { return can_write_; }
  // Whether this member leads and its majority needs a full voter. It ends only at a tick.
  [[nodiscard]] bool is_majority_full() const { return is_majority_full_; }
  // See Handover::majority_free_bytes(). UINT64_MAX unless this member leads.
  [[nodiscard]] std::uint64_t majority_free_bytes() const;

  // Whether, as of the last tick, this member leads but no majority stores its entries.
  [[nodiscard]] bool is_stuck() const { return is_stuck_; }

  // Fails everything that waits. The driver does not run again.
  void stop(const Status& why);

  // A removed member is reported as a follower without a leader.
  [[nodiscard]] Core::Status status() const;
  // No entry after this one has a command. The first entry of a term has none.
  [[nodiscard]] Index last_command() const { return last_command_; }
  [[nodiscard]] Index matched(RaftId peer) const { return core_.matched(peer); }
  [[nodiscard]] const Members& members() const { return members_; }
  [[nodiscard]] StateMachine& machine() const { return machine_; }
  // Whether this member knows that it was removed.
  [[nodiscard]] bool removed() const {
    return !members_.voters.empty() && !members_.contains(options_.id);
  }

 private:
  struct Handed {
    Index index;
    std::size_t bytes;
  };

  // Why this member cannot serve reads as the leader now; ok if it can.
  [[nodiscard]] Status may_lead() const;
  // The same for proposals.
  [[nodiscard]] Status may_propose() const;
  // Reserves log space for one more proposal in this round.
  Status reserve(std::size_t bytes);
  // Whether this member leads, and the other voters have had time to report their free space.
  [[nodiscard]] bool has_heard_voters() const;
  void hand_over_if_full();
  void look_if_stuck();
  // Whether a leader's lease may rest on this member's answer to a heartbeat.
  [[nodiscard]] bool backs_lease() const;
  void renew_lease();
  // Passes the proposals gathered so far to the core, in batches, so that each member gets one
  // message per batch instead of one per entry.
  void propose_gathered();
  void begin_transfer();
  void propose_together(std::vector<std::unique_ptr<Proposal>> proposals);
  [[nodiscard]] Status why_refused() const;
  Status handle(const Core::Ready& ready);
  void note_entries(const Core::Ready& ready);
  // Whether `ready` may commit a membership change, or an entry before one.
  [[nodiscard]] bool may_commit_change(const Core::Ready& ready) const;
  // Whether `ready` has a term or a vote that is not on disk yet.
  [[nodiscard]] bool begins_term(const Core::Ready& ready) const;
  Status persist(const Core::Ready& ready);
  Status install(const Snapshot& snapshot);
  void send(const std::vector<Core::Outgoing>& messages);
  // Reads entries on `Beside::reader`, then calls `then` on the driver's thread.
  using Entries = std::vector<EntryView>;
  void read_beside(const Core::Fetch& fetch, std::function<void(const Entries&)> then);
  void notice_status();

  // driver_apply.cc has the methods from here on, and applied().
  void take_committed(const std::vector<EntryView>& entries, Index data_from);
  // Passes committed entries to the state machine, up to the limit on unapplied bytes.
  void hand_out(const std::vector<EntryView>& at_hand);
  // Whether the limit allows another entry.
  [[nodiscard]] bool may_hand_more() const;
  // Counts the next entry as passed on, and returns it with its proposal.
  Committed hand(const EntryView& entry);

  const Options options_;
  Beside beside_;
  Core& core_;
  Log& log_;
  Transport& transport_;
  StateMachine& machine_;

  Status failed_;
  Handover handover_;
  bool can_write_ = true;
  bool is_majority_full_ = false;
  std::uint64_t ticks_as_leader_ = 0;
  std::uint64_t ticks_since_heartbeat_ = 0;
  bool no_room_ = false;               // for a proposal since the last tick
  std::optional<RaftId> transfer_to_;  // starts in the next round
  bool is_giving_up_ = false;          // the last transfer began because the disk was full
  bool is_stuck_ = false;
  std::uint64_t ticks_without_commit_ = 0;  // while entries were uncommitted
  Index commit_before_;                     // at the last tick
  Members members_;
  HardState state_;       // as the core has it
  HardState written_;     // as it is on disk
  Index last_change_;     // no membership change in the log comes after it
  Index last_command_;    // and no command comes after this one
  Core::Status noticed_;  // last reported to the state machine
  ReadRounds reads_;
  std::vector<std::unique_ptr<Proposal>> gathered_;  // with log space reserved
  PendingProposals pending_;
  std::size_t round_entries_ = 0;
  std::size_t round_bytes_ = 0;

  Index committed_;  // the last entry that the core reported as committed
  Index handed_;     // the last entry passed to the state machine
  bool is_reading_committed_ = false;
  std::deque<Handed> unapplied_;
  std::size_t unapplied_bytes_ = 0;
  std::map<RaftId, Index> kept_after_;
  // The last erasure that the log has begun, and the time since then.
  Index erasure_;
  std::uint64_t ticks_since_erasure_ = 0;
  // Committed changes whose entries have not been passed on yet, by index.
  std::map<Index, Core::Change> changes_;
};

}  // namespace rqlite::raft
