#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/peer/starts.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/net/client.h"
#include "common/net/frame_stream.h"
#include "storage/command/release.h"
#include "storage/raft/message.h"
#include "storage/raft/transport.h"
#include "storage/replica/members/membership.h"

namespace rqlite::peer {

// The node ID by which a stream's sender knows the receiver, as a hash, because any text may be a
// node ID. A sender that does not know it yet sends none.
inline constexpr std::string_view kToNameHeader = "Rqlite-To-Name";
std::string hash_of_name(std::string_view node_id);

// Prevents copies of large entries to a member. Until the Raft core knows how far the member's log
// goes, it sends the next entries again with each heartbeat that is answered. Over a slow network,
// copies of the same megabytes would delay all later messages.
class LargeEntries {
 public:
  // Smaller messages are sent quickly.
  static constexpr std::size_t kBytesMin = 256 << 10;

  // Whether to send `message`. False: it is a copy of the last one, which may still be waiting to
  // be sent. `something_waits`: earlier messages may still be waiting.
  bool note(BytesView message, bool something_waits);

 private:
  raft::Term term_;
  raft::EntryId before_;
};

// Decides which connection failures to log: one that has lasted for a while, a new reason, and a
// refusal at once.
class LinkTrouble {
 public:
  struct Options {
    std::chrono::nanoseconds patience{std::chrono::seconds(5)};  // as long as a restart may take
    std::chrono::nanoseconds pause{std::chrono::seconds(30)};    // between new reasons
  };

  explicit LinkTrouble(Options options) : options_(options) {}

  // A connection failed; `is_refusal`: the other node answered, and refused this one. Returns
  // whether to log that.
  bool failed(const std::string& why, bool is_refusal, TimePoint now);
  // A connection was made. Returns whether to log that, because a failure was logged.
  bool over();

 private:
  const Options options_;
  std::optional<TimePoint> failing_since_;
  std::string told_;  // the reason logged last; empty: none
  TimePoint told_at_;
};

// Sends Raft's messages to other members and receives theirs, over streams that are opened when
// there is something to send. Meanwhile a few messages wait for the stream, because the loss of a
// candidate's vote requests would cost another election. Any other message that cannot be sent at
// once is lost, and Raft is told.
//
// Log entries have a stream of their own. One may take many seconds over a slow network, and a
// leader that sends no heartbeats in that time loses its leadership.
//
// Threads: send() on the Raft thread; it writes to the socket itself, because a hand-over to
// another thread takes as long as the way to a peer. Everything else on any thread. Messages are
// received on the client's thread, which has no other work.
class RaftTransport final : public raft::Transport {
 public:
  // Gets incoming messages, and what became of outgoing ones. Called on network threads, or on the
  // Raft thread from send(). Must not block.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_message(raft::RaftId from, Bytes message) = 0;
    // The message announces a snapshot, which this node has to fetch.
    virtual void on_snapshot(raft::RaftId from, Bytes message) = 0;
    // The message that announces a snapshot to `to` was sent, or not.
    virtual void on_snapshot_sent(raft::RaftId to, bool sent) = 0;
    virtual void on_unreachable(raft::RaftId to) = 0;
  };

  enum class Lane : std::size_t { kSigns, kLog };

  // `address` is this node's, for others; `release` returns its current release. `starts`, if there
  // is one, is shown to other members; there are no streams to them before it has begun. All must
  // outlive it.
  RaftTransport(raft::RaftId self, std::string address, net::Client& client, const Clock& clock,
                Listener& listener, std::function<command::Release()> release,
                Starts* starts = nullptr);
  ~RaftTransport() override;

