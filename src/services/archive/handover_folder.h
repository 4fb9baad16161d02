#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/archive/bucket.h"

namespace rqlite::archive {

// A node that takes part in handovers.
struct NodeNames {
  std::string cluster;
  std::string member;
  std::string database;  // -database
  // By the operator's will: clusters whose storage this one takes without a restore, and a former
  // name of the database.
  std::vector<std::string> replaced = {};
  // Whether the names of its backups have time stamps.
  bool has_timestamps = true;

  [[nodiscard]] bool replaces(const std::string& name) const;
};

// The objects through which clusters pass a storage on, in "history/handover-<series>-nodes/".
// A <node> is "<cluster>_<member>".
//
//   owner                  "<cluster> <database>": the cluster that should take writes
//   <node>_<number>        a marker: the node may take writes, or have some that are not archived
//   <node>_starting_0      a node of a new cluster restores, and has taken no write
//   .<node>_starting       its heartbeat, whose content changes while it is alive
//   .missed_<time>_<node>  a new cluster has not waited for this node
//
// The number of a marker is never used again, so no request that takes effect late can remove the
// marker on which a node relies.
//
// No step is conditional, but reads and listings must show all finished writes. Both services
// promise that:
//   https://docs.aws.amazon.com/AmazonS3/latest/userguide/Welcome.html#ConsistencyModel
//   https://cloud.google.com/storage/docs/consistency
//
// Not thread-safe. Calls block.
class HandoverFolder {
 public:
  // The bucket's storage and `clock` must outlive *this.
  HandoverFolder(const Bucket& bucket, const Clock& clock);

  struct Owner {
    std::string cluster;
    std::string database;
  };
  // Nullopt: there is none.
  Result<std::optional<Owner>> read_owner();
  Status write_owner(const NodeNames& self);

  enum class Kind { kMarker, kStarting, kHeartbeat, kMissed };
  struct Entry {
    Kind kind;
    std::string name;
    std::string cluster;
    std::string member;
    std::int64_t missed_at = 0;  // of kMissed, in Unix milliseconds

    [[nodiscard]] bool is_of(const NodeNames& node) const {
      return cluster == node.cluster && member == node.member;
    }
  };
  // All but the owner, sorted by name. An unknown name without a dot counts as a marker.
  Result<std::vector<Entry>> list();

  // Stores a new marker, and returns its name.
  Result<std::string> add_marker(const NodeNames& self);
  Status put_starting(const NodeNames& self);
  Status put_heartbeat(const NodeNames& self);
  Status put_missed(const Entry& marker);
  // Nullopt: there is no such object.
  Result<std::optional<std::string>> read(const std::string& name);
  Status remove(const std::string& name) { return storage_.remove(path_of(name)); }

  [[nodiscard]] std::string path_of(const std::string& name) const { return folder_ + name; }

 private:
  backup::Storage& storage_;
  const std::string folder_;
  const Clock& clock_;
  Nanos read_timeout_;
};

}  // namespace rqlite::archive
