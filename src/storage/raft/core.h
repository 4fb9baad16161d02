#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "storage/raft/log.h"
#include "storage/raft/types.h"

struct RaftBuilder;
struct RaftCore;

namespace rqlite::raft {

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

enum class ChangeKind : std::uint8_t { kAddVoter, kRemove, kAddLearner };

// The most verbose level that raft-rs logs.
enum class LogLevel : std::uint8_t { kError, kWarn, kInfo, kDebug };

// A single-threaded wrapper of raft-rs, TiKV's consensus engine, that does no I/O. The caller feeds
// it messages, ticks and proposals; it returns a Ready that lists what to send, persist and apply.
// The rules for the caller are at the head of driver.h.
//
// Threads: one.
class Core {
 public:
  struct Options {
    RaftId id;
    std::uint64_t election_ticks = 10;  // a follower's election timeout is one to two times this
    std::uint64_t campaign_ticks = 10;  // the same for a candidate; at least election_ticks
    // A leader steps down after one to two times this without a majority. At most election_ticks.
    std::uint64_t lease_ticks = 10;
    std::uint64_t heartbeat_ticks = 1;
    std::uint64_t timeout_seed = 0;             // for the random election timeouts
    std::uint64_t message_bytes_max = 1 << 20;  // entries in one append message
    // Limits on the entries in flight to one peer. The last message may exceed them.
    std::uint64_t inflight_messages_max = 256;
    std::uint64_t inflight_bytes_max = 8 << 20;
    std::uint64_t uncommitted_bytes_max = 256 << 20;
    std::uint64_t committed_bytes_per_ready_max = 4 << 20;
    std::uint64_t tail_bytes_max = 8 << 20;  // newest entries that are kept in memory
    LogLevel log_level = LogLevel::kWarn;
  };

  // Loads what the node has on disk, in the order it is read, into a core that has not started.
  class Builder final : public LogReplay {
   public:
    Builder(const Options& options, const Snapshot& snapshot);
    ~Builder() override;
    Builder(const Builder&) = delete;
    Builder& operator=(const Builder&) = delete;

    void entry(const EntryView& entry) override;
    void restart() override;
    // Consumes the builder.
    [[nodiscard]] std::unique_ptr<Core> start(const HardState& hard_state);

   private:
    RaftBuilder* builder_;
  };

  struct Outgoing {
    RaftId to;
    MessageKind kind;
    BytesView bytes;
  };
  struct ReadState {
    Index index;
    BytesView context;
  };

  // Work for the caller. The views are valid until the next call of ready().
  struct Ready {
    std::uint64_t number = 0;
    std::optional<HardState> hard_state;
    std::optional<Snapshot> snapshot;  // replaces the state machine and the log
    std::vector<EntryView> entries;    // to persist
    std::vector<EntryView> committed;  // to apply
    // Committed entries before this index have no data, unless they change the membership.
    Index data_from;
    std::vector<Outgoing> messages;            // to send at once
    std::vector<Outgoing> persisted_messages;  // to send once everything in this Ready is durable
    std::vector<ReadState> read_states;
  };

  struct Status {
    Term term;
    RaftId leader;  // 0 if unknown
    RaftId vote;
    Index commit;
    Index applied;
    Index first;
    Index last;
    Term last_term;
    Role role = Role::kFollower;
    bool transferring = false;
  };

  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  void tick();
  void campaign();

  // Proposes one or more consecutive entries, sent to each member in one message. Returns the index
  // of the first, or nullopt if all were refused because this node is not the leader, is
  // transferring leadership, or has too many uncommitted bytes.
  std::optional<Index> propose(const std::vector<BytesView>& data);
  // Like propose(), for one membership change. While an earlier change is not applied yet, the
  // index goes to an empty entry of kind kNormal, and the membership stays as it is.
  std::optional<Index> propose_change(ChangeKind kind, RaftId id, BytesView context);

  // Whether this leader has committed entries and no message on its way says so. If no further
  // proposal comes, the caller must call send_update() soon.
  [[nodiscard]] bool owes_update() const;
  // Sends all followers the commit index. Precondition: owes_update().
  void send_update();

  // Returns false if the message cannot be parsed or was refused.
  bool step(BytesView message);
  void read_index(BytesView context);
  void transfer(RaftId to);
  // Asks the leader for a snapshot because this follower's state is unusable. Gives up if it cannot
  // ask within a few heartbeats. Once it has asked, it stores no entries until the snapshot is
  // here.
  void request_snapshot();
  void report_unreachable(RaftId id);
  void report_snapshot(RaftId id, bool arrived);

  // Returns nullopt if there is nothing to do. The caller must handle a Ready, which includes
  // apply_change() for its committed changes, and report it with persisted() before the next call.
  std::optional<Ready> ready();
  void persisted(std::uint64_t ready_number);

  struct Change {
    Bytes conf_state;  // the membership as of this entry
    Bytes context;     // as passed to propose_change()
  };
  // Precondition: `data` comes from a committed entry of kind kChange. Each is applied once, in
  // order.
  Change apply_change(BytesView data);
  void applied(Index index);

  void set_snapshot(const Snapshot& snapshot);
  // Discards entries up to `index` that are applied and covered by the snapshot.
  void compact(Index index);
  // Whether a follower needs a newer snapshot than the last one. Reading it resets it.
  bool take_snapshot_wanted();

  // The first entry from which on all entry data is in memory.
  [[nodiscard]] Index tail_first() const;
  // Returns entries [low, high): at least one, then as many as fit. The views are valid until the
  // next call of entries() or ready(). Precondition: the entries are in memory.
  std::vector<EntryView> entries(Index low, Index high, std::uint64_t bytes_max);

  // Entries [low, high) that a peer needs and that are only on disk: at least one, then as many as
  // fit.
  struct Fetch {
    Index low;
    Index high;
    std::uint64_t bytes_max = 0;
    std::uint64_t id = 0;
  };
  // Returns the next read, which any thread may do and pass to fetched(); nullopt if there is none.
  std::optional<Fetch> take_fetch();
  void fetched(const Fetch& fetch, const std::vector<EntryView>& entries);

  [[nodiscard]] Status status() const;
  // The term of the entry at `index`; 0 if the log does not have it, or no longer has it.
  [[nodiscard]] Term term(Index index) const;
  // On the leader, how far the log of `peer` is known to match; 0 for an unknown peer.
  [[nodiscard]] Index matched(RaftId peer) const;

 private:
  explicit Core(RaftCore* core) : core_(core) {}

  RaftCore* const core_;
};

}  // namespace rqlite::raft