  // Sets the members, and the pass that this node shows to them.
  void set_members(const std::string& pass, const replica::Membership& membership) EXCLUDES(mutex_);
  // Another member has connected, and names its address. `pass`: as for set_members(). This node
  // may know neither yet, but has to answer. A known address has precedence, except for the only
  // voter: if that voter has moved, the others learn its new address only from itself, and must
  // answer there.
  void learn(raft::RaftId id, const std::string& address, const std::string& pass) EXCLUDES(mutex_);
  void send(raft::RaftId to, raft::MessageKind kind, BytesView message) override EXCLUDES(mutex_);
  // Takes over a stream from another member; `received` was already read from it. On the socket's
  // thread.
  void accept(raft::RaftId from, Lane lane, std::unique_ptr<net::Socket> socket, BytesView received)
      EXCLUDES(mutex_);
  // Closes all streams, and opens no more.
  void close() EXCLUDES(mutex_);

  // When the last message came from `peer`; TimePoint() if none has.
  [[nodiscard]] TimePoint heard_at(raft::RaftId peer) EXCLUDES(mutex_);

  // Of one member, for status.
  struct PeerReport {
    raft::RaftId id;
    std::string address;
    bool connected = false;  // to it
    std::uint64_t sent = 0;  // messages
    std::uint64_t sent_bytes = 0;
    std::uint64_t lost = 0;  // messages that could not be sent
    std::uint64_t received = 0;
    std::uint64_t connects = 0;
    TimePoint heard_at{};  // when the last message came; TimePoint(): none has
    // Of its stream, as recently measured by the system.
    std::optional<std::chrono::microseconds> round_trip = std::nullopt;
  };
  [[nodiscard]] std::vector<PeerReport> report() EXCLUDES(mutex_);

 private:
  using Streams = std::vector<std::shared_ptr<net::FrameStream>>;

  // The connection to a member for one lane.
  struct Way {
    std::shared_ptr<net::FrameStream> stream;  // null: there is none now
    bool dialing = false;
    std::uint64_t number = 0;  // of the stream, or of the attempt to open it
    TimePoint not_before{};
    std::vector<Bytes> waiting;  // while dialing
    std::size_t waiting_bytes = 0;
    LargeEntries large;

    // Keeps the message until there is a stream. False: there is no room, or none is being opened.
    bool wait(BytesView message);
  };
  struct Link {
    std::string address;
    std::string known;    // in the membership; empty: it is no known member
    std::string node_id;  // likewise
    bool is_only_voter = false;
    std::array<Way, 2> ways;  // by lane
    LinkTrouble trouble{LinkTrouble::Options()};
    PeerReport counts;

    [[nodiscard]] Way& way(Lane lane) { return ways[static_cast<std::size_t>(lane)]; }
    // Gives up all streams, also those being opened. Returns those that the caller has to close.
    Streams drop(std::uint64_t& numbers);
  };
  // A stream from another member.
  struct Source {
    std::shared_ptr<net::FrameStream> stream;
    std::uint64_t number = 0;
  };

  void dial(raft::RaftId to, Link& link, Lane lane) REQUIRES(mutex_);
  void on_dialed(raft::RaftId to, Lane lane, std::uint64_t number, net::UpgradeResult result)
      EXCLUDES(mutex_);
  // Null if `number` is not the current one.
  Link* find(raft::RaftId to, Lane lane, std::uint64_t number) REQUIRES(mutex_);
  void note_trouble(Link& link, const Status& why) REQUIRES(mutex_);
  void on_way_closed(raft::RaftId to, Lane lane, std::uint64_t number) EXCLUDES(mutex_);
  void on_frame(raft::RaftId from, Bytes frame) EXCLUDES(mutex_);

  const raft::RaftId self_;
  const std::string address_;  // of this node, for others
  const std::function<command::Release()> release_;
  Starts* const starts_;
  net::Client& client_;
  const Clock& clock_;
  Listener& listener_;

  Mutex mutex_;
  bool closed_ GUARDED_BY(mutex_) = false;
  std::string pass_ GUARDED_BY(mutex_);
  std::uint64_t numbers_ GUARDED_BY(mutex_) = 0;
  std::map<raft::RaftId, Link> links_ GUARDED_BY(mutex_);
  std::map<std::pair<raft::RaftId, Lane>, Source> sources_ GUARDED_BY(mutex_);
  struct Heard {
    TimePoint at;
    std::uint64_t messages = 0;
  };
  std::map<raft::RaftId, Heard> heard_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::peer
