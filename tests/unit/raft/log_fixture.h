#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/base/worker.h"
#include "fakes/sim_file_system.h"
#include "raft/log_model.h"
#include "storage/raft/segment_log.h"

namespace rqlite::raft {

// A log on a disk in memory, with a model of what it must contain. Each operation is also applied
// to the model.
class LogFixture {
 public:
  LogFixture();

  // Lets segments grow from 8 to 32 KiB. Precondition: the log was never opened.
  void let_segments_grow() {
    options.first_segment_bytes = 8 << 10;
    options.segment_bytes = 32 << 10;
  }

  // Closes the log and opens what is on disk after `snapshot`. `recovered` and `found` get the
  // result, right or wrong.
  Status open();
  void close() { log.reset(); }
  // Like open(), after the process or the machine has crashed here. Sets `complaint` if the log is
  // not as it must be, and otherwise continues with it.
  Status open_after(SimFileSystem::Crash kind, Random& random);

  // Appends entries [first, first + count) of `term`, with `bytes` of data each.
  Status append(std::uint64_t first, std::uint64_t count, std::uint64_t term,
                std::size_t bytes = 24);
  // The same, one by one.
  Status append_each(std::uint64_t first, std::uint64_t count, std::uint64_t term,
                     std::size_t bytes = 24);
  Status append(const std::optional<HardState>& hard_state, const std::vector<LogEntry>& entries);
  Status vote(std::uint64_t term, std::uint64_t vote);
  // The state machine has reached `index`. Releases the entries up to there.
  void take_snapshot(std::uint64_t index);
  // The state machine was replaced by another member's snapshot, and the log restarts after it.
  Status install_snapshot(std::uint64_t index, std::uint64_t term);

  // "1:1 2:1 3:2": index and term of each entry in [low, high), as read() gives them.
  std::string read(std::uint64_t low, std::uint64_t high, std::size_t bytes_max = 1 << 20);
  // "1:1 2:1 3:2", as the last open() found them.
  [[nodiscard]] std::string entries() const;

  // Names of the files in the log's directory.
  std::vector<std::string> names();
  std::string path(const std::string& name) const { return options.directory + "/" + name; }
  Bytes content(const std::string& name);
  void set_content(const std::string& name, BytesView content);

  static LogEntry entry(std::uint64_t index, std::uint64_t term, std::size_t bytes);

  SimFileSystem files;
  InlineExecutor executor;
  SegmentLog::Options options{.directory = "/log", .segment_bytes = 16 << 10, .recycled_max = 2};
  Snapshot snapshot;
  LogModel model;
  std::unique_ptr<SegmentLog> log;
  bool broken = false;  // an error other than a full disk: the log must not be used
  RecoveredLog recovered;
  LogContent found;
  std::string complaint;
};

}  // namespace rqlite::raft
