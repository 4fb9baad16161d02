#include "services/restore/backup_download.h"

#include <memory>
#include <utility>
#include <vector>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/random.h"
#include "services/archive/replay.h"
#include "services/backup/backup_service.h"
#include "services/backup/restore.h"
#include "services/backup/succession.h"
#include "services/restore/restore_checks.h"
#include "storage/sqlite/files/file_check.h"

namespace rqlite::restore {
namespace {

backup::Origin origin_of(const backup::RestoreConfig& config, const archive::Plan& plan,
                         const backup::Version& last_backup) {
  if (!config.takes_all()) return {last_backup};
  return {last_backup, plan.base ? backup::Version{plan.end(), plan.base->cluster} : last_backup};
}

}  // namespace

BackupDownload::BackupDownload(const Context& context, backup::RestoreConfig config,
                               std::string path, Counters& counters, TakeOver take_over)
    : context_(context),
      config_(std::move(config)),
      path_(std::move(path)),
      counters_(counters),
      storages_(config_.place, archive::kParallelDownloads,
                context_.storage(std::to_string(random_from_system()))),
      thread_("restore",
              [this, take_over = std::move(take_over)] { outcome_.taker()(run(take_over)); }) {}

BackupDownload::~BackupDownload() {
  progress_.cancel();
  storages_.cancel();
  thread_.join();
}

Status BackupDownload::run(const TakeOver& take_over) {
  FileSystem& files = context_.files;
  const std::string place = text_of(config_.place);
  const TimePoint began = context_.clock.now();
  RETURN_IF_ERROR(files.make_directories(parent_directory(path_)));
  RETURN_IF_ERROR(files.remove(keys_path(path_)));  // of an earlier attempt
  const std::string part = path_ + ".part";
  const auto identities = [&] {
    has_found_data_ = true;
    return backup::read_identities(files, context_.identity_file);
  };
  const archive::Reader reader{storages_.all(), name_of(config_.place), identities, progress_};
  if (take_over) {
    Status status = check_before_takeover(reader);
    if (status.ok()) status = take_over(storages_);
    if (status.code() == Code::kInvalid) has_found_data_ = true;
    RETURN_IF_ERROR(status);
  }
  archive::Plan plan;
  const auto choose = [&](const backup::RestoreConfig& config,
                          backup::Storage&) -> Result<std::string> {
    Result<archive::Plan> made =
        plan_restore(reader.bucket(), config, archive::Goal::of(config), "");
    if (made.ok() ? made->base.has_value() : made.error().code() == Code::kInvalid)
      has_found_data_ = true;
    if (!made.ok()) return made.error();
    plan = std::move(*made);
    RETURN_IF_ERROR(check_level(context_, reader, plan));
    return plan.backup;
  };
  const Result<backup::Downloaded> done =
      backup::download(config_, storages_.front(), identities, files, context_.clock,
                       storages_.sleeper(), part, choose);
  if (!done.ok()) {
    const Code code = done.error().code();
    if (config_.continue_if_missing && (code == Code::kFailed || code == Code::kInvalid)) {
      const Result<bool> is_empty = reader.bucket().is_empty();
      is_first_start_ = is_empty.ok() && *is_empty;
      if (is_first_start_) return {Code::kFailed, "there is no backup in " + place + " yet"};
      log("downloader", "continue_if_missing does not apply: {}",
          is_empty.ok() ? "the storage has backups or archived writes" : is_empty.error().text());
    }
    counters_.failed++;
    const Status why = plan.base ? done.error().with_context(plan.backup) : done.error();
    return why.with_context("failed to download from " + place);
  }
  counters_.done++;
  counters_.bytes += done->bytes;
  log("downloader", "downloaded {} from {} in {}", format_bytes(done->bytes), place,
      format_duration(context_.clock.now() - began));
  for (const std::string& each : plan.warnings) warn("downloader", "{}", each);
  if (const Status replayed = plan.base ? replay(reader, plan, part) : Status(); !replayed.ok()) {
    (void)files.remove(part);  // the next attempt overwrites it
    return invalid("failed to replay the archived writes: " + replayed.text());
  }
  if (!sqlite::check_file(files, part, sqlite::CheckDepth::kHeader).ok()) {
    return invalid("failed to preload auto-restore data: file " + path_ +
                   " is not a valid SQLite file");
  }
  RETURN_IF_ERROR(backup::write_versions(files, origins_path(path_),
                                         done->last
                                             ? origin_of(config_, plan, *done->last).versions()
                                             : std::vector<backup::Version>()));
  return files.rename(part, path_);
}

// A new cluster that cannot restore must not end the old cluster's writes. Other errors may be gone
// once the old cluster has handed over.
Status BackupDownload::check_before_takeover(const archive::Reader& reader) {
  const Status chosen = backup::choose_backup(config_, storages_.front()).status();
  if (chosen.code() == Code::kInvalid) return chosen;
  const Result<archive::Plan> plan =
      plan_restore(reader.bucket(), config_, archive::Goal::of(config_), "");
  if (!plan.ok()) return {};
  const Status status = check_settings(context_, config_, reader, *plan);
  return status.code() == Code::kInvalid ? status : Status();
}

Status BackupDownload::replay(const archive::Reader& reader, const archive::Plan& plan,
                              const std::string& path) {
  const sqlite::ConnectionSettings& connection = context_.connection;
  const Result<history::Engine> engine =
      history::Engine::of(context_.release, connection, context_.files);
  if (!engine.ok()) return engine.error();
  const Result<archive::Replayed> done = archive::replay(
      reader, plan,
      {context_.files, path, {connection, *engine, config_.inexact, /*keeps_keys=*/true}});
  if (!done.ok()) return done.error();
  RETURN_IF_ERROR(context_.files.replace_file(keys_path(path_), done->keys));
  is_verified_ = true;
  log("downloader", "{}", done->text(plan));
  // A restart takes the file as it finds it.
  const Result<std::unique_ptr<File>> file = context_.files.open(path, FileSystem::Open::kExisting);
  return file.ok() ? (*file)->sync_data() : file.error();
}

}  // namespace rqlite::restore
