#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/bootstrap/founding_messages.h"
#include "cluster/bootstrap/founding_round.h"
#include "cluster/bootstrap/founding_vote.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "common/net/client.h"

namespace rqlite::replica {
class ClusterMember;
}  // namespace rqlite::replica

namespace rqlite::bootstrap {

// This node's part in founding a cluster with others: keeps its vote on disk, answers the other
// founders, and starts rounds itself. founding_round.h explains why two clusters never result.
//
// Threads: answer() on any; its callbacks run on "founding", which waits for the disk. round() on
// one thread. Failure: a vote that cannot be written is not given.
class Founder {
 public:
  struct Options {
    peer::NodeIdentity identity;
    std::string raft_address;
    bool wants_vote = true;
    std::uint64_t expect = 0;    // how many nodes found a cluster; 0: this node founds none
    bool awaits_backup = false;  // the cluster is to begin with a backup
    std::uint32_t level_max = command::kLevelMax;  // at which this node bootstraps a cluster
    TimeZone time_zone = {};                       // for a cluster whose bootstrap this node begins
    // Timeout of each step of a round.
    std::chrono::nanoseconds patience{std::chrono::seconds(2)};
  };

  // Reads the vote at `path`, if there is one. All references must outlive it.
  static Result<std::unique_ptr<Founder>> open(Options options, FileSystem& files, std::string path,
                                               net::Client& client);

  [[nodiscard]] std::uint32_t level_max() const { return options_.level_max; }
  // Whether this node is bound to found a cluster with certain others, or has done so.
  [[nodiscard]] bool is_bound() EXCLUDES(mutex_);
  // Begins to answer. If the vote says that the cluster is founded, this node becomes its member.
  void start(replica::ClusterMember& store);
  // Answers pending requests first. The store must exist until this returns.
  void stop();

  // Calls `then` with the encoded answer, or an error.
  void answer(FoundingRequest request, std::function<void(Result<Bytes>)> then);

  // Tries to found a cluster with the nodes at `addresses`. Call after start().
  struct RoundOptions {
    net::HeaderFields login;  // shows the others that this node may join
    std::function<bool()> stop_is_wanted;
  };
  FoundingRound::Ending round(const std::vector<std::string>& addresses,
                              const RoundOptions& options) EXCLUDES(mutex_);

 private:
  Founder(Options options, FileSystem& files, std::string path, net::Client& client)
      : options_(std::move(options)), files_(files), path_(std::move(path)), client_(client) {}

  // `begins`: whether this node runs the round, and so starts the first election.
  Result<Bytes> answer_now(const FoundingRequest& request, bool begins) EXCLUDES(mutex_);
  FounderView view(const std::string& own_cluster) REQUIRES(mutex_);
  Result<FoundingVote::Answer> vote(const FoundingRequest& request, const std::string& own_cluster,
                                    FoundingVote& vote) REQUIRES(mutex_);
  // Makes `vote` durable, then uses it.
  Status keep(const FoundingVote& vote) REQUIRES(mutex_);
  // Makes this node a member of the founded cluster, if the vote lists it as one.
  void found(bool begins) REQUIRES(mutex_);
  std::vector<FoundingRound::Reply> ask(const std::vector<FoundingRound::Call>& calls,
                                        const RoundOptions& options);
  void say(const FoundingRound& round, const std::vector<std::string>& addresses);

  const Options options_;
  FileSystem& files_;
  const std::string path_;
  net::Client& client_;
  std::atomic<replica::ClusterMember*> store_{nullptr};

  // Used by the thread that calls round().
  int patience_ = 0;
  std::string said_;

  // Held while the vote is written, so that the next request sees what was promised.
  Mutex mutex_;
  std::optional<SlotFile> slot_ GUARDED_BY(mutex_);  // none until there is a vote to keep
  FoundingVote vote_ GUARDED_BY(mutex_){FoundingVote::State()};
  std::vector<std::string> addresses_ GUARDED_BY(mutex_);  // of the last round

  Worker worker_{"founding"};
};

}  // namespace rqlite::bootstrap
