#include "storage/replica/recovery/last_members.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/worker.h"
#include "storage/raft/core.h"
#include "storage/raft/segment_log.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::replica {
namespace {

// Collects the membership changes of a log while it is read.
class MemberChanges final : public raft::LogReplay {
 public:
  explicit MemberChanges(raft::LogReplay& next) : next_(next) {}

  void entry(const raft::EntryView& entry) override {
    changes_.erase(changes_.lower_bound(entry.index), changes_.end());
    if (entry.kind == raft::EntryKind::kChange) changes_.emplace(entry.index, Bytes(entry.data));
    next_.entry(entry);
  }
  void restart() override {
    changes_.clear();
    next_.restart();
  }

  [[nodiscard]] const std::map<raft::Index, Bytes>& changes() const { return changes_; }

 private:
  raft::LogReplay& next_;
  std::map<raft::Index, Bytes> changes_;
};

}  // namespace

Result<LastMembers> read_last_members(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                      raft::RaftId self) {
  std::optional<snapshot::SnapshotRecord> record = snapshot::read_snapshot_record(files, paths);
  if (!record) return Status(Code::kFailed, paths.snapshot() + " cannot be read");
  const raft::Snapshot snapshot{record->index, record->term, record->conf_state, {}};
  raft::Core::Builder builder({.id = self}, snapshot);
  MemberChanges log(builder);
  InlineExecutor executor;
  raft::RecoveredLog recovered;
  const Result<std::unique_ptr<raft::SegmentLog>> opened =
      raft::SegmentLog::open(files, executor, {.directory = paths.log()}, snapshot, log, recovered);
  if (!opened.ok()) return opened.error();
  const std::unique_ptr<raft::Core> core =
      builder.start(recovered.hard_state.value_or(raft::HardState{}));
  std::map<raft::RaftId, snapshot::Member>& members = record->state.members;
  Bytes conf_state = record->conf_state;
  for (const auto& [index, data] : log.changes()) {
    if (index <= record->index) continue;
    raft::Core::Change change = core->apply_change(data);
    conf_state = std::move(change.conf_state);
    if (auto changed = decode_membership_change(change.context)) {
      members.insert_or_assign(changed->raft_id, std::move(changed->member));
    }
  }
  return LastMembers{record->state.cluster_id, Membership(members, conf_state),
                     core->status().last};
}

}  // namespace rqlite::replica
