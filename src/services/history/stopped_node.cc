#include "services/history/stopped_node.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "services/history/stored_intervals.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::history {
namespace {

class StoppedNode final : public Source {
 public:
  explicit StoppedNode(Catalog catalog) : catalog_(std::move(catalog)) {}
  Result<Catalog> catalog() override { return catalog_; }

 private:
  const Catalog catalog_;
};

// Adds the intact blocks behind those that the last snapshot needs. Their writes are committed.
Status add_tail(FileSystem& files, Interval& interval) {
  Result<BlockReader> reader = BlockReader::open(files, interval.path);
  if (!reader.ok()) return reader.error();
  interval.end.reset();
  for (auto block = reader->read_at(interval.bytes); block.ok();
       block = reader->read_at(interval.bytes)) {
    interval.bytes += kBlockHeaderBytes + block->body.size();
  }
  const auto writes = reader->find(BlockKind::kWrites, interval.bytes);
  if (!writes.ok()) return writes.error();
  if (!writes->empty()) interval.last = std::max(interval.last, writes->back().header.block.index);
  return {};
}

}  // namespace

Result<std::unique_ptr<Source>> open_stopped_node(FileSystem& files, const std::string& directory,
                                                  bool inexact) {
  const snapshot::DatabaseFiles paths(directory);
  const Result<bool> exists = files.exists(paths.snapshot());
  if (!exists.ok()) return exists.error();
  if (!*exists) return invalid(directory + " is not the data directory of a node");
  const std::optional<snapshot::SnapshotRecord> record =
      snapshot::read_snapshot_record(files, paths);
  if (!record) return Status(Code::kFailed, paths.snapshot() + " cannot be read");

  Result<std::unique_ptr<File>> main = files.open(paths.main(), FileSystem::Open::kReadOnly);
  if (!main.ok()) return main.error();
  StoredIntervals found = find_intervals(files, paths, *record, inexact ? nullptr : main->get());
  Catalog catalog{&files, std::move(found.closed), nullptr};
  if (found.open) catalog.intervals.push_back(std::move(*found.open));
  if (catalog.intervals.empty()) {
    return invalid(directory + (found.loss.ok() ? " has no history"
                                                : " has no usable history: " + found.loss.text()));
  }
  if (!catalog.intervals.back().was_replaced())
    RETURN_IF_ERROR(add_tail(files, catalog.intervals.back()));
  catalog.main = std::move(*main);
  return {std::make_unique<StoppedNode>(std::move(catalog))};
}

}  // namespace rqlite::history
