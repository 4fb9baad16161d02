#include "services/history/stored_intervals.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "services/history/tail.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::history {
namespace {

// Whether both ids name one cluster: a recovery with other members gives it a new one.
bool is_same_cluster(FileSystem& files, const std::string& folder, const std::string& one,
                     const std::string& other) {
  if (one == other) return true;
  const Result<Bytes> ids = files.read_file(fmt::format("{}/{}", folder, kClustersName));
  const auto has = [&](const std::string& id) {
    return ("\n" + *ids).find("\n" + id + "\n") != std::string::npos;
  };
  return ids.ok() && has(one) && has(other);
}

Result<Interval> read_start(BlockReader& reader) {
  const Result<BlockReader::Place> place = reader.at(0);
  const Result<Block> block = place.ok() ? reader.read(*place) : place.error();
  if (!block.ok()) return block.error();
  const Result<Base> base = decode_base(*block);
  if (!base.ok()) return base.error().with_context(reader.path());
  return Interval{reader.path(), *base, place->end(), base->index};
}

Result<Interval> read_own_start(FileSystem& files, BlockReader& reader,
                                const snapshot::SnapshotRecord& record) {
  Result<Interval> interval = read_start(reader);
  if (!interval.ok()) return interval;
  const std::string& path = interval->path;
  const Base& base = interval->base;
  if (!is_same_cluster(files, parent_directory(path), base.cluster_id, record.state.cluster_id) ||
      base.index > record.index.value() || !path.ends_with(interval_name(base.index)) ||
      base.page_bytes == 0) {
    return Status(Code::kFailed, path + " belongs to another cluster or database");
  }
  return interval;
}

// Takes the writes after the snapshot from `offset` on, unless it has found more elsewhere.
void look_for_tail(const BlockReader& reader, Base start, std::uint64_t offset,
                   const snapshot::SnapshotRecord& record, StoredIntervals& found) {
  // A recovery has applied all of the log, and later entries are those of another cluster.
  if (start.may_be_uncommitted || start.cluster_id != record.state.cluster_id ||
      start.index > record.index.value() || start.index < record.state.history_erased_at.value()) {
    return;
  }
  start.index = record.index.value();
  std::shared_ptr<const Tail> tail = Tail::find(reader, std::move(start), offset);
  if (tail && (!found.tail || tail->last() > found.tail->last())) found.tail = std::move(tail);
}

// Finds the first seal for the snapshot at `index`, from `offset` on. That snapshot became durable
// after it, so no crash has torn the blocks before it. Returns the offset before which no
// block has a later write: writes continue while a snapshot is taken.
Result<std::uint64_t> read_end(BlockReader& reader, std::uint64_t offset, std::uint64_t index,
                               Interval& interval) {
  std::uint64_t later = UINT64_MAX;
  while (true) {
    const Result<BlockReader::Place> place = reader.at(offset);
    if (!place.ok()) {
      return place.error().with_context(fmt::format("it does not reach the snapshot at {}", index));
    }
    if (place->header.block.index > index) later = std::min(later, offset);
    offset = place->end();
    if (place->header.block.kind != BlockKind::kSeal || place->header.block.index != index)
      continue;
    const Result<Block> block = reader.read(*place);
    const Result<Seal> seal = block.ok() ? Seal::decode(*block) : block.error();
    if (!seal.ok()) return seal.error();
    interval.end = *seal;
    interval.last = seal->last;
    interval.bytes = offset;
    return std::min(later, offset);
  }
}

Status open_old_main(FileSystem& files, Interval& interval) {
  auto file = files.open(interval.old_main_path(), FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  interval.old_main = std::move(*file);
  interval.old_main_bytes = *size;
  return {};
}

// `found.closed` is newest first.
Status add_earlier(FileSystem& files, const std::string& path,
                   const snapshot::SnapshotRecord& record, StoredIntervals& found) {
  Result<BlockReader> reader = BlockReader::open(files, path);
  if (!reader.ok()) return reader.error();
  Result<Interval> interval = read_own_start(files, *reader, record);
  if (path.ends_with(interval_name(record.index.value()))) {
    // A crash may have torn it, and the log still has its writes.
    if (!interval.ok()) return {};
    look_for_tail(*reader, interval->base, interval->bytes, record, found);
    found.open = std::move(*interval);
    return {};
  }
  if (!interval.ok()) return interval.error();
  if (found.closed.empty()) {
    const auto later = read_end(*reader, interval->bytes, record.index.value(), *interval);
    if (!later.ok()) return later.error();
    if (!interval->was_replaced()) look_for_tail(*reader, interval->base, *later, record, found);
  } else {
    const Result<std::uint64_t> size = reader->size();
    if (!size.ok()) return size.error();
    RETURN_IF_ERROR(read_end(*reader, *size - std::min(*size, Seal::kBytes),
                             found.closed.back().base.index, *interval)
                        .status());
  }
  if (interval->was_replaced()) RETURN_IF_ERROR(open_old_main(files, *interval));
  found.closed.push_back(std::move(*interval));
  return {};
}

}  // namespace

Status check_main(FileSystem& files, const snapshot::DatabaseFiles& paths,
                  const snapshot::SnapshotRecord& record, File& main,
                  std::optional<MainChecksum>& checksum) {
  const Result<Bytes> bytes = files.read_file(fmt::format("{}/{}", paths.history(), kChecksumName));
  const std::optional<MainChecksum> stored =
      bytes.ok() ? MainChecksum::decode(*bytes) : std::nullopt;
  if (!stored || stored->index != record.index.value()) {
    if (!snapshot::is_changed_outside(files, paths, record)) return {};
    return {Code::kFailed, paths.main() +
                               " is newer than the node's last snapshot, and the node stopped "
                               "before it had a checksum to prove that the content is the same"};
  }
  const Result<FileStamp> stamp = files.stamp(paths.main());
  const Result<bool> matches = stamp.ok() ? stored->matches(main, *stamp) : stamp.error();
  if (!matches.ok()) return matches.error();
  if (!*matches)
    return {Code::kFailed, paths.main() + " was modified after the node's last snapshot"};
  checksum = stored;
  return {};
}

StoredIntervals find_intervals(FileSystem& files, const snapshot::DatabaseFiles& paths,
                               const snapshot::SnapshotRecord& record, File* main) {
  StoredIntervals found;
  Result<std::vector<std::string>> names = list_history(files, paths.history());
  if (!names.ok()) return {.loss = names.error()};
  if (auto reader = BlockReader::open(files, fmt::format("{}/{}", paths.history(), kTailName));
      reader.ok()) {
    const Result<Interval> start = read_start(*reader);
    if (start.ok()) look_for_tail(*reader, start->base, start->bytes, record, found);
  }
  std::ranges::reverse(*names);
  for (const std::string& name : *names) {
    const std::optional<std::uint64_t> index = to_number(name);
    if (!index || *index < record.state.history_erased_at.value()) continue;
    found.loss = add_earlier(files, paths.history() + "/" + name, record, found);
    if (!found.loss.ok()) break;
  }
  std::ranges::reverse(found.closed);
  if (main == nullptr || names->empty()) return found;
  const Status unchanged = check_main(files, paths, record, *main, found.checksum);
  if (unchanged.ok()) return found;
  found.open.reset();
  found.tail.reset();
  // Intervals before a replacement have a main file of their own.
  if (!found.closed.empty() && found.closed.back().was_replaced()) return found;
  return {.loss = unchanged};
}

}  // namespace rqlite::history
