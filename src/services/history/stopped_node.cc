#include "services/history/stopped_node.h"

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
  if (Interval& newest = catalog.intervals.back(); !newest.was_replaced()) {
    newest.end.reset();
    newest.extend_by(std::move(found.tail));
  }
  catalog.main = std::move(*main);
  return {std::make_unique<StoppedNode>(std::move(catalog))};
}

}  // namespace rqlite::history
