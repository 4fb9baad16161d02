#include "rqlited/start/peers_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include "cluster/membership/peers_file.h"
#include "cluster/peer/fetch_all.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "common/base/text_encoding.h"
#include "rqlited/start/leader_news.h"
#include "services/backup/succession.h"
#include "storage/replica/recovery/last_members.h"
#include "storage/replica/recovery/peers_recovery.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;

constexpr auto kAnswerWithin = 2s;
constexpr auto kAskAgain = 200ms;
constexpr std::size_t kIdentityBytesMax = 64 << 10;
// A cluster whose leader has just stopped elects another one within this time.
constexpr auto kElectionWithin = 5s;
// The members of a cluster that restarts as a whole answer within this time.
constexpr auto kRestartWithin = 15s;

bool is_self(const replica::RecoveredPeer& peer, const Options& options) {
  return peer.node_id == options.node_id || peer.raft_address == options.raft_adv_addr;
}

// Asks the peers that have not answered yet. Returns how many still have not.
std::size_t ask_once(std::vector<replica::RecoveredPeer>& peers, const Options& options,
                     net::Client& client, const std::function<bool()>& stop_is_wanted) {
  std::vector<replica::RecoveredPeer*> asked;
  std::vector<net::Call> calls;
  for (replica::RecoveredPeer& peer : peers) {
    if (is_self(peer, options) || peer.answers_as) continue;
    asked.push_back(&peer);
    calls.push_back({.address = peer.raft_address,
                     .target = std::string(peer::kIdentityPath),
                     .timeout = kAnswerWithin,
                     .connect_timeout = kAnswerWithin});
  }
  if (asked.empty()) return 0;
  const std::vector<net::CallResult> results =
      peer::fetch_all(client, std::move(calls), kIdentityBytesMax, kAnswerWithin, stop_is_wanted);
  std::size_t left = 0;
  for (std::size_t i = 0; i < asked.size(); i++) {
    const auto& response = results[i].response;
    const auto identity = response.ok() && response->status == 200
                              ? peer::decode_node_identity(response->body)
                              : std::nullopt;
    if (identity) {
      asked[i]->answers_as = identity->raft_id;
    } else {
      left++;
    }
  }
  return left;
}

// Whether a peer knows a leader of the cluster `cluster_id`. Peers of this cluster that know none
// may be electing one.
bool has_leader(const std::vector<replica::RecoveredPeer>& peers, const std::string& cluster_id,
                const Options& options, port::Cluster& cluster, const Clock& clock,
                const std::function<bool()>& stop_is_wanted) {
  std::vector<std::string> others;
  for (const replica::RecoveredPeer& peer : peers) {
    if (!is_self(peer, options)) others.push_back(peer.raft_address);
  }
  const TimePoint until = clock.now() + kElectionWithin;
  Pause pause(clock);
  while (true) {
    const std::vector<LeaderNews> news =
        ask_for_leader(cluster.client(), others, cluster_id, stop_is_wanted);
    if (std::ranges::count(news, LeaderNews::kLeader) > 0) return true;
    const bool may_elect = std::ranges::count(news, LeaderNews::kNone) > 0;
    if (!may_elect || clock.now() >= until || stop_is_wanted()) return false;
    if (!pause.sleep(kAskAgain)) return false;
  }
}

