#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/membership/jobs.h"
#include "cluster/peer/routes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "common/net/client.h"
#include "services/scrub/scrub_verdict.h"
#include "storage/command/command.h"
#include "storage/execution/scrub_reader.h"
#include "storage/replica/members/membership.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::scrub {

// Compares the databases of all members, as the leader. A member that differs from the majority
// replaces its database with a snapshot.
//
// Works part by part, so that it blocks nothing: a log entry makes each member read some rows in
// their state right after that entry, and the leader compares the digests. A member that does not
// answer is left out of the rest. Pauses between the parts bound the load.
//
// A *comparison* tells whether a suspect member has the leader's data. It reads the same parts,
// but without pauses, because that member serves no client meanwhile. It repairs nothing.
//
// A single node reads its database in the same way, for damage that SQLite itself finds.
//
// Thread-safe. Works on its own thread, "scrub-leader".
class Scrubber {
 public:
  struct Options {
    std::uint32_t part_bytes = 1 << 20;
    std::chrono::nanoseconds part_interval{std::chrono::milliseconds(30)};  // at least
    // Checking a table and its indexes may take minutes.
    std::chrono::nanoseconds answer_timeout{std::chrono::minutes(10)};
  };

  // The results of the runs.
  struct Report {
    bool is_running = false;
    std::uint64_t parts = 0;  // compared by the current run, or by the last one
    std::uint64_t runs = 0;
    std::uint64_t failures = 0;    // of these: not finished
    std::optional<WallTime> last;  // when the last run ended
    std::chrono::nanoseconds last_took{0};
    // Of the current run, or of the last one. By node: the tables in which it differs.
    std::map<std::string, std::set<std::string>> damaged;
    std::set<std::string> disputed;
    std::map<std::string, std::string> findings;
    std::vector<std::string> left_out;  // nodes that did not answer
  };
  // Ok: everything was compared, without a difference or damage.
  using Done = std::function<void(const Status&)>;

  // `make_headers` returns the headers of every request to another member. All must outlive it.
  Scrubber(replica::Store& store, net::Client& client, const Clock& clock,
           std::function<net::HeaderFields()> make_headers, Options options);
  ~Scrubber() { stop(); }

  // Lets the scrubbers of other members reach this one.
  void add_routes(peer::Routes& routes);

  // Starts a run once the earlier ones have ended. kNotLeader: another node leads.
  void begin(Done done);
  // Likewise, a comparison of all members, for a leader that is a suspect. Ok: a majority of the
  // voters has this node's data, and no member that answers has other data.
  void compare_all(Done done);
  // Whether the leader at `address` finds this node's data equal to its own. Blocks the caller
  // until the comparison has ended, or `gives_up` returns true.
  Result<bool> compare_with_leader(const std::string& address,
                                   const std::function<bool()>& gives_up);
  // Cancels all runs.
  void stop();
  [[nodiscard]] Report report() EXCLUDES(mutex_);

 private:
  using Digests = std::map<raft::RaftId, execution::ContentDigest>;

  // The digests of one part, including this node's.
  struct Part {
    raft::Index at;
    Digests digests;
  };
  // The members that have this node's data, as found in steps from `first_step` on.
  struct Comparison {
    raft::Index first_step;
    std::set<raft::RaftId> equal;
    bool has_difference = false;
  };

  void work();
  // Reads the membership, and lets the run ask all other members.
  void prepare();
  Status run() EXCLUDES(mutex_);
  Status confirm_own_data();
  void answer_member(net::Request request, std::shared_ptr<net::Reply> reply);
  Result<bool> has_own_data(raft::RaftId member, raft::Index since);
  // Compares the members in `asked_` with this node, up to the first difference.
  Result<Comparison> compare_asked();
  // Removes the members that do not answer from `asked_`.
  Result<Part> read_part(BytesView from);
  Result<raft::Index> put_step(BytesView from);
  Result<execution::ContentDigest> read_own(raft::Index at);
  void ask_others(raft::Index at, Digests& digests);
  void note(const ScrubVerdict& verdict) EXCLUDES(mutex_);
  // Makes members that differ replace their databases; voters only if the others are a majority
  // without them. The leader sends the new databases, so nobody gets one from a leader that differs
  // and has to stay.
  Status conclude() EXCLUDES(mutex_);
  [[nodiscard]] bool has_sound_majority() const;
  Status replace(raft::RaftId member, const std::set<std::string>& tables);
  [[nodiscard]] std::string name_of(raft::RaftId member) const;

  replica::Store& store_;
  net::Client& client_;
  const Clock& clock_;
  const std::function<net::HeaderFields()> make_headers_;
  const Options options_;
  const std::shared_ptr<Pause> pause_;
  const std::shared_ptr<membership::Jobs> jobs_;

  // Used by the thread, for one run.
  replica::Membership members_;
  std::set<raft::RaftId> asked_;  // other members that have answered so far
  std::map<raft::RaftId, std::set<std::string>> damaged_;
  // Used by the thread. The comparison that has confirmed this node's data, so that the other
  // members need none of their own.
  Comparison confirmed_;

  Mutex mutex_;
  Report report_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::scrub
