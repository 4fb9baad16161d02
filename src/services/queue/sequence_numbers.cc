#include "services/queue/sequence_numbers.h"

#include <algorithm>

namespace rqlite::queue {
namespace {

Bytes encode(std::uint64_t bound) {
  Bytes bytes;
  append_number(bytes, bound);
  return bytes;
}

}  // namespace

Result<SequenceNumbers> SequenceNumbers::open(FileSystem& files, const std::string& path,
                                              std::uint64_t earliest, std::uint64_t block) {
  Result<SlotFile> file = SlotFile::open(files, path, encode(0));
  if (!file.ok()) return file.error();
  if (file->value().size() != sizeof(std::uint64_t)) {
    return Status(Code::kFailed, path + " does not hold a sequence number");
  }
  const std::uint64_t first = std::max(earliest, load_number<std::uint64_t>(file->value().data()));
  if (Status status = file->replace(encode(first + block)); !status.ok()) return status;
  return SequenceNumbers(std::move(*file), block, first, first + block);
}

std::optional<std::uint64_t> SequenceNumbers::next() {
  if (exhausted()) return std::nullopt;
  return next_++;
}

Result<std::uint64_t> SequenceNumbers::extend() {
  if (Status status = file_.replace(encode(durable_bound_ + block_)); !status.ok()) return status;
  durable_bound_ += block_;
  return durable_bound_;
}

}  // namespace rqlite::queue
