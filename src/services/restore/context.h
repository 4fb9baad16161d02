#pragma once

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <utility>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/json/config.h"
#include "services/backup/storage_pool.h"
#include "storage/sqlite/connection.h"

namespace rqlite::history {
class Recorder;
}  // namespace rqlite::history

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::restore {

// What the service knows of its node from the start. All references must outlive the service.
struct Context {
  FileSystem& files;
  const Clock& clock;
  const sqlite::ConnectionSettings& connection;  // for replays; not read before a download
  Environment environment;
  std::stop_token stop;  // ends the calls that block the node's start
  std::string release;
  std::string directory;           // the data directory
  std::string backup_file = {};    // -auto-backup; empty: no backups
  std::string restore_file = {};   // -auto-restore; empty: no restore
  std::string recipients = {};     // -auto-backup-recipient
  std::string identity_file = {};  // -auto-backup-identity
  std::string database = {};       // -database
  bool has_history = true;
  bool is_voter = true;
  std::uint64_t level_held = 0;  // -cluster-level-max
  decltype(backup::StoragePool::Dependencies::connect) connect = nullptr;

  // `owner`: as in backup::DirectoryStorage.
  [[nodiscard]] backup::StoragePool::Dependencies storage(std::string owner = {}) const {
    return {files, clock, environment, std::move(owner), connect};
  }
};

// The node once its store is open. Its parts must outlive Service::stop(). Any thread may call the
// functions.
struct OpenNode {
  replica::Store& store;
  history::Recorder& recorder;
  // Tells the other members whether this one has the backup that the cluster awaits.
  std::function<void(bool)> announce_backup;
  // Refuses the writes of clients, until it is called with an empty reason. The first call comes
  // before any client can write.
  std::function<void(const std::string& why)> hold_back_writes;
  // Refuses all new writes of clients, for good. A later call changes the reason.
  std::function<void(const std::string& why)> refuse_writes;
  // Whether the node has accepted a queued write that it has not applied.
  std::function<bool()> has_queued_writes;
  std::function<std::uint64_t()> dead_letters = [] { return 0; };
  // Whether the scrub that this node runs, or has run last, has found damage or a difference.
  std::function<bool()> has_scrub_found_damage = [] { return false; };
  // Whether this node is the last leader that it has known.
  std::function<bool()> led_last = [] { return false; };
};

}  // namespace rqlite::restore
