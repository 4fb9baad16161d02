#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/random.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// A message from one member to another, with the content of the snapshot if it announces one.
struct Parcel {
  RaftId from;
  RaftId to;
  std::uint64_t life = 0;  // number of the sender's earlier starts
  Bytes message;
  bool is_snapshot = false;
  Bytes content;
  bool is_copy = false;
};

// The outcome of sending a snapshot, for its sender.
struct SnapshotReport {
  RaftId sender;
  std::uint64_t life = 0;
  RaftId to;
  bool arrived = false;
};

// Delivers parcels in simulated time: late, duplicated, reordered, or not at all. Everything
// follows from the random generator.
class SimNetwork {
 public:
  struct Weather {
    double loss = 0;
    double duplication = 0;
    bool reorders = false;
    bool stalls = false;  // a parcel in fifty takes very long
  };

  explicit SimNetwork(Random& random) : random_(random) {}

  void set_weather(Weather weather) { weather_ = weather; }
  // Loses everything sent in this direction, or still in transit, until heal().
  void cut(RaftId from, RaftId to) { cuts_.emplace(from, to); }
  void heal() { cuts_.clear(); }
  // Whether something else than a parcel, sent now in this direction, gets through.
  [[nodiscard]] bool passes(RaftId from, RaftId to) {
    return !cuts_.contains({from, to}) && !random_.chance(weather_.loss);
  }

  void send(Parcel parcel, std::uint64_t now_ms);

  // Returns the next parcel that arrives by `now_ms`; nullopt if there is none. The caller delivers
  // it, or calls lose() if the receiver is down.
  std::optional<Parcel> next(std::uint64_t now_ms);
  void lose(const Parcel& parcel) { report(parcel, false); }
  void delivered(const Parcel& parcel) { report(parcel, true); }

  std::optional<SnapshotReport> next_report();

 private:
  // Sometimes tells a voter the candidate's term before the request for its vote. Otherwise, nearly
  // every vote would be stored together with its term.
  void announce_term(const Parcel& parcel, std::uint64_t now_ms);
  void report(const Parcel& parcel, bool arrived);

  Random& random_;
  Weather weather_;
  std::set<std::pair<RaftId, RaftId>> cuts_;
  std::uint64_t sent_ = 0;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Parcel> under_way_;  // by due time, then order
  std::map<std::pair<RaftId, RaftId>, std::uint64_t> last_due_;
  std::deque<SnapshotReport> reports_;
};

}  // namespace rqlite::raft
