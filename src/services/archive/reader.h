#pragma once

#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "services/archive/bucket.h"
#include "services/backup/encryption.h"
#include "services/history/progress.h"

namespace rqlite::archive {

// How many objects a restore downloads at a time.
inline constexpr std::size_t kParallelDownloads = 8;

// The access of one job to an archive. What it refers to must outlive it.
struct Reader {
  std::vector<backup::Storage*> storages;  // clients of one storage; not empty
  std::string name;                        // of the backups, as configured
  backup::GetIdentities identities;
  history::Progress& progress;

  [[nodiscard]] Bucket bucket() const { return {*storages.front(), name, identities}; }
  // The checked and decrypted content. Blocks. Errors name the object.
  [[nodiscard]] Result<Bytes> read(const Object& object) const {
    return open(object, bucket().get(object));
  }
  // The same, after Bucket::get().
  [[nodiscard]] Result<Bytes> open(const Object& object, Result<Bytes> stored) const;
};

// Downloads objects ahead of their use, one with each of the reader's storages. Nothing else may
// use these until it is destroyed. An object's error only shows when its turn has come.
class Prefetcher {
 public:
  // Both must outlive *this.
  Prefetcher(const Reader& reader, std::span<const Object> objects);

  // As Reader::read(). Precondition: an object is left.
  Result<Bytes> next();

 private:
  void request_next();

  const Reader& reader_;
  const std::span<const Object> objects_;
  std::size_t taken_ = 0;
  std::deque<Awaited<Result<Bytes>>> downloads_;
  std::deque<Worker> workers_;
};

}  // namespace rqlite::archive
