#pragma once

#include <cstdint>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "services/backup/gentle_writer.h"

namespace rqlite::backup {

// What temporary files of backups need. All must outlive their users.
struct Scratch {
  FileSystem& files;
  const Clock& clock;
  Sleeper& sleeper;
};

// Writes a temporary file, and leaves room on its disk for the database and its log.
class ScratchWriter {
 public:
  // `to`, in `folder`, is empty, and must outlive *this.
  ScratchWriter(const Scratch& scratch, File& to, std::string folder);

  // Bytes that wait to be written. Call write_if_large() after adding some.
  Bytes waiting;
  Status write_if_large();
  // kDiskFull: too little room is left.
  Status write();

 private:
  const Scratch scratch_;
  const std::string folder_;
  GentleWriter to_;
  std::uint64_t next_look_ = 0;
};

}  // namespace rqlite::backup
