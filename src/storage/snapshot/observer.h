#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "storage/execution/group_apply.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/sqlite/files/wal_pages.h"

namespace rqlite::snapshot {

// How the database of a snapshot follows from the one before. History stores these numbers.
enum class Lineage : std::uint8_t {
  kApplied = 0,    // by the requests that were applied here
  kLoaded = 1,     // by these, until its last entry replaced the database
  kInstalled = 2,  // not at all: it comes from another member
};

// Only read it, and never open it by name: closing a descriptor releases SQLite's locks.
struct MainFile {
  std::shared_ptr<File> file;
  std::uint64_t page_bytes = 0;
};

// Sees all applied requests, and each change of the main file before it happens. It cannot fail, so
// it never stops a write or a snapshot.
//
// Threads: the apply thread, unless a method says otherwise.
class Observer {
 public:
  virtual ~Observer() = default;

  // The next on_open() begins a recovery with other members, which ends with on_close(). It applies
  // the whole log, and an entry counts as committed only once a snapshot has it.
  virtual void before_recovery() = 0;
  // In a recovery: the next record has this cluster id. If its index is that of the last snapshot,
  // no other call tells of it.
  virtual void before_new_cluster(const std::string& cluster_id) = 0;

  // The first and the last call for each opening of the database. `main` has the content that
  // `record` describes.
  virtual void on_open(const SnapshotRecord& record, MainFile main) = 0;
  virtual void on_close() = 0;

  // Whether it needs the `effects` of the next entries.
  [[nodiscard]] virtual bool wants_effects() const = 0;
  // The entries up to `index` are applied, and clients are about to hear of it.
  virtual void on_applied(std::span<const execution::GroupApply::Work> entries, raft::Index index,
                          const ReplicatedState& state, Nanos took) = 0;

  // The next entry, which has this time, replaces the database.
  virtual void before_load(WallTime time) = 0;

  // The snapshot at `index` is about to become durable. After that, the main file may get `pages`,
  // or be replaced. Nullopt: the pages are unknown. Also on the snapshotter's helper, while later
  // entries are applied, and perhaps several times for one index.
  virtual void before_snapshot(raft::Index index, Lineage lineage,
                               const std::optional<sqlite::WalPages>& pages) = 0;
  // The snapshot is complete, and no later entry is applied. `replaced`: it has another database.
  virtual void on_snapshot(const SnapshotRecord& record, MainFile main, bool replaced) = 0;

  // A snapshot was requested, but no entry is applied since the last one.
  virtual void on_nothing_new() = 0;

  // This member's database differs from that of the others, and will be replaced. From any thread.
  virtual void on_diverged() = 0;
};

}  // namespace rqlite::snapshot
