#include "services/backup/storage_pool.h"

#include <functional>
#include <utility>
#include <variant>

#include "services/backup/directory_storage.h"
#include "services/backup/gcs_storage.h"
#include "services/backup/retries.h"
#include "services/backup/s3_storage.h"

namespace rqlite::backup {

StoragePool::StoragePool(const Place& place, std::size_t size, const Dependencies& dependencies)
    : pause_(dependencies.clock) {
  const auto& [files, clock, environment, owner, connect] = dependencies;
  while (storages_.size() < size) {
    if (const auto* directory = std::get_if<DirectoryConfig>(&place)) {
      storages_.push_back(std::make_unique<DirectoryStorage>(
          *directory, DirectoryStorage::Dependencies{files, clock, pause_, owner}));
      continue;
    }
    const Network network =
        with_retries(connect ? Network{connect(pause_), connect(pause_)}
                             : connections_.emplace_back(ca_file_of(place)).network(),
                     clock, pause_);
    if (const auto* s3 = std::get_if<S3Config>(&place)) {
      AwsCredentials credentials({s3->access_key_id, s3->secret_access_key, "", std::nullopt},
                                 {files, clock, environment, network});
      storages_.push_back(
          std::make_unique<S3Storage>(*s3, network.internet, std::move(credentials)));
    } else {
      const GcsConfig& gcs = std::get<GcsConfig>(place);
      const auto account =
          std::bind_front(ServiceAccount::read, std::ref(files), gcs.credentials_path);
      storages_.push_back(std::make_unique<GcsStorage>(
          gcs, GoogleToken(account, network.internet, clock), network.internet));
    }
  }
}

std::vector<Storage*> StoragePool::all() const {
  std::vector<Storage*> all;
  all.reserve(storages_.size());
  for (const auto& each : storages_) all.push_back(each.get());
  return all;
}

void StoragePool::cancel() {
  pause_.stop();
  for (Connections& each : connections_) each.cancel();
}

}  // namespace rqlite::backup
