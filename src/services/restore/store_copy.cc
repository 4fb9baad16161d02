#include "services/restore/store_copy.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "storage/dedup/packed_keys.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/sqlite/files/file_check.h"
#include "storage/sqlite/files/free_pages.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::restore {
namespace {

using namespace std::chrono_literals;

// How long to wait for another backup, or for long reads that block the snapshot.
constexpr auto kFreezePatience = 10s;

constexpr std::uint64_t kCopyPieceBytes = 1 << 20;

Status stopping() { return {Code::kUnavailable, "the node stops"}; }

}  // namespace

bool StoreCopy::leads() { return store_.member().is_leader() && store_.member().is_ready(); }

backup::Version StoreCopy::version() {
  // The founding members are entry 1.
  const std::uint64_t index = store_.last_change().value();
  return {index <= 1 ? 0 : index, store_.member().cluster_id()};
}

std::optional<backup::Origin> StoreCopy::origin() {
  const snapshot::Restored restored = store_.view().restored();
  std::optional<backup::Origin> origin = backup::Origin::parse(restored.origin);
  if (origin) origin->is_unchanged = origin->end && store_.last_change() <= restored.at;
  return origin;
}

std::uint64_t StoreCopy::seen() { return store_.database().applied_index().value(); }

std::uint64_t StoreCopy::term_start() { return store_.view().term_start().value(); }

Status StoreCopy::confirm_leadership() {
  const Awaited<Status> confirmed(pause_);
  store_.database().write({}, replica::on_done(confirmed.taker()));
  return confirmed.wait_until(TimePoint::max()).value_or(stopping());
}

Result<StoreCopy::Copied> StoreCopy::copy(const CopyOptions& options, const backup::OnPiece& take) {
  return options.vacuum ? copy_vacuumed(options.checks, take)
                        : copy_main_file(options.checks, take);
}

Status StoreCopy::check_copy(const std::string& path) {
  FileSystem& files = store_.directory().files();
  const Awaited<Status> checked(pause_);
  Thread thread("backup-check", [&, done = checked.taker()] {
    lower_priority_of_this_thread();
    done(sqlite::check_file(files, path, sqlite::CheckDepth::kIndexes, nullptr,
                            store_.options().connection.extensions));
  });
  std::optional<Status> outcome = checked.wait_until(TimePoint::max());
  if (!outcome) {
    // The check of a large file takes minutes, and ends early only if the file does.
    const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kExisting);
    if (file.ok()) (void)(*file)->truncate(0);
    outcome = stopping();
  }
  thread.join();
  return *outcome;
}

Result<StoreCopy::Copied> StoreCopy::copy_main_file(bool checks, const backup::OnPiece& take) {
  struct Frozen {
    std::unique_ptr<snapshot::FrozenMain> main;
    std::vector<dedup::OutcomeRecord> keys;
  };
  const Awaited<Result<Frozen>> awaited(pause_);
  store_.directory().freeze(
      kFreezePatience, snapshot::MainFileReader::kBackup,
      [done = awaited.taker(), &store = store_,
       wants_keys = on_copy_ != nullptr](Result<std::unique_ptr<snapshot::FrozenMain>> main) {
        if (!main.ok()) return done(main.error());
        Frozen frozen{std::move(*main), {}};
        if (wants_keys) frozen.keys = store.database().key_records();
        done(std::move(frozen));
      });
  Result<Frozen> frozen = awaited.wait_until(TimePoint::max()).value_or(stopping());
  if (!frozen.ok()) return frozen.error();
  const WallTime frozen_at = clock_.wall_now();
  if (on_copy_) {
    on_copy_(frozen->main->record(),
             dedup::pack_keys(dedup::without_rows(std::move(frozen->keys))));
  }
  return read_all(*frozen->main, frozen_at, checks, take);
}

Result<StoreCopy::Copied> StoreCopy::copy_vacuumed(bool checks, const backup::OnPiece& take) {
  const Awaited<Result<std::unique_ptr<File>>> vacuumed(pause_);
  // Shared, because the reader goes on if the node stops.
  const auto began = std::make_shared<WallTime>();
  store_.database().on_reader([done = vacuumed.taker(), &store = store_, &clock = clock_,
                               began](const Result<execution::ReaderPool::Reader>& reader) {
    if (!reader.ok()) return done(reader.error());
    *began = clock.wall_now();
    done(sqlite::vacuumed_copy(reader->connection(), store.directory().files(),
                               store.directory().scratch_path()));
  });
  const Result<std::unique_ptr<File>> copy =
      vacuumed.wait_until(TimePoint::max()).value_or(stopping());
  if (!copy.ok()) return copy.error();
  Result<Copied> copied = read_all(**copy, *began, checks, take);
  free_in_pieces(**copy, [&] { return !pause_->is_stopped(); });
  return copied;
}

template <typename Source>
Result<StoreCopy::Copied> StoreCopy::read_all(Source& source, WallTime at, bool checks,
                                              const backup::OnPiece& take) {
  const Result<sqlite::FileView> view = sqlite::view_without_free_content(source);
  if (!view.ok()) return view.error();
  RETURN_IF_ERROR(read_in_pieces(*view, 0, view->size, kCopyPieceBytes, "the database file",
                                 [&](std::uint64_t, BytesView piece) {
                                   return pause_->is_stopped() ? stopping() : take(piece);
                                 }));
  const auto read = [&](std::uint64_t offset, char* to, std::size_t bytes) -> Result<std::size_t> {
    if (pause_->is_stopped()) return stopping();
    return view->read(offset, to, bytes);
  };
  return Copied{at, checks ? check({read, view->size}) : Status()};
}

// Comparing the indexes takes ten times as long, and the scrub does that anyway. Once damage is
// known, only a check that can see all kinds of it may call a copy sound.
Status StoreCopy::check(const sqlite::FileView& copy) {
  const bool is_suspect = was_damaged_ || node_.has_scrub_found_damage();
  Status outcome = sqlite::check_view(
      copy, is_suspect ? sqlite::CheckDepth::kIndexes : sqlite::CheckDepth::kPages,
      store_.options().connection.extensions);
  if (outcome.ok() || outcome.code() == Code::kInvalid) was_damaged_ = !outcome.ok();
  return outcome;
}

}  // namespace rqlite::restore