// Whether a majority of the voters may still be there, although the file lists other members.
bool may_have_majority(const std::vector<replica::RecoveredPeer>& peers,
                       const replica::Membership& members, const Options& options,
                       port::Cluster& cluster, const Clock& clock,
                       const std::function<bool()>& stop_is_wanted) {
  std::vector<replica::RecoveredPeer> voters;
  for (const auto& [id, entry] : members.entries()) {
    if (entry.votes) voters.push_back({entry.member.node_id, entry.member.raft_address});
  }
  // The file says that the listed voters are there, even if they start later than this node.
  const auto is_there = [&](const replica::RecoveredPeer& voter) {
    return std::ranges::contains(peers, voter.node_id, &replica::RecoveredPeer::node_id) ||
           (voter.answers_as && members.contains(*voter.answers_as));
  };
  const auto has_majority = [&] {
    return std::cmp_greater(2 * std::ranges::count_if(voters, is_there), voters.size());
  };
  if (has_majority()) return true;
  log("store",
      "these peers were recovered before, so this node waits up to {} for the other voters",
      format_duration(kRestartWithin));
  const TimePoint until = later(clock.now(), kRestartWithin);
  for (Pause pause(clock); clock.now() < until && !stop_is_wanted(); (void)pause.sleep(kAskAgain)) {
    const std::size_t silent = ask_once(voters, options, cluster.client(), stop_is_wanted);
    if (silent == 0 || has_majority()) break;
  }
  return has_majority();
}

// Only a recovery leaves `done_path`. So the next start can tell that the file has come back
// without need, as it does only in a deployment, and ignores these peers from then on.
Status discard_file(FileSystem& files, const std::string& path, const std::string& done_path) {
  RETURN_IF_ERROR(files.remove(done_path));
  return files.remove(path);
}

Status cancel_recovery(PeersFile& file, FileSystem& files, const snapshot::DatabaseFiles& paths,
                       std::string_view why) {
  const replica::Store::Options::Recovery& recovery = *file.recovery;
  log("store", "recovery skipped: {}", why);
  // If the members change later, the same file is outdated, and must not bring the old ones back.
  RETURN_IF_ERROR(replica::remember_recovered_peers(files, paths, recovery.peers));
  RETURN_IF_ERROR(discard_file(files, recovery.file, recovery.done_file));
  file.recovery.reset();
  return {};
}

// Empty if the operator has written no such file.
Result<replica::SkippedRequests> read_skipped_requests(FileSystem& files, const std::string& path) {
  const Result<bool> exists = files.exists(path);
  if (!exists.ok()) return exists.error();
  if (!*exists) return replica::SkippedRequests();
  const Result<Bytes> text = read_text_file(files, path);
  if (!text.ok()) return text.error();
  return replica::SkippedRequests::parse(*text);
}

}  // namespace

Result<PeersFile> read_peers_file(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const std::string path = paths.raft() + "/peers.json";
  const std::string done_path = paths.raft() + "/peers.info";
  const Result<FileSystem::Kind> kind = files.kind(path);
  if (!kind.ok()) return kind.error();
  Result<replica::SkippedRequests> skipped = read_skipped_requests(files, paths.skipped_requests());
  if (!skipped.ok())
    return skipped.error().with_context("failed to read " + paths.skipped_requests());
  PeersFile file;
  if (*kind == FileSystem::Kind::kNothing) {
    if (!skipped->empty()) {
      return Status(Code::kInvalid,
                    fmt::format("{} needs {}: only a recovery can leave out a request, because "
                                "the node then differs from the other members",
                                paths.skipped_requests(), path));
    }
    const Status forgotten = replica::forget_recovered_peers(files, paths);
    return forgotten.ok() ? Result<PeersFile>(file) : forgotten;
  }
  log("store", "attempting node recovery using {}", path);
  const Result<Bytes> text = read_text_file(files, path);
  if (!text.ok()) return text.error().with_context("failed to read peers file");
  auto peers = membership::parse_peers_file(*text);
  if (!peers.ok()) return peers.error().with_context("failed to read peers file");
  RETURN_IF_ERROR(membership::check_addresses(*peers).with_context("failed to recover node"));
  if (!replica::has_data(files, paths)) {
    log("store", "this node has no data to recover, and joins the peers that have some");
    RETURN_IF_ERROR(replica::remember_recovered_peers(files, paths, *peers));
    for (const replica::RecoveredPeer& peer : *peers) {
      file.join.push_back(peer.raft_address);
      file.founders += peer.votes ? 1 : 0;
    }
    return file;
  }
  file.is_repeated = skipped->empty() && replica::remembers_recovered_peers(files, paths, *peers);
  const Result<bool> was_recovered = files.exists(done_path);
  if (!was_recovered.ok()) return was_recovered.error();
  if (file.is_repeated && !*was_recovered) {
    log("store",
        "recovery skipped: since the last start without {}, this node has been recovered with "
        "these peers, or has joined them. To repeat that, first start it once without the file",
        path);
    const Status discarded = discard_file(files, path, done_path);
    return discarded.ok() ? Result<PeersFile>(file) : discarded;
  }
  file.recovery = {std::move(*peers), path, done_path, std::move(*skipped)};
  return file;
}

