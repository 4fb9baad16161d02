#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

#include "common/base/file_system.h"

namespace rqlite {

// Disk space that its owner uses only while nothing else in this process needs it. It counts as
// free in posix_file_system(), and a write that finds the disk full makes the owner release it.
//
// Threads: any.
class SpareSpace {
 public:
  virtual ~SpareSpace() = default;

  // What release() can free. Does not block.
  [[nodiscard]] virtual std::uint64_t spare_bytes() = 0;
  // Frees a part of it, and blocks until that is done. False if there was nothing left.
  virtual bool release() = 0;
};

// `space` is on the disk of `directory`, until the next call; null: there is none. Waits for all
// uses of the one before.
void set_spare_space(SpareSpace* space, const std::string& directory);

// The spare space on the disk of `path`.
std::uint64_t spare_bytes_at(const std::string& path);
std::uint64_t spare_bytes_on(dev_t device);

// Like posix_file_system(), but it neither counts nor releases spare space. Its owner uses this.
FileSystem& posix_file_system_without_spare_space();

// Decides whether to repeat one write.
class SpareSpaceRetry {
 public:
  // The write to the descriptor `file` has failed with the errno `error`. Releases spare space if
  // that can help, and then returns true. Keeps errno.
  bool is_worth_it(int file, int error);

 private:
  bool was_last_ = false;
};

}  // namespace rqlite
