#include "rqlited/backup_download.h"

#include <memory>
#include <utility>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/json/config.h"
#include "services/backup/backup_service.h"
#include "services/backup/restore.h"
#include "services/backup/succession.h"
#include "storage/sqlite/file_check.h"

namespace rqlite::rqlited {

BackupDownload::BackupDownload(backup::RestoreConfig config, std::string identity_path,
                               std::string path, const Clock& clock, Counters& counters)
    : config_(std::move(config)),
      identity_path_(std::move(identity_path)),
      path_(std::move(path)),
      clock_(clock),
      counters_(counters),
      thread_("restore", [this] {
        Status status = run();
        MutexLock lock(mutex_);
        outcome_ = std::move(status);
      }) {}

BackupDownload::~BackupDownload() {
  pause_.stop();
  connections_.cancel();
  thread_.join();
}

std::optional<Status> BackupDownload::outcome() {
  MutexLock lock(mutex_);
  return outcome_;
}

Status BackupDownload::run() {
  FileSystem& files = posix_file_system();
  const std::string place = text_of(config_.place);
  const TimePoint began = clock_.now();
  if (const Status usable = backup::check_credentials(config_.place, files); !usable.ok()) {
    return usable.with_context("failed to create storage client");
  }
  const std::unique_ptr<backup::Storage> storage = backup::open_object_storage(
      config_.place, {files, clock_, process_environment(), connections_.network(), pause_});
  RETURN_IF_ERROR(files.make_directories(parent_directory(path_)));
  const std::string part = path_ + ".part";
  const auto identities = [&] {
    is_encrypted_ = true;
    return backup::read_identities(files, identity_path_);
  };
  const Result<backup::Downloaded> done =
      backup::download(config_, *storage, identities, files, clock_, pause_, part);
  if (!done.ok()) {
    counters_.failed++;
    return done.error().with_context("failed to download from " + place);
  }
  counters_.done++;
  counters_.bytes += done->bytes;
  log("downloader", "downloaded {} from {} in {}", format_bytes(done->bytes), place,
      format_duration(clock_.now() - began));
  if (!sqlite::check_file(files, part, sqlite::CheckDepth::kHeader).ok()) {
    return invalid("failed to preload auto-restore data: file " + path_ +
                   " is not a valid SQLite file");
  }
  RETURN_IF_ERROR(files.remove(origins_path(path_)));
  if (done->last) RETURN_IF_ERROR(backup::add_origin(files, origins_path(path_), *done->last));
  return files.rename(part, path_);
}

}  // namespace rqlite::rqlited
