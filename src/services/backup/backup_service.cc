#include "services/backup/backup_service.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "services/backup/directory_storage.h"

namespace rqlite::backup {
namespace {

// How soon the thread notices that its node leads, or no longer does.
constexpr Nanos kWatchEvery = std::chrono::seconds(1);
// How soon it notices that the archive needs a backup, without which a crash loses writes.
constexpr Nanos kWatchArchiveEvery = std::chrono::milliseconds(200);
// How soon back_up_last() notices that the backup is stored.
constexpr Nanos kWatchLastBackupEvery = std::chrono::milliseconds(20);

}  // namespace

BackupService::BackupService(BackupConfig config, std::unique_ptr<Database> database,
                             const Dependencies& deps)
    : config_(std::move(config)),
      clock_(deps.storage.clock),
      watch_every_(deps.archive == nullptr ? kWatchEvery : kWatchArchiveEvery),
      database_(std::move(database)),
      storage_(config_.place, 1, deps.storage),
      pause_(storage_.sleeper()),
      uploader_(config_, {*database_, storage_.front(), deps.storage.files, clock_, pause_,
                          deps.origins, deps.scratch_path, deps.forks_path, deps.archive,
                          deps.storage_owner, deps.recovered_from, deps.name,
                          [this] { return verifier_.has_failed(); }, deps.record_path}),
      verifier_(config_, {*database_,
                          storage_.front(),
                          {deps.storage.files, clock_, pause_},
                          deps.scratch_path,
                          deps.archive}) {
  FileSystem& files = deps.storage.files;
  const auto* directory = std::get_if<DirectoryConfig>(&config_.place);
  const Status usable =
      directory != nullptr
          ? DirectoryStorage(*directory, {files, clock_, pause_, deps.storage.owner}).prepare()
          : Status();
  if (!usable.ok()) {
    warn("uploader", "cannot store backups in {} until this is corrected: {}",
         text_of(config_.place), usable.text());
  }
  thread_ = Thread("backup", [this] { run(); });
}

void BackupService::run() {
  lower_priority_of_this_thread();
  log("uploader", "starting upload to {} every {}", text_of(config_.place),
      format_duration(config_.interval));
  for (const age::Recipient& each : config_.encryption.recipients) {
    log("uploader", "encrypting backups to {}", each.text());
  }
  TimePoint next = later(clock_.now(), config_.interval);
  while (true) {
    const bool is_urgent = pause_.wait([this] { return is_awaited_.load(); },
                                       std::min(next, later(clock_.now(), watch_every_)));
    if (pause_.is_stopped()) break;
    if (is_urgent) {
      uploader_.serve_archive(/*is_urgent=*/true);
      const Status outcome = config_.history > Nanos::zero() ? Status() : uploader_.back_up_last();
      pause_.change([&] {
        last_outcome_ = outcome;
        is_awaited_ = false;
      });
      continue;
    }
    if (clock_.now() >= next) {
      uploader_.check();
      if (config_.verify && !is_awaited_) verifier_.check();
      next = next_check(next, config_.interval, clock_.now());
    }
    uploader_.serve_archive();
    verifier_.watch();
    if (const auto due_in = uploader_.watch()) next = std::min(next, later(clock_.now(), *due_in));
  }
  log("uploader", "upload service shutting down");
}

void BackupService::serve_archive() {
  // Not wake(), which could shorten the uploader's wait for a new time stamp.
  pause_.change([this] { is_awaited_ = true; });
}

Status BackupService::back_up_last(std::uint64_t index, TimePoint deadline) {
  const auto is_stored = [&] { return report().stored_index >= index; };
  if (is_stored()) return {};
  pause_.change([this] { is_awaited_ = true; });
  while (!await_served(std::min(deadline, later(clock_.now(), kWatchLastBackupEvery)))) {
    if (is_stored()) return {};
    if (clock_.now() >= deadline) {
      return {Code::kDeadline, "the backup takes longer than stop_timeout"};
    }
  }
  if (is_stored()) return {};
  Status outcome;
  pause_.change([&] { outcome = last_outcome_; });
  // The attempt that has ended may be that of an earlier call.
  return outcome.ok() ? Status(Code::kUnavailable, "the database has changed meanwhile") : outcome;
}

bool BackupService::await_served(TimePoint deadline) {
  return pause_.wait([this] { return !is_awaited_; }, deadline) || pause_.is_stopped();
}

std::optional<Verification> BackupService::verification() const {
  const UploadReport uploads = uploader_.report();
  if (!uploads.damage.ok()) return Verification{uploads.last_at, uploads.damage};
  return verifier_.last();
}

void BackupService::stop() {
  interrupt();
  thread_.join();
}

}  // namespace rqlite::backup
