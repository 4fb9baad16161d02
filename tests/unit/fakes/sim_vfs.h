#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/mutex.h"

namespace rqlite {

// An SQLite VFS on a FileSystem, with shared memory and locks in memory, so that a whole database
// can lose power. One process, any number of connections and threads.
class SimVfs {
 public:
  // `files` must outlive the connections that were opened with name().
  explicit SimVfs(FileSystem& files);
  ~SimVfs();
  SimVfs(const SimVfs&) = delete;
  SimVfs& operator=(const SimVfs&) = delete;

  [[nodiscard]] const char* name() const;
  // Temporary files are in memory. Returns the size of the largest one since the last call.
  std::uint64_t take_largest_temporary_bytes();

  struct Impl;

 private:
  std::unique_ptr<Impl> impl_;
};

}  // namespace rqlite
