#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/json/config.h"
#include "services/backup/config.h"
#include "services/backup/network.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// Several clients of one storage, each for one thread at a time. They connect when they are used.
class StoragePool {
 public:
  struct Dependencies {
    FileSystem& files;  // these must outlive *this
    const Clock& clock;
    Environment environment;
    std::string owner = {};  // as in DirectoryStorage
    // Makes a connection whose requests end when the pause is stopped. Null: a real one.
    std::function<Send(Pause&)> connect = nullptr;
  };
  // Precondition: `size` is positive.
  StoragePool(const Place& place, std::size_t size, const Dependencies& dependencies);

  [[nodiscard]] Storage& front() const { return *storages_.front(); }
  [[nodiscard]] std::vector<Storage*> all() const;
  [[nodiscard]] Pause& sleeper() { return pause_; }
  // Ends all requests and sleeps, now and later. From any thread.
  void cancel();

 private:
  Pause pause_;
  std::deque<Connections> connections_;
  std::vector<std::unique_ptr<Storage>> storages_;
};

}  // namespace rqlite::backup
