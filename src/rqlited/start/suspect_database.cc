#include "rqlited/start/suspect_database.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>

#include "common/base/log.h"
#include "common/base/pause.h"
#include "services/history/stored_intervals.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/replica/store.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::rqlited {

using namespace std::chrono_literals;

Result<bool> has_suspect_database(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  if (!replica::has_data(files, paths)) return false;
  const auto record = snapshot::read_snapshot_record(files, paths);
  const auto main = files.open(paths.main(), FileSystem::Open::kReadOnly);
  if (!record || !main.ok()) return false;  // the store says what is wrong
  std::optional<history::MainChecksum> checksum;
  const Status same = record->phase == snapshot::SnapshotRecord::Phase::kComplete
                          ? history::check_main(files, paths, *record, **main, checksum)
                          : Status();
  if (!same.ok() && record->state.members.size() > 1)
    RETURN_IF_ERROR(files.replace_file(paths.suspect(), {}));
  Result<bool> is_suspect = files.exists(paths.suspect());
  if (!same.ok() || (is_suspect.ok() && *is_suspect)) {
    warn("snapshot",
         "{} was written to after this node's last snapshot, perhaps by another program",
         paths.main());
  }
  return is_suspect;
}

Status clear_suspicion(port::Cluster& cluster, scrub::Scrubber& scrubber, const Clock& clock,
                       const std::stop_token& stop) {
  replica::Store& store = *cluster.store();
  replica::ClusterMember& member = store.member();
  if (!store.options().is_suspect) return {};
  const auto pause = std::make_shared<Pause>(clock);
  const std::stop_callback on_stop(stop, [&pause] { pause->stop(); });
  const auto is_sound = [&](const snapshot::Member& other) {
    const Awaited<Result<peer::NodeMeta>> asked(pause);
    cluster.ask_meta(other.raft_address, 2s, asked.taker());
    const auto meta = asked.wait_until(TimePoint::max());
    return meta && meta->ok() && !(*meta)->is_suspect;
  };
  const auto takes_over = [&](const auto& each) {
    if (!each.second.votes || !is_sound(each.second.member)) return false;
    const Awaited<Status> transferred(pause);
    cluster.members().hand_over(each.second.member.node_id, transferred.taker());
    return transferred.wait_until(TimePoint::max()).value_or(Status()).ok();
  };
  FileSystem& files = store.directory().files();
  for (TimePoint next_scrub; member.is_suspect();) {
    if (!pause->sleep(100ms)) return member.has_data();
    if (store.integrity().awaits_replacement() || !member.is_suspect()) continue;
    if (const Result<bool> is_marked = files.exists(store.paths().suspect());
        is_marked.ok() && !*is_marked) {
      store.integrity().trust();
    } else if (const auto leader = member.leader(); leader && !leader->is_self) {
      if (is_sound(leader->member)) store.integrity().replace_suspect();
    } else if (leader && std::ranges::none_of(member.membership().entries(), takes_over) &&
               clock.now() >= next_scrub) {
      const Awaited<Status> compared(pause);
      scrubber.begin(compared.taker(), /*repairs=*/false);
      const Status same = compared.wait_until(TimePoint::max()).value_or(member.has_data());
      if (same.ok()) store.integrity().trust();
      if (same.ok() || stop.stop_requested()) continue;
      warn("store",
           "cannot confirm this node's database: {}. If no member gets ready, delete raft/suspect "
           "of the one with the right data",
           same.text());
      next_scrub = clock.now() + 10s;
    }
  }
  return files.remove(store.paths().suspect());
}

}  // namespace rqlite::rqlited
