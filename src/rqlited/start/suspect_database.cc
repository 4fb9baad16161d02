#include "rqlited/start/suspect_database.h"

#include <chrono>
#include <memory>
#include <optional>
#include <utility>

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
  TimePoint next_scrub;
  // Before each scrub, this node offers the leadership to another member, which may be sound.
  for (bool has_offered = false; member.is_suspect();) {
    if (!pause->sleep(100ms)) return member.has_data();
    const std::optional<replica::Leader> leader = member.leader();
    if (!leader || store.integrity().awaits_replacement() || !member.is_suspect()) continue;
    if (!leader->is_self) {
      const Awaited<Result<peer::NodeMeta>> asked(pause);
      cluster.ask_meta(leader->member.raft_address, 2s, asked.taker());
      const auto meta = asked.wait_until(TimePoint::max());
      if (meta && meta->ok() && !(*meta)->is_suspect) store.integrity().replace_suspect();
    } else if (!std::exchange(has_offered, true)) {
      const Awaited<Status> transferred(pause);
      cluster.members().hand_over("", transferred.taker());
      (void)transferred.wait_until(TimePoint::max());
    } else if (clock.now() >= next_scrub) {
      const Awaited<Status> compared(pause);
      scrubber.begin(compared.taker(), /*repairs=*/false);
      const Status same = compared.wait_until(TimePoint::max()).value_or(member.has_data());
      if (same.ok()) store.integrity().trust();
      if (same.ok() || stop.stop_requested()) continue;
      warn("store",
           "cannot confirm this node's database: {}. If no member gets ready, delete raft/suspect "
           "of the one with the right data, and restart it",
           same.text());
      next_scrub = clock.now() + 10s;
      has_offered = false;
    }
  }
  return store.directory().files().remove(store.paths().suspect());
}

}  // namespace rqlite::rqlited
