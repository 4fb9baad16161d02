#pragma once

#include <functional>
#include <string>

#include "cluster/discovery/address_lookup.h"
#include "cluster/discovery/key_value_store.h"
#include "cluster/discovery/leader_reporter.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/random.h"
#include "common/base/status.h"

namespace rqlite::discovery {

// Gets a node without a cluster into one through a key: joins the node that the key names, or, if
// there is no key and this node may vote, founds a cluster alone, for others to join.
//
//   key                                   what the node does
//   absent                                claims it (a non-voter waits)
//   its own claim                         waits kConfirmTime and reads the key again; if it is
//                                         unchanged, founds the cluster
//   a claim with its id, but from another replaces it with its own claim: that directory is gone,
//   directory                             or never did more than claim
//   a report with its own address         waits, and logs that: it once led, and has lost its data.
//                                         A member with data may lead by now, and will report; to
//                                         found a cluster might create a second one
//   any other                             joins through its address, for as long as it takes
//
// The wait before founding prevents a second cluster if the key of a live one is deleted: its
// leader reads the key every LeaderReporter::kLookInterval, and writes it again.
//
// A node that crashed between its claim and the founding finds its claim when it restarts, and
// continues from there; so does one whose claim was written but seemed to fail.
class Registration {
 public:
  static constexpr Nanos kLookTimeMin = std::chrono::seconds(3);  // between two reads, at random
  static constexpr Nanos kLookTimeMax = std::chrono::seconds(6);
  static constexpr Nanos kConfirmTime = std::chrono::seconds(3);
  static constexpr Nanos kRejoinTime = std::chrono::seconds(1);  // after a failed join

  struct Self {
    std::string id;
    std::string api_url;       // "http://host:4001"
    std::string raft_address;  // where others can join
    std::string founder;       // not empty; unique to this data directory
    bool is_voter = true;
  };
  struct Dependencies {
    KeyValueStore& store;
    Sleeper& sleeper;  // must not be woken, only stopped
    DiscoFigures& figures;
    // Tries to join the cluster at this Raft address. Blocks until this node is a member, has given
    // up, or is stopped. kInvalid: this node can never join as it is.
    std::function<Status(const std::string& address)> join;
    // Founds a cluster of this node alone.
    std::function<Status()> found;
  };

  // Everything that `deps` refers to must outlive this object.
  Registration(std::string key, Self self, Dependencies deps, Random random);

  // Blocks until this node is in a cluster. kUnavailable: it was stopped. Any other error comes
  // from `join` or `found`, and is final.
  Status run();

 private:
  // Reads the key, and logs errors.
  Result<std::optional<LeaderEntry>> look();

  // The result of run(); nullopt: look at the key again.
  using Outcome = std::optional<Status>;
  // Does what the table says for this value of the key.
  Outcome act(const std::optional<LeaderEntry>& entry);
  // `is_ours`: the result of the write that claimed the key.
  Outcome follow_claim(const Result<bool>& is_ours);
  Outcome confirm();
  Outcome join(const LeaderEntry& entry);
  Outcome wait(Nanos time);
  Outcome wait_for_next_look();
  // Logs why joins keep failing, and what the operator can do.
  void explain_failed_join(const LeaderEntry& entry, const Status& why);

  const std::string key_;
  const Self self_;
  const LeaderEntry own_claim_;
  const Dependencies deps_;
  Random random_;

  // State of run().
  LeaderEntry last_joined_;  // the entry used for the last join
  int failed_joins_ = 0;     // in a row with that entry
  bool has_explained_own_ = false;
};

}  // namespace rqlite::discovery
