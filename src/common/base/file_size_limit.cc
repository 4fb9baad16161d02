#include "common/base/file_size_limit.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

namespace rqlite {
namespace {

constexpr std::uint64_t kLimitPrecision = 1 << 20;

bool reaches(int file, std::uint64_t size) {
  return ::pwrite(file, "", 1, static_cast<off_t>(size - 1)) == 1;
}

// Elsewhere, a write far behind the end would fill the disk.
bool is_sparse(int file) {
  constexpr std::uint64_t kBlockBytes = 512;
  struct stat about{};
  return reaches(file, kLimitPrecision) && ::fstat(file, &about) == 0 &&
         static_cast<std::uint64_t>(about.st_blocks) * kBlockBytes < kLimitPrecision / 2;
}

// Returns `wanted` if a file can have that size.
std::uint64_t largest_size(int file, std::uint64_t wanted) {
  if (!is_sparse(file) || reaches(file, wanted)) return wanted;
  std::uint64_t fits = kLimitPrecision;
  for (std::uint64_t fails = wanted; fails - fits > kLimitPrecision;) {
    const std::uint64_t middle = fits + (fails - fits) / 2;
    (reaches(file, middle) ? fits : fails) = middle;
  }
  // If even a byte within the file fails now, the disk has filled up, which is another matter.
  return reaches(file, fits / 2) ? fits : wanted;
}

}  // namespace

std::uint64_t file_size_limit(const std::string& directory, std::uint64_t enough) {
  // A write beyond this limit would raise SIGXFSZ.
  rlimit of_process{};
  std::uint64_t limit = enough;
  if (::getrlimit(RLIMIT_FSIZE, &of_process) == 0) {
    limit = std::min<std::uint64_t>(limit, of_process.rlim_cur);
  }
  const std::string path = directory + "/size-limit";
  if (limit > kLimitPrecision) {
    const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file >= 0) {
      ::unlink(path.c_str());
      limit = largest_size(file, limit);
      ::close(file);
    }
  }
  return limit < enough ? limit : UINT64_MAX;
}

}  // namespace rqlite
