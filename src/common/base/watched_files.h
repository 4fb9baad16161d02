#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"

namespace rqlite {

// Detects changes of small text files that belong together, such as a certificate and its key. Each
// may be replaced at any time, in one step or in several, or by changing a link in its path.
class WatchedFiles {
 public:
  // Far more than most such files need. A path to some other file must not fill the memory.
  static constexpr std::uint64_t kUsualBytesMax = 4 << 20;

  // `bytes_max`, a whole number of MiB, limits each file.
  WatchedFiles(FileSystem& files, const Clock& clock, std::vector<std::string> paths,
               std::uint64_t bytes_max = kUsualBytesMax);

  // The contents in the order of the paths, decoded by decode_text().
  using Texts = std::vector<Bytes>;
  // Returns the contents, or nullopt if they are the same as last returned. Reads the files only if
  // their stamps may have changed. If a file cannot be read, fails, and tries again next time.
  Result<std::optional<Texts>> read_if_new();

 private:
  using Stamps = std::vector<FileStamp>;
  Result<Stamps> look();
  Result<Texts> read();

  FileSystem& files_;
  const Clock& clock_;
  const std::vector<std::string> paths_;
  const std::uint64_t bytes_max_;
  std::optional<Texts> last_;
  // The stamps when last_ was read; nullopt if the files were so new that another change might not
  // alter the stamps.
  std::optional<Stamps> known_;
};

}  // namespace rqlite
