#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "fakes/fake_clock.h"
#include "raft/raft_checker.h"
#include "raft/sim_network.h"
#include "simulation/sim_receiver.h"
#include "simulation/sim_waits.h"
#include "storage/command/command.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/scrub_reader.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::simulation {

class SimNode;

inline snapshot::Member sim_member(raft::RaftId id) {
  return {"m" + id.to_string(), "localhost:1"};
}

// What all members of a simulated cluster share. Everything that is left to chance comes from its
// random numbers, so a history follows from the seed.
struct SimWorld {
  SimWorld(std::uint64_t seed, bool with_transactions)
      : random(seed),
        captures_changes(seed % 3 == 0),
        changes_roles(seed % 4 == 1),
        has_transactions(with_transactions) {}

  // A snapshot as another member gets it.
  struct Content {
    snapshot::SnapshotRecord record;
    Bytes file;
    std::vector<dedup::OutcomeRecord> kept;
    Bytes incoming;  // what has arrived of a database that is being loaded
  };

  // An entry that is to replace the database.
  struct Load {
    std::string before;         // the content until then
    bool is_effective = false;  // another one took its place
  };

  struct Figures {
    std::uint64_t seconds = 0;      // of the simulated clock
    std::uint64_t entries = 0;      // applied by all members
    std::uint64_t pauses = 0;       // of members whose writes have outrun a snapshot
    std::uint64_t stalls = 0;       // members that waited for disk space
    std::uint64_t snapshots = 0;    // taken
    std::uint64_t compactions = 0;  // of the WAL's buffer
    std::uint64_t drains = 0;       // snapshots without space for a checkpoint
    std::uint64_t installed = 0;    // of other members
    std::uint64_t compared = 0;     // contents of two members at the same index
    std::uint64_t starts = 0;
    std::uint64_t stops = 0;           // that told clients
    std::uint64_t deaths_by_disk = 0;  // crashes during an operation
    std::uint64_t acknowledged = 0;
    std::uint64_t refused = 0;       // writes that are certainly not stored
    std::uint64_t unknown = 0;       // writes of which no client knows the outcome
    std::uint64_t queued = 0;        // writes that went through a queue
    std::uint64_t repeated = 0;      // writes and batches that were sent again
    std::uint64_t does_not_fit = 0;  // writes, as the leader has found
    std::uint64_t open_entries = 0;
    std::uint64_t runs_ahead = 0;  // that a member has kept while it waited for the next entry
    std::uint64_t cancelled = 0;
    std::uint64_t late_commits = 0;
    std::uint64_t snapshots_in_late_rounds = 0;  // times that one was due or in progress
    std::uint64_t early_batches = 0;             // before the end of the one before
    std::uint64_t full_queues = 0;               // milliseconds of each, while no fault was active
    std::uint64_t spool_syncs = 0;
    std::uint64_t replayed = 0;  // queued writes that a start found in its spool
    std::uint64_t dead_letters = 0;
    std::uint64_t reads = 0;
    std::uint64_t refused_reads = 0;
    std::uint64_t deposed_reads = 0;     // weak ones, on a leader that did not know its successor
    std::uint64_t follower_reads = 0;    // linearizable, without forwarding
    std::uint64_t joined = 0;            // members
    std::uint64_t removed = 0;           // likewise
    std::uint64_t demoted = 0;           // likewise
    std::uint64_t promoted = 0;          // members that had been demoted
    std::uint64_t held_entries = 0;      // applied below the highest level
    std::uint64_t raised = 0;            // members that have applied a new level
    std::uint64_t loads = 0;             // databases that replaced the one before
    std::uint64_t scrubbed = 0;          // parts of the database that two members have compared
    std::uint64_t opened_elsewhere = 0;  // databases, by another program
    std::uint64_t deliveries = 0;        // requests with captured changes
    std::uint64_t past_states = 0;       // opened from history
    std::uint64_t job_runs = 0;
    std::uint64_t failed_job_runs = 0;

    struct Transactions {
      std::uint64_t commits = 0;
      std::uint64_t audits = 0;  // commits that had only read
      std::uint64_t rollbacks = 0;
      std::uint64_t conflicts = 0;
      std::uint64_t waits = 0;    // for a turn
      std::uint64_t moved = 0;    // to a later view
      std::uint64_t expired = 0;  // while their client slept
      std::uint64_t lost = 0;     // with their view
      std::uint64_t unknown = 0;  // outcomes of commits
    };
    Transactions transactions;

    struct Live {
      std::uint64_t runs = 0;
      std::uint64_t events = 0;       // with a result
      std::uint64_t moves = 0;        // events from another member than the one before
      std::uint64_t unavailable = 0;  // streams that their member refused or ended
      std::uint64_t broken = 0;       // streams whose member crashed
    };
    Live live;
  };

  // Notes what has gone wrong, to explain a history that fails.
  void note(const std::string& fault) {
    faults.push_back(fmt::format("{:6} ms: {}", now_ms, fault));
  }

  Random random;
  std::uint64_t now_ms = 1000;
  FakeClock clock;
  raft::SimNetwork network{random};
  raft::RaftChecker checker;
  SimWaits waits{now_ms, checker};
  Figures figures;
  std::vector<std::string> faults;
  std::map<std::uint64_t, Bytes> entries;            // the commands by index
  std::map<std::uint64_t, raft::Term> open_entries;  // their terms by index
  // The highest that any leader has received, by member and epoch.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> answered_below;
  std::map<raft::RaftId, SimNode*> members;
  std::map<std::uint64_t, raft::RaftChecker::Digest> digests;  // of all entries up to an index
  std::map<std::uint64_t, std::string> contents;               // of the database by index
  std::map<std::uint64_t, std::string> past;                   // samples of it, by index
  std::map<std::uint64_t, Load> loads;                         // by index
  std::uint64_t load_ms = 0;                                   // when a member last began with one
  std::map<std::uint64_t, execution::ContentDigest> scrubbed;  // by index
  Bytes next_to_scrub;
  std::uint64_t tables_index = 0;  // has created the tables, unless a backup brings them
  // What kind of cluster this is.
  const bool awaits_backup = random.chance(0.2);
  const bool captures_changes;  // not left to chance, so that a few histories are enough
  const bool changes_roles;     // often; likewise
  const bool has_transactions;
  bool has_erased = false;  // whether the operator has asked for an erasure of history
  SimReceiver receiver;
  std::map<std::pair<raft::RaftId, std::uint64_t>, std::shared_ptr<const Content>> snapshots;
};

}  // namespace rqlite::simulation
