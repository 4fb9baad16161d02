#include "services/backup/storage_pool.h"

#include <variant>

#include "services/backup/backup_service.h"
#include "services/backup/directory_storage.h"

namespace rqlite::backup {

StoragePool::StoragePool(const Place& place, std::size_t size, const Dependencies& dependencies)
    : pause_(dependencies.clock) {
  const auto& [files, clock, environment, owner] = dependencies;
  while (storages_.size() < size) {
    if (const auto* directory = std::get_if<DirectoryConfig>(&place)) {
      storages_.push_back(std::make_unique<DirectoryStorage>(
          *directory, DirectoryStorage::Dependencies{files, clock, pause_, owner}));
    } else {
      const Network network = connections_.emplace_back(ca_file_of(place)).network();
      storages_.push_back(open_object_storage(place, {files, clock, environment, network, pause_}));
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