Status check_recovery(PeersFile& file, const Options& options, port::Cluster& cluster,
                      FileSystem& files, const Clock& clock,
                      const std::function<bool()>& stop_is_wanted) {
  if (!file.recovery) return {};
  std::vector<replica::RecoveredPeer>& peers = file.recovery->peers;
  const snapshot::DatabaseFiles paths(options.data_directory);
  const raft::RaftId self = cluster.options().raft_id;
  // An unfinished recovery has to be finished. If the data cannot be read, the store says why.
  std::optional<replica::LastMembers> known;
  if (const Result<bool> begun = files.exists(paths.recovery_mark()); begun.ok() && !*begun) {
    Result<replica::LastMembers> read = replica::read_last_members(files, paths, self);
    if (read.ok()) known = std::move(*read);
  }
  if (file.is_repeated) {
    // Such nodes start together, from a deployment that may put the file back. Silence then proves
    // nothing, and a needless recovery would split the cluster.
    if (options.bootstrap_expect > 0) {
      return cancel_recovery(file, files, paths,
                             "this node has been recovered with these peers before. To repeat "
                             "that, first start it once without the file");
    }
    if (!known ||
        may_have_majority(peers, known->membership, options, cluster, clock, stop_is_wanted)) {
      return cancel_recovery(file, files, paths,
                             "this node has been recovered with these peers before, and its "
                             "cluster has not lost its majority since");
    }
    if (stop_is_wanted()) return {Code::kUnavailable, "stopped before the recovery"};
    // If this recovery is interrupted, the next start must finish it.
    RETURN_IF_ERROR(replica::forget_recovered_peers(files, paths));
  }
  // A cluster that cannot apply a request may have all its members, and a leader.
  const bool is_forced = !file.recovery->skipped.empty();
  const auto must = [&] {
    return known && !is_forced ? replica::must_recover(peers, known->membership, self)
                               : std::optional(true);
  };

  const bool waits = options.bootstrap_expect > 0;
  const TimePoint until = later(clock.now(), options.bootstrap_expect_timeout);
  Pause pause(clock);
  std::size_t left_before = 0;
  while (const std::size_t left = ask_once(peers, options, cluster.client(), stop_is_wanted)) {
    if (must() == false || !waits || clock.now() >= until || stop_is_wanted()) break;
    if (left != left_before) {
      log("store", "waiting for {} of the other peers to answer, for at most {} s", left,
          std::chrono::duration_cast<std::chrono::seconds>(until - clock.now()).count());
    }
    left_before = left;
    if (!pause.sleep(kAskAgain)) break;
  }
  if (!must().value_or(false)) {
    return cancel_recovery(file, files, paths, "the cluster consists of these peers already");
  }
  if (known && !is_forced &&
      has_leader(peers, known->cluster_id, options, cluster, clock, stop_is_wanted)) {
    return cancel_recovery(file, files, paths,
                           "the cluster has a leader, through which its members can be changed");
  }
  if (!known) return {};
  // The recovered cluster has another id, and continues the backups of the old one.
  RETURN_IF_ERROR(
      backup::add_origin(files, paths.recovered_from(), {known->last.value(), known->cluster_id}));
  return backup::add_origin(files, paths.backup_origins(), {0, known->cluster_id});
}

}  // namespace rqlite::rqlited
