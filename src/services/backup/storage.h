#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::backup {

// What a storage keeps beside an encrypted backup. Both are empty for other backups.
struct Seal {
  std::string recipients = {};  // as Encryption::recipients_id()
  std::string sha256 = {};      // of the stored bytes
};

// What a backup contains: the database of a cluster as of an entry of its log. Neither the entry
// nor the cluster would be enough: a new cluster reaches the same index with other data.
struct Version {
  std::uint64_t index = 0;  // 0: not known, as with files that an operator has put there
  std::string cluster;      // empty: not known, as with backups that rqlite made
  Seal seal = {};
  std::string database = {};  // its -database; empty: not known, as with earlier releases

  // The same data is the same version, however it is encrypted.
  friend bool operator==(const Version& a, const Version& b) {
    return a.index == b.index && a.cluster == b.cluster;
  }
};

// A backup that a storage has. It may have replaced another one with the same name.
struct Stored {
  Version version;
  std::string mark;  // differs from that of every other backup with this name
  // It is of no cluster and no database at all, or not what was stored. put() will keep it under
  // another name.
  bool is_stray = false;
  WallTime at = {};     // when it was stored; the epoch: not known
  WallTime stamp = {};  // the time in its name, if last_backup() has found one

  // The servers of a service need not agree on the time.
  friend bool operator==(const Stored& a, const Stored& b) {
    return a.version == b.version && a.mark == b.mark;
  }
};

// The first bytes of a compressed backup.
inline constexpr BytesView kGzipHead = "\x1f\x8b\x08";

using OnPiece = std::function<Status(BytesView)>;

// Selects names in a folder.
struct NameRange {
  std::string prefix = {};
  std::string after = {};   // only names that sort after this one
  std::string before = {};  // only names that sort before this one, unless it is empty

  [[nodiscard]] bool has(const std::string& name) const {
    return name.starts_with(prefix) && name > after && (before.empty() || name < before);
  }
  // Those of `paths` that are in `folder` and in this range, sorted, and without the folder.
  [[nodiscard]] std::vector<std::string> select(const std::vector<std::string>& paths,
                                                const std::string& folder) const;
};

// A place for backups, each under a name. Everything blocks, for as long as the network takes. Used
// by one thread.
class Storage {
 public:
  virtual ~Storage() = default;

  // The backup called `name`; nullopt if there is none, or if the key may not see it. put() then
  // replaces nothing.
  virtual Result<std::optional<Stored>> find(const std::string& name) = 0;

  // Stores all of `content` under `name`, in place of `replaced`, the outcome of find(). Fails if
  // another node has stored a backup there meanwhile, which then stays. Checks that the storage has
  // the same bytes, and deletes a damaged copy.
  virtual Status put(const std::string& name, File& content, const Version& version,
                     const std::optional<Stored>& replaced) = 0;

  // kDiskFull if the storage is known to lack space for this many more bytes.
  virtual Status check_space(std::uint64_t /*bytes*/) { return {}; }

  // The names in the folder of the configured name. See also listing_denied().
  virtual Result<std::vector<std::string>> list() = 0;

  // The objects and subfolders in `folder`, which ends with a slash and need not exist, as
  // NameRange::select() returns them. Errors as for list().
  virtual Result<std::vector<std::string>> list_in(const std::string& folder,
                                                   const NameRange& range) = 0;
  // Stores an object that is no backup, in any folder, and checks it as put() does. Precondition:
  // `name` is never used for other content.
  virtual Status put_object(const std::string& name, BytesView content);
  // The same for a name that may exist. May fail if another node replaces it at the same time.
  virtual Status replace_object(const std::string& name, BytesView content);

  virtual Status remove(const std::string& name) = 0;
  // Removes a folder, named as for list_in(), if it is empty. A bucket has no empty folders.
  virtual Status remove_folder(const std::string& /*folder*/) { return {}; }

  // Passes the whole backup to `take`. kDeadline: it took longer than `timeout`; 0: no limit.
  virtual Status get(const std::string& name, const OnPiece& take,
                     std::chrono::nanoseconds timeout) = 0;
};

// The error of list() for a key without that permission. Unlike all other errors, it is a setting:
// a key that can only write is a common protection for backups.
inline Status listing_denied(const Status& error) { return {Code::kDenied, error.text()}; }
inline bool is_listing_denied(const Status& error) { return error.code() == Code::kDenied; }

// Whether the same call may succeed a little later.
inline bool is_temporary(const Status& error) {
  return error.code() == Code::kUnavailable || error.code() == Code::kDeadline;
}

// Reads the object and returns whether it is the same as `content`: for storages whose checksums
// cannot be compared.
Result<bool> has_same(Storage& storage, const std::string& name, File& content);

// The outcomes of put(): another node was faster; and, given the outcome of the check, the copy is
// `same` or not. `remove` deletes a damaged copy; empty if it may be that of another node.
Status replaced_meanwhile();
Status accept(const Result<bool>& same, const std::function<Status()>& remove);

// After a put() whose condition has failed: an error if `name` is another cluster's backup. The
// bytes do not tell, because two clusters that have restored one backup store the same.
Status check_is_own(Storage& storage, const std::string& name, const Version& version);

// Whether `content` has `piece` at `offset`.
Result<bool> has_piece(File& content, std::uint64_t offset, BytesView piece);

// The MD5 checksum of a part of a file; empty if this system's OpenSSL does not offer MD5.
Result<Bytes> md5_of(File& file, std::uint64_t offset, std::uint64_t size);
// The same of `bytes`.
Bytes md5_of(BytesView bytes);

}  // namespace rqlite::backup
