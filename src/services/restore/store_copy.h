#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/pause.h"
#include "services/backup/storage.h"
#include "services/backup/uploader.h"
#include "services/restore/context.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/sqlite/files/view_vfs.h"

namespace rqlite::restore {

// Copies of a store's database for automatic backups, while writes continue.
class StoreCopy final : public backup::Database {
 public:
  // Learns which state a copy without `vacuum` has, and the idempotency keys of that state
  // (dedup/packed_keys.h), before its first piece is read.
  using OnCopy = std::function<void(const snapshot::SnapshotRecord&, Bytes keys)>;
  // `pause` ends the waits when the node stops. `node` and `clock` must outlive *this.
  StoreCopy(const OpenNode& node, const Clock& clock, std::shared_ptr<Pause> pause,
            OnCopy on_copy = {})
      : node_(node),
        store_(node.store),
        clock_(clock),
        pause_(std::move(pause)),
        on_copy_(std::move(on_copy)) {}

  bool leads() override;
  bool led_last() override { return leads() || node_.led_last(); }
  backup::Version version() override;
  std::optional<backup::Origin> origin() override;
  std::uint64_t seen() override;
  std::uint64_t term_start() override;
  Status confirm_leadership() override;
  Result<Copied> copy(const CopyOptions& options, const backup::OnPiece& take) override;
  Status check_copy(const std::string& path) override;

 private:
  Result<Copied> copy_main_file(bool checks, const backup::OnPiece& take);
  Result<Copied> copy_vacuumed(bool checks, const backup::OnPiece& take);
  // Passes all of `source`, a FrozenMain or a File, to `take`. It has the state of `at`.
  template <typename Source>
  Result<Copied> read_all(Source& source, WallTime at, bool checks, const backup::OnPiece& take);
  Status check(const sqlite::FileView& copy);

  const OpenNode& node_;
  replica::Store& store_;
  const Clock& clock_;
  const std::shared_ptr<Pause> pause_;  // shared with callbacks of the store
  const OnCopy on_copy_;
  // Whether the last check that has ended has found damage.
  bool was_damaged_ = false;
};

}  // namespace rqlite::restore
