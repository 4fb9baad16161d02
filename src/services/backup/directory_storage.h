#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "services/backup/config.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// A directory, on a disk of this machine or on one that is mounted.
//
// Each backup is written to a file of its own, read back, and renamed, so that its name always
// belongs to a whole backup. If another node has stored a backup there meanwhile, that one stays.
//
// A hidden file beside each backup, ".<name>.json", says whose it is. METADATA.json says the same
// of the last one, and is all that rqlite and earlier releases write. Both have a fingerprint of
// the file, except those of such programs. A file that does not match is kept under another name.
class DirectoryStorage final : public Storage {
 public:
  struct Dependencies {
    FileSystem& files;  // these must outlive *this
    const Clock& clock;
    Sleeper& sleeper;
    // Distinguishes the nodes that share the directory; a part of a file's name.
    std::string owner;
  };
  DirectoryStorage(DirectoryConfig config, Dependencies dependencies);

  // Creates the directory if it is missing, but not its parent: a disk that is not mounted must not
  // be taken for an empty one. put() and list() do that, too. An error if nothing can be written
  // there.
  Status prepare();

  Result<std::optional<Stored>> find(const std::string& name) override;
  Status put(const std::string& name, File& content, const Version& version,
             const std::optional<Stored>& replaced) override;
  Status check_space(std::uint64_t bytes) override;
  Result<std::vector<std::string>> list() override;
  Result<std::vector<std::string>> list_in(const std::string& folder,
                                           const NameRange& range) override;
  Status put_object(const std::string& name, BytesView content) override;
  Status replace_object(const std::string& name, BytesView content) override {
    return put_object(name, content);
  }
  Status remove(const std::string& name) override;
  Status remove_folder(const std::string& folder) override;
  Status get(const std::string& name, const OnPiece& take,
             std::chrono::nanoseconds timeout) override;

 private:
  Status make_directory();

  [[nodiscard]] std::string path(const std::string& name) const { return config_.dir + "/" + name; }
  Status copy(File& content, const std::string& to);
  // Passes all of `content` to `take`, with offsets.
  Status read(File& content, const std::function<Status(std::uint64_t, BytesView)>& take);
  struct Description {
    Stored stored;
    std::string fingerprint;  // empty: it has none
  };
  // What the file `description` says of the backup `name`; nullopt: nothing.
  Result<std::optional<Description>> read_description(const std::string& description,
                                                      const std::string& name);
  [[nodiscard]] Bytes describe(const std::string& name, const Version& version,
                               const std::string& fingerprint) const;
  // Prepares for a new file called `name`, unless something else than `replaced` is there.
  Status make_way(const std::string& name, const std::optional<Stored>& replaced,
                  const Bytes& description);

  DirectoryConfig config_;
  Dependencies deps_;
};

}  // namespace rqlite::backup
