#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "services/watch/subscription.h"
#include "storage/raft/types.h"

namespace rqlite::watch {

// Decides which live query runs when, and who gets its result. A group is the set of streams with
// one query. It keeps no result: each stream remembers a digest of the last one that it got.
//
// Order: one run at a time, so no result is older than the one before. A group runs again if the
// applied index differs from that before its last run, so the latest state always arrives. A
// stream gets only the results of runs that began after it was added.
//
// Has no thread or lock. Not thread-safe.
class Groups {
 public:
  struct Limits {
    std::size_t streams_max = 4096;
    // For queries, unsent events and the connections' slices. Queries may take a quarter.
    std::size_t bytes_max = 64 << 20;
  };
  // After a run, its group rests for kRestMin, or kRestFactor times as long as the run took.
  static constexpr Nanos kRestMin = std::chrono::milliseconds(100);
  static constexpr int kRestFactor = 10;
  // A query that keeps timing out must not occupy an idle node.
  static constexpr int kTriesMax = 3;
  // After so long, an idle stream gets a sign of life, and its query runs again, because it may
  // read the clock.
  static constexpr Nanos kIdleInterval = std::chrono::seconds(10);

  // `clock` must outlive *this.
  Groups(const Limits& limits, const Clock& clock) : limits_(limits), clock_(clock) {}

  // Beyond the limits, it ends the stream with the reason.
  void add(Subscription subscription);

  // Returns the query to run now, which stays valid until end_run(); null if there is none.
  [[nodiscard]] const Query* begin_run(raft::Index applied);
  void end_run(const Outcome& outcome);
  // When begin_run() may have work although nothing was applied; TimePoint::max(): never.
  [[nodiscard]] TimePoint due() const;
  // Whether a group has rested, and only waits for the applied index to change.
  [[nodiscard]] bool awaits_write() const;

  // Forgets closed streams, and attends to idle ones. Unless this node `is_fresh`, ends the streams
  // that need fresh data. Call it once a second.
  void sweep(bool is_fresh);
  void end_all(std::string_view reason);
  [[nodiscard]] bool empty() const { return groups_.empty(); }

  struct Report {
    std::size_t streams = 0;
    std::size_t groups = 0;
    std::uint64_t runs = 0;
    std::size_t bytes = 0;  // as Limits::bytes_max counts them
    Nanos delay{0};         // the longest wait of a due group, at the last sweep
  };
  [[nodiscard]] Report report() const;

 private:
  using Digest = std::array<std::uint64_t, 2>;
  struct Stream {
    Client client;
    std::uint64_t runs_before = 0;  // begun before it was added
    std::optional<Digest> last_result = std::nullopt;
    TimePoint offered_at;
    TimePoint behind_since;  // the last offer before which all was sent
  };
  struct Group;
  using Schedule = std::multimap<TimePoint, Group*>;
  static constexpr TimePoint kAfterWrite = TimePoint::max();
  struct Group {
    Query query;
    std::vector<Stream> streams = {};
    // The applied index before its last run; nullopt: it must run even without a write.
    std::optional<raft::Index> index = std::nullopt;
    raft::Index tried_at = {};
    int tries = 0;  // runs at that index since the last final outcome
    TimePoint due = {};
    TimePoint ran_at = {};
    Nanos took{0};                 // its last run
    Schedule* schedule = nullptr;  // that has `turn`; null while it runs
    Schedule::iterator turn = {};
  };

  // Makes the group wait until `due`.
  void reschedule(Group& group, TimePoint due);
  // Null takes it out of its schedule.
  static void move(Group& group, Schedule* to, TimePoint place = {});
  void deliver(Group& group, BytesView json);
  // Returns false if the client's access is undecided, so that it still lacks the event.
  bool offer(Stream& stream, const net::EventStream::Event& event);
  // The event counts towards bytes() until the last stream has released it.
  net::EventStream::Event counted(Bytes event);
  void disconnect_slowest();
  [[nodiscard]] std::size_t bytes() const;

  const Limits limits_;
  const Clock& clock_;
  // A key views the request and the options of its group.
  std::map<std::pair<BytesView, BytesView>, std::unique_ptr<Group>> groups_;
  // By the time when they are due. Those at kAfterWrite have all run at the same index.
  Schedule waiting_;
  Schedule ready_;  // due, in the order of their turns
  Group* running_ = nullptr;
  TimePoint run_began_;
  Nanos pause_owed_{0};
  TimePoint paused_until_;

  std::size_t streams_ = 0;
  std::uint64_t runs_ = 0;
  Nanos delay_{0};
  std::size_t query_bytes_ = 0;
  // Connections release events on their own threads, perhaps after *this is destroyed.
  const std::shared_ptr<std::atomic<std::size_t>> event_bytes_ =
      std::make_shared<std::atomic<std::size_t>>(0);
};

}  // namespace rqlite::watch
