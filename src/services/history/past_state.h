#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/catalog.h"
#include "services/history/point.h"
#include "services/history/progress.h"
#include "services/history/replayer.h"

namespace rqlite::history {

struct ReplayedRange;

// The database as it was at one point, in a SQLite file of its own, in WAL mode. Open readers on
// path(), and close them before the destructor deletes the file.
//
// Threads: one at a time; all calls block. Failure: as for Catalog and Replayer; kDiskFull. After
// an error, only destroy it.
class PastState {
 public:
  // Creates the file at `path`. Holds up neither writes nor snapshots. `source` must outlive it.
  static Result<std::unique_ptr<PastState>> open(Source& source, Point point, std::string path,
                                                 Replayer::Options options, Progress& progress);
  ~PastState();
  PastState(const PastState&) = delete;
  PastState& operator=(const PastState&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  // A read-only connection, whose SQL means what it did in this state.
  [[nodiscard]] Result<std::unique_ptr<sqlite::Connection>> open_reader(
      const sqlite::ConnectionSettings& settings) const;
  // The main file, which has the whole state unless a read transaction was open during advance().
  [[nodiscard]] File& file() { return *file_; }

  // Whether history still has this state, and advance() reaches `point` sooner than open() would.
  [[nodiscard]] bool is_on_the_way_to(Point point, const Catalog& catalog) const;
  // Replays up to `point`, which is not before this state. A read transaction that is open
  // meanwhile keeps the earlier state. kInvalid if a load or a gap lies between the two.
  Status advance(Point point, Progress& progress);
  // As Replayer::watch_rows().
  void watch_rows(const sqlite::RowWatcher& watcher) { replayer_->watch_rows(watcher); }

  // Keeps the range that has led to this state for a later job, until the next advance().
  void keep_range(std::unique_ptr<ReplayedRange> range);
  // Null if none is kept.
  std::unique_ptr<ReplayedRange> take_range();

  // Syncs the file and renames it to `path`, where it stays. Only destroy *this afterwards.
  Status keep_as(const std::string& path);

 private:
  PastState(Source& source, FileSystem& files, std::string path);
  // Tells the source of its size with `more_bytes`. Fails if the node would have too little left.
  Status claim_space(std::uint64_t more_bytes);

  Source& source_;
  FileSystem& files_;
  const std::string path_;
  std::int64_t noted_bytes_ = 0;  // see Source::note_copy()
  Point point_;
  std::unique_ptr<File> file_;
  std::unique_ptr<Replayer> replayer_;
  std::unique_ptr<ReplayedRange> range_;
};

}  // namespace rqlite::history
