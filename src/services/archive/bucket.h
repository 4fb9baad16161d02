#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/archive/object.h"
#include "services/backup/encryption.h"
#include "services/backup/storage.h"

namespace rqlite::archive {

// The backups with one configured name, and their archive in "history/<cluster id>/" beside them,
// in any kind of storage. All calls block; one thread at a time. Errors name the object.
class Bucket {
 public:
  // `name` has no time stamp. `storage` must outlive *this. A leader may have no `identities`.
  Bucket(backup::Storage& storage, std::string name, backup::GetIdentities identities = nullptr);

  [[nodiscard]] backup::Storage& storage() const { return storage_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  // The folder "history/", and how the names of one kind begin there that belong to these backups.
  [[nodiscard]] const std::string& root() const { return root_; }
  [[nodiscard]] std::string prefix_of(std::string_view kind) const;
  [[nodiscard]] std::string folder_of(const std::string& cluster) const;
  [[nodiscard]] std::string path_of(const Object& object) const;
  [[nodiscard]] std::string backup_of(const Object& base) const;
  // The reverse. Precondition: `backup` is this name with a time stamp.
  void set_backup(Object& base, const std::string& backup) const;

  // A base is stored before its backup, and deleted after it.
  struct Inventory {
    std::vector<std::string> backups;   // with time stamps, oldest first
    std::vector<Object> bases;          // of these backups, in their order
    std::vector<Object> orphans;        // the other bases, likewise
    std::vector<std::string> clusters;  // except those that only have backups of another name
  };
  // With the bases of one cluster, or of all if `cluster` is empty.
  [[nodiscard]] Result<Inventory> inventory(const std::string& cluster) const;
  [[nodiscard]] Result<Inventory> inventory_of_each(std::vector<std::string> clusters) const;
  // With the bases of at least the clusters that made the newest backup up to `time`, or began a
  // later one.
  [[nodiscard]] Result<Inventory> inventory_from(WallTime time) const;
  // Whether there is neither a backup, with or without a time stamp, nor an archived write.
  [[nodiscard]] Result<bool> is_empty() const;
  // Those whose last entry is from `from` to `through`, in the order of their last entries.
  [[nodiscard]] Result<std::vector<Object>> segments(const std::string& cluster, std::uint64_t from,
                                                     std::uint64_t through = UINT64_MAX) const;
  // The time of the last change in these segments, in Unix milliseconds; 0: there is none. An
  // undated segment that is encrypted or corrupt counts as a change at `if_unreadable`.
  [[nodiscard]] Result<std::int64_t> last_change_in(const std::vector<Object>& segments,
                                                    std::int64_t if_unreadable) const;

  // "history/backup-<series>-<stamp>-<cluster id>" tells which folder has the base of a backup.
  // Each restore begins a folder, so there can be too many to list them all. A pointer is stored
  // before its base, and deleted after it. Earlier releases neither store nor see pointers.
  struct Pointer {
    std::string path;
    std::string backup;
    std::string cluster;
  };
  // Those with the time stamp `from` or a later one, oldest first.
  [[nodiscard]] Result<std::vector<Pointer>> pointers(WallTime from) const;
  Status put_pointer(const Object& base) const;

  // Sets the object's checksum.
  Status put(Object& object, BytesView stored) const;
  // kInvalid: the checksum does not match.
  [[nodiscard]] Result<Bytes> get(const Object& object) const;

 private:
  [[nodiscard]] Result<std::vector<std::string>> backups() const;
  // Empty `clusters`: all.
  [[nodiscard]] Result<Inventory> inventory_of(std::vector<std::string> backups,
                                               std::vector<std::string> clusters) const;
  // Two clusters may begin a backup in the same second. Both store a base, but only one the backup.
  // The other base is an orphan, unless its cluster has more. Precondition: the bases are sorted.
  Status drop_losers(Inventory& found) const;
  [[nodiscard]] Result<std::vector<Object>> list(const std::string& cluster,
                                                 const backup::NameRange& range) const;

  backup::Storage& storage_;
  const std::string name_;
  const backup::GetIdentities identities_;
  const std::string root_;
  const std::uint32_t series_;
  const std::string pointer_prefix_;
};

}  // namespace rqlite::archive
