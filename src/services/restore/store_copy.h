#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/pause.h"
#include "services/backup/storage.h"
#include "services/backup/uploader.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::restore {

// Copies of a store's database for automatic backups, while writes continue.
class StoreCopy final : public backup::Database {
 public:
  // Learns which state a copy without `vacuum` has, and the idempotency keys of that state
  // (dedup/packed_keys.h), before its first piece is read.
  using OnCopy = std::function<void(const snapshot::SnapshotRecord&, Bytes keys)>;
  // `pause` ends the waits when the node stops. `store` must outlive *this.
  StoreCopy(replica::Store& store, std::shared_ptr<Pause> pause, OnCopy on_copy = {})
      : store_(store), pause_(std::move(pause)), on_copy_(std::move(on_copy)) {}

  bool leads() override;
  backup::Version version() override;
  std::optional<backup::Origin> origin() override;
  std::uint64_t seen() override;
  std::uint64_t term_start() override;
  Status confirm_leadership() override;
  Status copy(bool vacuum, const backup::OnPiece& take) override;
  Status check_copy(const std::string& path) override;

 private:
  Status copy_main_file(const backup::OnPiece& take);
  Status copy_vacuumed(const backup::OnPiece& take);
  // Passes all of `source`, a FrozenMain or a File, to `take`.
  template <typename Source>
  Status read_all(Source& source, const backup::OnPiece& take);

  replica::Store& store_;
  const std::shared_ptr<Pause> pause_;  // shared with callbacks of the store
  const OnCopy on_copy_;
};

}  // namespace rqlite::restore
