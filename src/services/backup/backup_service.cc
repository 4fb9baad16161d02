#include "services/backup/backup_service.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "common/base/check.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "services/backup/aws_credentials.h"
#include "services/backup/directory_storage.h"
#include "services/backup/gcs_storage.h"
#include "services/backup/retries.h"
#include "services/backup/s3_storage.h"

namespace rqlite::backup {
namespace {

// How soon the thread notices that its node leads, or no longer does.
constexpr Nanos kWatchEvery = std::chrono::seconds(1);
// How soon it notices that the archive needs a backup, without which a crash loses writes.
constexpr Nanos kWatchArchiveEvery = std::chrono::milliseconds(200);

}  // namespace

std::unique_ptr<Storage> open_object_storage(const Place& place, const Surroundings& surroundings) {
  const Network network =
      with_retries(surroundings.network, surroundings.clock, surroundings.sleeper);
  if (const auto* s3 = std::get_if<S3Config>(&place)) {
    AwsCredentials credentials(
        {s3->access_key_id, s3->secret_access_key, "", std::nullopt},
        {surroundings.files, surroundings.clock, surroundings.environment, network});
    return std::make_unique<S3Storage>(*s3, network.internet, std::move(credentials));
  }
  const auto* gcs = std::get_if<GcsConfig>(&place);
  CHECK(gcs != nullptr);
  auto account = [&files = surroundings.files, path = gcs->credentials_path] {
    return ServiceAccount::read(files, path);
  };
  return std::make_unique<GcsStorage>(
      *gcs, GoogleToken(std::move(account), network.internet, surroundings.clock),
      network.internet);
}

Status check_credentials(const Place& place, FileSystem& files) {
  const auto* gcs = std::get_if<GcsConfig>(&place);
  return gcs == nullptr ? Status() : ServiceAccount::read(files, gcs->credentials_path).status();
}

BackupService::BackupService(BackupConfig config, std::unique_ptr<Database> database,
                             Dependencies dependencies)
    : config_(std::move(config)),
      deps_(std::move(dependencies)),
      database_(std::move(database)),
      pause_(deps_.clock) {}

std::unique_ptr<BackupService> BackupService::start(BackupConfig config,
                                                    std::unique_ptr<Database> database,
                                                    Dependencies dependencies) {
  std::unique_ptr<BackupService> service(
      new BackupService(std::move(config), std::move(database), std::move(dependencies)));
  service->storage_ = service->open_storage();
  const Dependencies& deps = service->deps_;
  service->uploader_ = std::make_unique<Uploader>(
      service->config_,
      Uploader::Dependencies{*service->database_, *service->storage_, deps.files, deps.clock,
                             service->pause_, deps.origins, deps.scratch_path, deps.forks_path,
                             deps.archive, deps.storage_owner, deps.recovered_from, deps.name});
  service->verifier_ = std::make_unique<Verifier>(
      service->config_, Verifier::Dependencies{*service->database_,
                                               *service->storage_,
                                               {deps.files, deps.clock, service->pause_},
                                               deps.scratch_path,
                                               deps.archive});
  service->thread_ = Thread("backup", [&self = *service] { self.run(); });
  return service;
}

std::unique_ptr<Storage> BackupService::open_storage() {
  std::unique_ptr<Storage> storage;
  Status usable;
  if (const auto* place = std::get_if<DirectoryConfig>(&config_.place)) {
    auto directory = std::make_unique<DirectoryStorage>(
        *place, DirectoryStorage::Dependencies{deps_.files, deps_.clock, pause_, deps_.owner});
    usable = directory->prepare();
    storage = std::move(directory);
  } else {
    usable = check_credentials(config_.place, deps_.files);
    storage = open_object_storage(config_.place, {deps_.files, deps_.clock, deps_.environment,
                                                  connections_.network(), pause_});
  }
  if (!usable.ok()) {
    warn("uploader", "cannot store backups in {} until this is corrected: {}",
         text_of(config_.place), usable.text());
  }
  return storage;
}

void BackupService::run() {
  lower_priority_of_this_thread();
  log("uploader", "starting upload to {} every {}", text_of(config_.place),
      format_duration(config_.interval));
  for (const age::Recipient& each : config_.encryption.recipients) {
    log("uploader", "encrypting backups to {}", each.text());
  }
  const Clock& clock = deps_.clock;
  TimePoint next = later(clock.now(), config_.interval);
  const Nanos watch_every = deps_.archive == nullptr ? kWatchEvery : kWatchArchiveEvery;
  while (true) {
    const bool is_urgent = pause_.wait([this] { return is_awaited_.load(); },
                                       std::min(next, later(clock.now(), watch_every)));
    if (pause_.is_stopped()) break;
    if (is_urgent) {
      uploader_->serve_archive(/*is_urgent=*/true);
      pause_.change([this] { is_awaited_ = false; });
      continue;
    }
    if (clock.now() >= next) {
      uploader_->check();
      if (config_.verify && !is_awaited_) verifier_->check();
      next = next_check(next, config_.interval, clock.now());
    }
    uploader_->serve_archive();
    verifier_->watch();
    if (const auto due_in = uploader_->watch()) next = std::min(next, later(clock.now(), *due_in));
  }
  log("uploader", "upload service shutting down");
}

void BackupService::serve_archive(TimePoint deadline) {
  // Not wake(), which could shorten the uploader's wait for a new time stamp.
  pause_.change([this] { is_awaited_ = true; });
  (void)pause_.wait([this] { return !is_awaited_; }, deadline);  // the archive knows the outcome
}

void BackupService::interrupt() {
  pause_.stop();
  connections_.cancel();
}

void BackupService::stop() {
  interrupt();
  thread_.join();
}

}  // namespace rqlite::backup
