#include "common/base/transient_files.h"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <map>
#include <utility>

#include "common/base/mutex.h"
#include "common/base/spare_space.h"

namespace rqlite {
namespace {

// The disk is measured once for so many bytes of a file.
constexpr std::uint64_t kGrowthStepBytes = 1 << 20;
// For the writes that run meanwhile. History keeps twice as much free.
constexpr std::uint64_t kFreeBesideTransientBytes = 32 << 20;

thread_local const TransientWork* transient_work = nullptr;

struct TransientFiles {
  Mutex mutex;
  std::map<int, std::uint64_t> sizes GUARDED_BY(mutex);
  std::uint64_t closing_bytes GUARDED_BY(mutex) = 0;
};

TransientFiles& transient_files() {
  // Never destroyed, because other threads may still write when the process exits.
  static auto* const kInstance = new TransientFiles();
  return *kInstance;
}

bool is_counted(int file, std::uint64_t end) {
  TransientFiles& all = transient_files();
  MutexLock lock(all.mutex);
  const auto found = all.sizes.find(file);
  return found != all.sizes.end() && end <= found->second;
}

}  // namespace

TransientWork::TransientWork(std::function<std::uint64_t()> owed) : owed_bytes_(std::move(owed)) {
  transient_work = this;
}

TransientWork::~TransientWork() { transient_work = nullptr; }

const TransientWork* TransientWork::current() { return transient_work; }

FileGrowth note_file_growth(int file, std::uint64_t end) {
  if (is_counted(file, end)) return FileGrowth::kTransient;
  struct stat info{};
  if (::fstat(file, &info) != 0 || (info.st_nlink > 0 && transient_work == nullptr)) {
    return FileGrowth::kLasting;
  }
  const std::uint64_t kept =
      kFreeBesideTransientBytes + (transient_work != nullptr ? transient_work->owed_bytes() : 0);
  if (struct statvfs disk{}; ::fstatvfs(file, &disk) == 0 && disk.f_bavail * disk.f_frsize < kept &&
                             spare_bytes_on(info.st_dev) > 0) {
    return FileGrowth::kRefused;
  }
  TransientFiles& all = transient_files();
  MutexLock lock(all.mutex);
  all.sizes[file] = end + kGrowthStepBytes;
  return FileGrowth::kTransient;
}

int close_grown_file(int file) {
  TransientFiles& all = transient_files();
  std::uint64_t bytes = 0;
  {
    // Before the descriptor can be reused for another file.
    MutexLock lock(all.mutex);
    if (const auto entry = all.sizes.extract(file)) bytes = entry.mapped();
    all.closing_bytes += bytes;
  }
  const int result = ::close(file);
  MutexLock lock(all.mutex);
  all.closing_bytes -= bytes;
  return result;
}

std::uint64_t transient_bytes() {
  TransientFiles& all = transient_files();
  MutexLock lock(all.mutex);
  std::uint64_t bytes = all.closing_bytes;
  for (const auto& [file, size] : all.sizes) bytes += size;
  return bytes;
}

}  // namespace rqlite
