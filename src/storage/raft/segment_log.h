#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/raft/log.h"
#include "storage/raft/log_recovery.h"
#include "storage/raft/segment.h"
#include "storage/raft/spare_segment.h"

namespace rqlite::raft {

// The write-ahead log: records in preallocated segments, one pwritev and one fdatasync per append.
//
// Durability: an append that returned ok survives a power failure. Recovery: cuts off a batch that
// was being written at that moment. It never mistakes damage to older records for such a torn
// batch: open() fails instead. Bound: released segments are reused, so in steady state the log
// takes a fixed number of files.
class SegmentLog final : public Log {
 public:
  struct Options {
    std::string directory;
    // Each segment is twice as large as the one before, up to `segment_bytes`. A new node thus
    // starts without writing megabytes of zeros. On a nearly full disk, they become small again.
    std::uint64_t first_segment_bytes = 256 << 10;
    std::uint64_t segment_bytes = 16 << 20;
    std::size_t recycled_max = 2;
  };

  // Makes an empty log, durably, for a founding member. Call it before writing anything that says
  // that the member has a log.
  static Status make(FileSystem& files, Executor& executor, const Options& options);

  // Opens the log and passes its entries to `to`, including those it still has from before
  // `snapshot`. In an empty directory it makes the log if the snapshot is empty (index 0). Returns
  // kFailed, with advice, if durable records are damaged or missing. `files` and `executor` must
  // outlive the log.
  static Result<std::unique_ptr<SegmentLog>> open(FileSystem& files, Executor& executor,
                                                  Options options, const Snapshot& snapshot,
                                                  LogReplay& to, RecoveredLog& recovered);

  Status reserve(std::size_t entries, std::size_t bytes) override;
  bool has_room() override;
  Status append(const std::optional<HardState>& hard_state,
                std::span<const EntryView> entries) override;
  Reader reader(Index low, Index high, std::size_t bytes_max) override;
  void release(Index index) override;
  Status begin_erasure() override;
  [[nodiscard]] std::optional<Index> last_to_erase() const override;
  [[nodiscard]] Index first_within(std::uint64_t bytes) const override;
  Status restart_after(Index index, Term term) override;

  // The number of synced batches. Only on the log's thread.
  [[nodiscard]] std::uint64_t syncs() const { return syncs_; }

 private:
  SegmentLog(FileSystem& files, Executor& executor, Options options);

  Status recover(const Snapshot& snapshot, LogReplay& to, RecoveredLog& recovered);
  // Keeps the first empty segment as the spare, and removes the rest.
  Status keep_spare(std::deque<Segment> empty);
  // The size of the segment after the last one, unless an append needs more, or the disk has less.
  [[nodiscard]] std::uint64_t next_segment_bytes() const;
  void prepare_spare();
  // Ensures that the spare has at least `bytes`.
  Status enlarge_spare(std::uint64_t bytes);

  // Writes the first records of this process's run.
  Status begin_run();
  // Adds a record to the batch that flush() writes. If it does not fit, first continues in the next
  // segment. A large payload must stay valid until flush().
  Status add(RecordType type, Index index, Term term, BytesView payload);
  void put(RecordType type, Index index, Term term, BytesView payload);
  void put_state();
  // Whether the last segment has room for `bytes` of records and a seal.
  [[nodiscard]] bool fits(std::uint64_t bytes) const;
  // Writes the batch, durably.
  Status flush();
  // Seals the last segment, durably, and continues in the next, with room for `bytes` and more.
  Status roll(std::uint64_t bytes);

  FileSystem& files_;
  const Options options_;
  SpareSegment spare_;

  std::deque<Segment> segments_;  // never empty once open; the last one is written to
  HardState hard_state_;
  Index last_;             // the last entry
  std::uint32_t run_ = 0;  // the previous process's run until this one begins
  bool run_begun_ = false;
  std::optional<Term>
      void_before_;  // set if the log must restart after last_, with this term, when the run begins
  std::uint64_t syncs_ = 0;
  // Segments with a lower sequence number may have erased data, so they are never reused.
  std::uint64_t erased_below_ = 0;

  // The current batch: `frames_` has headers, padding and small payloads; a large one is inserted
  // at `at`.
  struct Borrowed {
    std::size_t at;
    BytesView payload;
  };
  Bytes frames_;
  std::vector<Borrowed> borrowed_;
  std::uint64_t batch_start_ = 0;  // offset in the last segment; everything before it is durable
};

}  // namespace rqlite::raft
