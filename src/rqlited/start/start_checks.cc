#include "rqlited/start/start_checks.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "cluster/peer/identities.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "rqlited/flags/node_options.h"
#include "storage/replica/recovery/last_members.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::rqlited {

namespace {

using namespace std::chrono_literals;

constexpr auto kLookEvery = 5ms;
// A leader retries a member that does not answer after 100 ms; the rest is for the network.
constexpr auto kCallTime = 200ms;

std::string claim_until(TimePoint until, port::Cluster& cluster, const Clock& clock,
                        const std::function<bool()>& stop_is_wanted) {
  Pause pause(clock);
  while (cluster.claimed_by().empty() && clock.now() < until && !stop_is_wanted()) {
    if (!pause.sleep(kLookEvery)) break;
  }
  return cluster.claimed_by();
}

}  // namespace

Status check_claims(const Options& options, port::Cluster& cluster, const Clock& clock,
                    const std::function<bool()>& stop_is_wanted) {
  // A leader calls when it sends a heartbeat, which it does ten times within this timeout.
  const std::string member =
      claim_until(later(clock.now(), kCallTime + heartbeat_timeout(options) / 10), cluster, clock,
                  stop_is_wanted);
  if (member.empty()) return {};
  return {
      Code::kInvalid,
      fmt::format("this node has no data, but the node at {0} counts it as a member of its "
                  "cluster, so no other cluster is bootstrapped here. To bring this node back, "
                  "start it with -join {0}. To bootstrap another cluster at {1}, first remove the "
                  "member with this address from the old one",
                  member, options.raft_adv_addr)};
}

std::string wait_for_claim(const Options& options, port::Cluster& cluster, const Clock& clock,
                           const std::function<bool()>& stop_is_wanted) {
  // Without a leader, members call to elect one, after one to two of these timeouts.
  return claim_until(later(clock.now(), kCallTime + 2 * election_timeout(options)), cluster, clock,
                     stop_is_wanted);
}

Status check_is_no_copy(const Options& options, port::Cluster& cluster, FileSystem& files,
                        const std::function<bool()>& stop_is_wanted) {
  const snapshot::DatabaseFiles paths(options.data_directory);
  if (!replica::has_data(files, paths)) return {};
  const peer::NodeIdentity self = cluster.identity();
  // The snapshot usually has the address already, which saves reading the log.
  const auto record = snapshot::read_snapshot_record(files, paths);
  if (!record) return {};  // the store says why
  const auto known = record->state.members.find(self.raft_id);
  if (known == record->state.members.end() || known->second.raft_address == options.raft_adv_addr) {
    return {};
  }
  const Result<replica::LastMembers> last = replica::read_last_members(files, paths, self.raft_id);
  if (!last.ok()) return {};
  const replica::Membership::Entry* entry = last->membership.find(self.raft_id);
  if (entry == nullptr || entry->member.raft_address == options.raft_adv_addr) return {};
  const std::string& address = entry->member.raft_address;
  const auto who = peer::identities_at(cluster.client(), {address}, stop_is_wanted).front();
  if (!who || who->raft_id != self.raft_id || who->process == self.process) return {};
  return {Code::kInvalid,
          fmt::format("node ID {} is in use by a live node at {}, and this one has its data, or a "
                      "copy of it. To move the node, stop it there first. To add a node, start it "
                      "with an empty data directory. To try something with a copy, start it with a "
                      "raft/peers.json that names only itself",
                      entry->member.node_id, address)};
}

Status check_releases_of_members(const Options& options, port::Cluster& cluster, FileSystem& files,
                                 const std::function<bool()>& stop_is_wanted) {
  const snapshot::DatabaseFiles paths(options.data_directory);
  if (level_of_data(files, paths).value_or(command::kLevelMax) >= command::kLevelServed) return {};
  const raft::RaftId self = cluster.options().raft_id;
  const Result<replica::LastMembers> last = replica::read_last_members(files, paths, self);
  if (!last.ok()) return {};  // the store says why
  std::vector<std::string> others;
  for (const auto& [id, entry] : last->membership.entries()) {
    if (id != self) others.push_back(entry.member.raft_address);
  }
  const Status status = peer::check_releases_at(cluster.client(), others, stop_is_wanted);
  if (status.ok()) return {};
  return invalid(status.text() + ". This node is unchanged, so its old release can start again");
}

std::optional<std::uint32_t> level_of_data(FileSystem& files,
                                           const snapshot::DatabaseFiles& paths) {
  if (!replica::has_data(files, paths)) return std::nullopt;
  const auto record = snapshot::read_snapshot_record(files, paths);
  return record ? std::optional(record->state.level) : std::nullopt;
}

void keep_rqlite_out(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const Status made = files.make_directories(paths.log_of_rqlite());
  if (made.ok() && files.sync_directory(paths.directory).ok()) return;
  warn("store",
       "a start of the original rqlite would erase the database, because {} is no directory",
       paths.log_of_rqlite());
}

Status refuse_data_of_rqlite(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const Result<bool> is_ours = files.exists(paths.snapshot());
  if (!is_ours.ok() || *is_ours) return {};
  for (const std::string& path : {paths.log_of_rqlite(), paths.directory + "/rsnapshots"}) {
    const Result<FileSystem::Kind> kind = files.kind(path);
    if (!kind.ok() || *kind == FileSystem::Kind::kNothing) continue;
    if (path == paths.log_of_rqlite() && *kind == FileSystem::Kind::kDirectory) continue;
    return invalid(fmt::format(
        "{} is data of rqlite, which this program cannot read. To migrate, start rqlite with it "
        "once more and take a backup (curl -o backup.sqlite localhost:4001/db/backup). Then start "
        "this node with an empty data directory and load the backup (curl --data-binary "
        "@backup.sqlite localhost:4001/db/load)",
        path));
  }
  return {};
}

}  // namespace rqlite::rqlited
