#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/discovery/address_lookup.h"
#include "cluster/discovery/key_value_store.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/result.h"

namespace rqlite::discovery {

// The value of the key: the cluster's leader, or a node that is about to found the cluster.
//
// A JSON object with rqlite's members "id", "api_addr" and "addr"; empty ones are left out. A claim
// also has a "founder", which distinguishes data directories that claim the key with the same node
// id; a leader's report has none.
struct LeaderEntry {
  std::string id;
  std::string api_addr;  // "http://host:4001"
  std::string addr;      // the Raft address that others join: "host:4002"
  std::string founder;   // empty: this node leads

  [[nodiscard]] bool is_claim() const { return !founder.empty(); }
  [[nodiscard]] Bytes to_json() const;
  // kInvalid if it is no such object, or has no address.
  static Result<LeaderEntry> parse(BytesView json);

  friend bool operator==(const LeaderEntry&, const LeaderEntry&) = default;
};

// Keeps the leader's address in the key. Writes the key when this node becomes leader, and then
// every kReportInterval, whatever it holds. Rewrites a missing or claimed key as soon as it sees
// it. The value stays when the node stops or steps down.
class LeaderReporter {
 public:
  static constexpr Nanos kReportInterval = std::chrono::seconds(10);
  static constexpr Nanos kLookInterval = std::chrono::seconds(1);  // while it leads

  struct Dependencies {
    KeyValueStore& store;
    Sleeper& sleeper;
    DiscoFigures& figures;
    const Clock& clock;
    std::function<bool()> leads;  // whether this node leads; must not block
  };

  // `own` must not be a claim. Everything that `deps` refers to must outlive this object.
  LeaderReporter(std::string key, LeaderEntry own, Dependencies deps);

  // Blocks until it is stopped.
  void run();

 private:
  // One iteration of run().
  void step();
  // Whether the key must be written before the next report is due.
  bool must_write_now();
  void write();
  // Logs an error, unless it equals the last one.
  void complain(const Status& why);

  const std::string key_;
  const LeaderEntry own_;
  const Bytes value_;
  const Dependencies deps_;

  // State of run().
  std::optional<TimePoint> next_report_;  // set once the key is written in this term as leader
  std::string last_complaint_;
};

}  // namespace rqlite::discovery
