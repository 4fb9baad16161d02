#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "common/base/file_system.h"
#include "storage/replica/write.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

// The store, for code that handles the database as a file: snapshots, backups and loads.
//
// Threads: any. Callbacks run on the store's threads and must not block.
class DataDirectory {
 public:
  virtual ~DataDirectory() = default;

  [[nodiscard]] virtual FileSystem& files() = 0;
  // An unused path in the data directory, for a file that a restart deletes.
  [[nodiscard]] virtual std::string scratch_path() = 0;

  // Takes a snapshot of everything applied. `done` is called on the apply thread, or immediately
  // with the reason if applying is stalled. In a cluster, `trailing` entries before it stay in the
  // log; nullopt: the default.
  virtual void snapshot(std::optional<std::uint64_t> trailing,
                        snapshot::Snapshotter::Callback done) = 0;

  // Provides the main file with everything applied, as FrozenMain describes. `done` is called on
  // the apply thread, or immediately with the reason if applying is stalled.
  virtual void freeze(std::chrono::nanoseconds patience, snapshot::MainFileReader reader,
                      snapshot::FreezeCallback done) = 0;

  // Replaces the database by the file at `path`, which must be on the data directory's file system.
  // Takes ownership of the file, even on failure. Blocks while the file is checked, synced, and
  // sent through the log if there are other members. Failure: kInvalid, with a text for the client,
  // if the file is not a valid database; kUnavailable if another file is being sent.
  virtual void replace_database(const std::string& path,
                                std::unique_ptr<WriteCallback> callback) = 0;

  // Makes all members delete their history. It begins again at the snapshot that each takes next.
  virtual void erase_history(std::unique_ptr<WriteCallback> callback) = 0;
};

}  // namespace rqlite::replica
