#include "services/backup/scratch_writer.h"

#include <cstddef>
#include <utility>

#include "common/base/disk_space.h"

namespace rqlite::backup {
namespace {

constexpr std::size_t kWriteBytes = 1 << 20;
// How often to look whether the disk gets full.
constexpr std::uint64_t kLookBytes = 16 << 20;

}  // namespace

ScratchWriter::ScratchWriter(const Scratch& scratch, File& to, std::string folder)
    : scratch_(scratch), folder_(std::move(folder)), to_(to, scratch.clock, scratch.sleeper) {}

Status ScratchWriter::write_if_large() { return waiting.size() < kWriteBytes ? Status() : write(); }

Status ScratchWriter::write() {
  if (to_.size() >= next_look_) {
    next_look_ = to_.size() + kLookBytes;
    if (!DiskSpace(scratch_.files, folder_).fits(DiskSpace::Use::kCopy, kLookBytes)) {
      return {Code::kDiskFull, "there is no disk space for a copy of the database"};
    }
  }
  RETURN_IF_ERROR(to_.append(waiting));
  waiting.clear();
  return {};
}

}  // namespace rqlite::backup
