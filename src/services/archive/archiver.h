#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/archive/bucket.h"
#include "services/archive/object.h"
#include "services/backup/encryption.h"
#include "services/backup/uploader.h"
#include "services/history/catalog.h"
#include "storage/execution/writer.h"

namespace rqlite::archive {

// The state that a backup has.
struct BackupState {
  std::uint64_t index = 0;
  std::int64_t unix_milliseconds = 0;  // just after the copy began
  execution::SessionState session = {};
  Bytes keys = {};  // as in BaseContent
};

// Continues the archive from the leader's history, and decides when it needs a new backup.
//
// The segments cover the log without holes, from the first base on: entries that this node cannot
// supply get a load or a gap. A base is stored only once the segments reach it. So a restore can
// tell a lost object from the end of the archive. No segment is stored before the first backup: if
// that upload never ends, a restore can still use the cluster before.
//
// Has no thread; not thread-safe. Calls block. After an error, the next call tries again.
class Archiver {
 public:
  // A segment ends with the block that exceeds this.
  static constexpr std::size_t kSegmentBytes = 4 << 20;
  // A restore replays for about this long at most.
  static constexpr Nanos kApplyTimeMax = std::chrono::minutes(10);
  // While it uploads, it lists the folder this often, to notice lost objects and running clones.
  static constexpr Nanos kListEvery = std::chrono::minutes(10);
  // Requests that have changed nothing wait this long for a change. A replay needs them, too,
  // because they affect changes() and the like.
  static constexpr Nanos kIdleUploadEvery = std::chrono::minutes(10);

  struct Dependencies {
    backup::Database& database;  // these must outlive *this
    history::Source& history;
    const Bucket& bucket;
    const Clock& clock;
  };
  Archiver(backup::Encryption encryption, Dependencies dependencies);

  // Uploads the writes that are new. Sends no request if there are none.
  Status upload();
  // For a node that stops and does not lead: no other member may be left to archive its last
  // writes. They are committed, so a leader can only store the same. Ok if a restore then has all
  // of them; kNoLeader if a leader must take a backup first.
  Status upload_as_follower();
  // Stores the base of a backup that is about to be stored, and the link to the state of another
  // cluster that it continues.
  Result<Object> add_base(const BackupState& state, const std::string& backup,
                          const std::string& sha256,
                          const std::optional<backup::Version>& continued = std::nullopt);
  // A backup is stored, with the base of add_base() or without one. `apply_time`: as in
  // history::Recorder::Report, when it was copied.
  void on_backup(const std::optional<Object>& base, Nanos apply_time);

  // Why a new backup is needed now; empty: it is not.
  [[nodiscard]] std::string backup_reason(Nanos apply_time) const;
  // Whether a restore reaches last(). No program can replay the writes of two engines in one go.
  [[nodiscard]] bool is_restorable() const {
    return base_ && base_->last >= broken_until_ && can_replay_on_base();
  }
  [[nodiscard]] std::uint64_t last() const { return head_ ? head_->last : 0; }
  // Another copy of this cluster has written to the folder. Nothing is stored until that is gone.
  [[nodiscard]] bool is_forked() const { return is_forked_; }
  [[nodiscard]] std::uint64_t objects() const { return objects_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  void note_engines(const history::Catalog& catalog);
  // Whether this node's engine can replay the writes of the newest base's. Precondition: there is a
  // base.
  [[nodiscard]] bool can_replay_on_base() const;
  // Calls resume() if that is due.
  Result<history::Catalog> prepare();
  // Finds the end of the archive, and checks that this node's history continues it.
  Status resume();
  // Returns the newest base and the segments after it; nothing if the archive has not begun. Sets
  // `base_` and `broken_until_`.
  Result<std::vector<Object>> find_chain();
  Status check_encryption(const std::vector<std::string>& backups) const;
  // `chain` is a base and the segments from there on.
  Status continue_chain(const std::vector<Object>& chain);
  Status fork_at(const Object& object);

  // Each moves `read_until_` towards `through`.
  Status advance(const history::Catalog& catalog, std::uint64_t through);
  Status add_writes(const history::Catalog& catalog, const history::Base& recorded_by,
                    std::uint64_t through);
  Status add_gap(const history::Catalog& catalog, Object gap);
  // Makes the segments reach `read_until_`, with one that has no writes.
  Status close(const history::Catalog& catalog);

  [[nodiscard]] Bytes start_block(const history::Base& recorded_by) const;
  Status append(Object segment, BytesView content);
  Status put(Object& object, BytesView content);

  const backup::Encryption encryption_;
  const Dependencies deps_;

  std::optional<std::uint64_t> term_;  // in which resume() has last succeeded
  TimePoint next_listing_;
  TimePoint next_idle_upload_;
  std::uint64_t objects_at_listing_ = 0;
  std::string cluster_;
  std::int64_t unchanged_until_ = 0;  // as in Link
  std::uint32_t engine_ = 0;          // of this node; 0: it has not led
  // The engines in this node's history, and whether its present one can replay their writes.
  std::map<std::uint32_t, bool> replays_;
  bool is_forked_ = false;

  std::optional<Object> head_;      // the end of the archive; nullopt: it has no backup yet
  std::uint64_t read_until_ = 0;    // there is no write between the head and this entry
  std::optional<Object> base_;      // the newest one that has its backup
  std::uint64_t broken_until_ = 0;  // no replay passes this entry
  Nanos apply_time_at_base_{0};

  std::uint64_t objects_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace rqlite::archive
