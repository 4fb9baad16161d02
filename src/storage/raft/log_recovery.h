#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/raft/log.h"
#include "storage/raft/segment.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// What a restart finds.
struct RecoveredLog {
  std::optional<HardState> hard_state;
  Index last;  // the last entry; the snapshot's index if there is none
  Bytes torn;  // describes where a torn batch was cut off; empty if none was
};

// Reads and checks the log's segments after a start. On disk it only removes drafts of segments,
// restores the size of truncated segments, and makes what it read durable before run() returns ok.
class LogRecovery {
 public:
  // A process may die after it made a leader's snapshot durable and before it restarted the log
  // after it. If the log does not hold the snapshot's own entry, it is useless: any later entries
  // in it contradict what is committed.
  LogRecovery(FileSystem& files, std::string directory, const Snapshot& snapshot, LogReplay& to);

  // Returns kFailed, with advice, if durable records are damaged or missing.
  Status run();

  // What run() found. May be taken once.
  [[nodiscard]] RecoveredLog take_recovered() { return std::move(recovered_); }
  // The segments of the log, the last of which is written to. None if the directory is empty.
  [[nodiscard]] std::deque<Segment> take_segments() { return std::move(segments_); }
  // The segments after those, which have no records.
  [[nodiscard]] std::deque<Segment> take_empty() { return std::move(empty_); }
  // Files that were released long ago.
  [[nodiscard]] const std::vector<std::string>& leftovers() const { return leftovers_; }
  // The run of the last record; nullopt if there is none.
  [[nodiscard]] std::optional<std::uint32_t> run_of_last() const { return run_; }
  // Whether the log has to restart after the snapshot before it can take an entry.
  [[nodiscard]] bool is_void() const { return void_; }

 private:
  // Opens the newest segments on disk that follow each other without a gap.
  Status find_segments();
  // Reads the records of `segment`, notes its entries, and returns whether it is sealed.
  Result<bool> replay(Segment& segment);
  Status replay_record(Segment& segment, const Record& record, std::uint64_t offset);
  Status replay_entry(Segment& segment, const Record& record, std::uint64_t offset);
  // Truncates the log after entry `last`.
  Status cut_behind(Index last);
  // Removes all entries after the snapshot.
  void drop_entries();
  // Syncs what the last process may have written without a sync, so that it cannot get lost later.
  Status make_durable();

  FileSystem& files_;
  const std::string directory_;
  const Snapshot& snapshot_;
  LogReplay& to_;

  std::deque<Segment> segments_;
  std::deque<Segment> empty_;
  std::vector<std::string> leftovers_;
  RecoveredLog recovered_;
  std::optional<std::uint32_t> run_;  // of the last record
  Index last_;  // the log's last entry by the records so far, before or after the snapshot
  std::optional<Term> term_at_snapshot_;  // of the log's own entry there, if it was read
  bool void_ = false;
  // The last batch that was read. Its sync may have failed: those of all earlier ones have not.
  struct Batch {
    std::shared_ptr<File> file;
    std::uint64_t offset;
    Bytes bytes;
  };
  std::optional<Batch> last_batch_;
};

// Advice for a node whose data cannot be used; the last sentences of the error message.
inline constexpr std::string_view kDataIsOfNoUse =
    "Put the data directory away. A member of a cluster joins again with an empty one; an older "
    "copy would lack what the node has promised since. A node that is alone begins with an empty "
    "one and loads a backup";

// The status of a log that must not be used.
Status log_damaged(const std::string& what);

}  // namespace rqlite::raft
