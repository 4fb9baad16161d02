#include "common/base/spare_space.h"

#include <sys/stat.h>

#include <cerrno>
#include <mutex>
#include <shared_mutex>

namespace rqlite {
namespace {

struct SpareSpaceOfProcess {
  std::shared_mutex mutex;  // shared while `space` is in use
  SpareSpace* space = nullptr;
  dev_t device = 0;
};

SpareSpaceOfProcess& spare_space_of_process() {
  // Never destroyed, because other threads may still write when the process exits.
  static auto* const kInstance = new SpareSpaceOfProcess();
  return *kInstance;
}

// Releasing may itself write, for example when it closes a database.
thread_local bool is_releasing_space = false;

}  // namespace

void set_spare_space(SpareSpace* space, const std::string& directory) {
  struct stat info{};
  const bool has_disk = space != nullptr && ::stat(directory.c_str(), &info) == 0;
  SpareSpaceOfProcess& spare = spare_space_of_process();
  const std::unique_lock lock(spare.mutex);
  spare.space = has_disk ? space : nullptr;
  spare.device = info.st_dev;
}

std::uint64_t spare_bytes_at(const std::string& path) {
  struct stat info{};
  return ::stat(path.c_str(), &info) == 0 ? spare_bytes_on(info.st_dev) : 0;
}

std::uint64_t spare_bytes_on(dev_t device) {
  SpareSpaceOfProcess& spare = spare_space_of_process();
  const std::shared_lock lock(spare.mutex);
  return spare.space != nullptr && device == spare.device ? spare.space->spare_bytes() : 0;
}

bool SpareSpaceRetry::is_worth_it(int file, int error) {
  if ((error != ENOSPC && error != EDQUOT) || was_last_ || is_releasing_space) return false;
  const int errno_before = errno;
  SpareSpaceOfProcess& spare = spare_space_of_process();
  const std::shared_lock lock(spare.mutex);
  struct stat info{};
  const bool is_on_its_disk =
      spare.space != nullptr && ::fstat(file, &info) == 0 && info.st_dev == spare.device;
  if (is_on_its_disk) {
    is_releasing_space = true;
    // Even then one more attempt follows: another thread may just have released the rest.
    was_last_ = !spare.space->release();
    is_releasing_space = false;
  }
  errno = errno_before;
  return is_on_its_disk;
}

}  // namespace rqlite
