#include "storage/raft/segment_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "common/base/check.h"
#include "common/base/random.h"
#include "storage/raft/log_recovery.h"

namespace rqlite::raft {
namespace {

// The records that begin a run: kOpen, the state, and perhaps kStart.
constexpr std::size_t kRunBytes = 2 * record_bytes(0) + record_bytes(kStatePayloadBytes);

// Space that a segment needs beside entries: the above, its own state and its seal.
constexpr std::size_t kOverheadBytes =
    kRunBytes + record_bytes(kStatePayloadBytes) + record_bytes(0);

// Smaller payloads are copied next to their headers, which is cheaper than another iovec.
constexpr std::size_t kBorrowedBytesMin = 1024;

// Space that reserve() never gives to entries, so that votes and terms can be written while the
// disk is full.
constexpr std::size_t kStateReserveBytes = 64 * record_bytes(kStatePayloadBytes);

// The last segment may be empty, and a member that lacks a few entries must not need a snapshot.
constexpr int kSegmentsKeptMin = 2;

}  // namespace

SegmentLog::SegmentLog(FileSystem& files, Executor& executor, Options options)
    : files_(files),
      options_(std::move(options)),
      spare_(files, executor,
             {options_.directory, options_.segment_bytes, options_.recycled_max,
              options_.first_segment_bytes}) {}

Result<std::unique_ptr<SegmentLog>> SegmentLog::open(FileSystem& files, Executor& executor,
                                                     Options options, const Snapshot& snapshot,
                                                     LogReplay& to, RecoveredLog& recovered) {
  options.first_segment_bytes = std::min(options.first_segment_bytes, options.segment_bytes);
  CHECK(options.first_segment_bytes >= kSegmentHeaderBytes + kOverheadBytes + kStateReserveBytes);
  std::unique_ptr<SegmentLog> log(new SegmentLog(files, executor, std::move(options)));
  if (Status status = log->recover(snapshot, to, recovered); !status.ok()) return status;
  return log;
}

Status SegmentLog::make(FileSystem& files, Executor& executor, const Options& options) {
  // There is nothing to replay.
  class Nothing final : public LogReplay {
   public:
    void entry(const EntryView&) override { CHECK(false); }
    void restart() override {}
  };
  Nothing nothing;
  RecoveredLog recovered;
  return open(files, executor, options, Snapshot(), nothing, recovered).status();
}

Status SegmentLog::recover(const Snapshot& snapshot, LogReplay& to, RecoveredLog& recovered) {
  LogRecovery recovery(files_, options_.directory, snapshot, to);
  RETURN_IF_ERROR(recovery.run());
  for (const std::string& path : recovery.leftovers()) RETURN_IF_ERROR(files_.remove(path));
  segments_ = recovery.take_segments();
  if (segments_.empty()) {
    Result<Segment> first = make_segment(files_, options_.directory, 1, random_from_system(),
                                         options_.first_segment_bytes, "");
    if (!first.ok()) return first.error();
    segments_.push_back(std::move(*first));
  }
  RETURN_IF_ERROR(keep_spare(recovery.take_empty()));
  recovered = recovery.take_recovered();
  hard_state_ = recovered.hard_state.value_or(HardState{});
  last_ = recovered.last;
  if (recovery.is_void()) void_before_ = snapshot.term;
  run_ = recovery.run_of_last().value_or(0);
  batch_start_ = segments_.back().end;
  prepare_spare();
  return {};
}

Status SegmentLog::keep_spare(std::deque<Segment> empty) {
  // The log keeps a spare of any usable size: a full disk might have no space for another.
  if (!empty.empty() && empty.front().bytes >= options_.first_segment_bytes) {
    spare_.adopt(std::move(empty.front()));
    empty.pop_front();
  }
  for (; !empty.empty(); empty.pop_back()) RETURN_IF_ERROR(files_.remove(empty.back().path));
  return {};
}

std::uint64_t SegmentLog::next_segment_bytes() const {
  return std::min(2 * segments_.back().bytes, options_.segment_bytes);
}

void SegmentLog::prepare_spare() {
  spare_.prepare(segments_.back().sequence + 1, next_segment_bytes());
}

Status SegmentLog::reserve(std::size_t entries, std::size_t bytes) {
  const std::uint64_t need =
      bytes + entries * record_bytes(7) + kOverheadBytes + kStateReserveBytes;
  const Segment& last = segments_.back();
  if (last.end + need <= last.bytes) return {};
  prepare_spare();
  if (kSegmentHeaderBytes + need <= spare_.wait()) return {};
  if (enlarge_spare(kSegmentHeaderBytes + need).ok()) return {};
  return {Code::kDiskFull, "disk is full: there is no room for the log"};
}

bool SegmentLog::has_room() {
  prepare_spare();
  return !spare_.is_refused();
}

// The space is allocated now, so that the append cannot fail for lack of it. The current spare may
// be what an earlier call reserved, so it is replaced, by a file of the same name, only once the
// new one exists.
Status SegmentLog::enlarge_spare(std::uint64_t bytes) {
  Result<Segment> spare = spare_.take();
  // Not even the least segment has fit.
  if (!spare.ok() && bytes <= options_.first_segment_bytes) return spare.error();
  // A round reserves more for each of its entries. Rounding up avoids a new file for each.
  const std::uint64_t rounded = std::min(std::bit_ceil(bytes), options_.segment_bytes);
  // Without zeros, because writing them would delay heartbeats.
  Result<Segment> made =
      make_segment_unwritten(files_, options_.directory, segments_.back().sequence + 1,
                             random_from_system(), std::max(bytes, rounded));
  if (made.ok()) {
    spare_.adopt(std::move(*made));
  } else if (spare.ok() && made.error().code() == Code::kDiskFull) {
    spare_.adopt(std::move(*spare));
  }
  return made.status();
}

Status SegmentLog::append(const std::optional<HardState>& hard_state,
                          std::span<const EntryView> entries) {
  if (!entries.empty()) {
    // Forget the replaced entries first: if the batch is torn, the commit index in the state must
    // not refer to old entries instead of the new ones.
    forget_entries_from(segments_, entries.front().index);
    last_ = std::min(last_, Index(entries.front().index.value() - 1));
  }
  if (hard_state) {
    hard_state_ = *hard_state;
    RETURN_IF_ERROR(add(RecordType::kState, last_, hard_state_.term, encode_state(hard_state_)));
  }
  for (const EntryView& entry : entries) {
    RETURN_IF_ERROR(add(record_type(entry.kind), entry.index, entry.term, entry.data));
    last_ = entry.index;
  }
  return flush();
}

Status SegmentLog::begin_run() {
  run_begun_ = true;
  // A seal or state before the run's first record would belong to neither run. So if they do not
  // all fit, the seal becomes the last record of the previous run.
  if (!fits(kRunBytes)) RETURN_IF_ERROR(roll(kRunBytes));
  run_ = static_cast<std::uint32_t>(random_from_system());
  put(RecordType::kOpen, Index(), Term(), {});
  // Before the state, which says that the log reaches up to last_.
  if (void_before_) {
    put(RecordType::kStart, last_, *std::exchange(void_before_, std::nullopt), {});
  }
  put_state();
  return {};
}

Status SegmentLog::add(RecordType type, Index index, Term term, BytesView payload) {
  if (!run_begun_) RETURN_IF_ERROR(begin_run());
  if (const std::size_t size = record_bytes(payload.size()); !fits(size)) {
    RETURN_IF_ERROR(roll(size));
    // Every segment begins with the state, so that those before it can be released.
    put_state();
  }
  put(type, index, term, payload);
  return {};
}

void SegmentLog::put(RecordType type, Index index, Term term, BytesView payload) {
  Segment& segment = segments_.back();
  if (type == RecordType::kEntry || type == RecordType::kChange) {
    if (!segment.has_entries()) segment.first = index;
    CHECK(segment.entries_end() == index);
    segment.offsets.push_back(static_cast<std::uint32_t>(segment.end / 8));
  }
  if (type == RecordType::kState) segment.has_state = true;
  const std::size_t size = record_bytes(payload.size());
  segment.end += size;

  const Record record{.type = type,
                      .run = run_,
                      .batch = static_cast<std::uint32_t>(batch_start_),
                      .index = index,
                      .term = term,
                      .payload = payload};
  char header[kRecordHeaderBytes];
  encode_record_header(record, segment.salt, header);
  frames_.append(header, sizeof header);
  if (payload.size() < kBorrowedBytesMin) {
    frames_.append(payload);
  } else {
    borrowed_.push_back({frames_.size(), payload});
  }
  frames_.append(size - kRecordHeaderBytes - payload.size(), '\0');
}

void SegmentLog::put_state() {
  put(RecordType::kState, last_, hard_state_.term, encode_state(hard_state_));
}

bool SegmentLog::fits(std::uint64_t bytes) const {
  return segments_.back().end + bytes + record_bytes(0) <= segments_.back().bytes;
}

Status SegmentLog::flush() {
  if (frames_.empty()) return {};
  std::vector<iovec> io;
  std::size_t at = 0;
  for (const Borrowed& part : borrowed_) {
    io.push_back({&frames_[at], part.at - at});
    io.push_back({const_cast<char*>(part.payload.data()), part.payload.size()});
    at = part.at;
  }
  if (at < frames_.size()) io.push_back({&frames_[at], frames_.size() - at});
  const Segment& segment = segments_.back();
  RETURN_IF_ERROR(segment.file->write(batch_start_, io));
  RETURN_IF_ERROR(segment.file->sync_data());
  syncs_++;
  frames_.clear();
  borrowed_.clear();
  batch_start_ = segment.end;
  return {};
}

Status SegmentLog::roll(std::uint64_t bytes) {
  // The seal is durable before the next segment gets its first record. So an unsealed segment that
  // is followed by records can only be damage.
  put(RecordType::kSeal, Index(), Term(), {});
  RETURN_IF_ERROR(flush());
  prepare_spare();
  Result<Segment> next = spare_.take();
  if (!next.ok()) return next.error();
  if (kSegmentHeaderBytes + bytes + kOverheadBytes > next->bytes) {
    // The segment that reserve() had made was lost to an I/O error.
    return {Code::kFailed, next->path + " is too small for an entry"};
  }
  segments_.push_back(std::move(*next));
  batch_start_ = segments_.back().end;
  prepare_spare();
  return {};
}

Log::Reader SegmentLog::reader(Index low, Index high, std::size_t bytes_max) {
  std::vector<Segment> parts;
  std::uint64_t bytes = 0;
  Index at = low;
  for (const Segment& segment : segments_) {
    if (at == high || bytes > bytes_max) break;
    if (!segment.has_entries() || segment.entries_end() <= at) continue;
    CHECK(segment.first <= at);
    Segment& part = parts.emplace_back();
    part.path = segment.path;
    part.salt = segment.salt;
    part.bytes = segment.bytes;
    part.file = segment.file;
    part.first = at;
    for (; at < high && at < segment.entries_end() && bytes <= bytes_max; at = at.next()) {
      const std::uint64_t offset = segment.offset_of(at);
      part.offsets.push_back(static_cast<std::uint32_t>(offset / 8));
      const bool is_last = at.next() == segment.entries_end();
      bytes += (is_last ? segment.end : segment.offset_of(at.next())) - offset;
    }
    // The last entry exceeds the limit, which is allowed only for the first.
    if (bytes > bytes_max && at > low.next()) part.offsets.pop_back();
  }
  CHECK(at > low);  // the log holds what it is asked for
  return [parts = std::move(parts)](const Sink& sink) -> Status {
    Bytes buffer;
    for (const Segment& part : parts) {
      for (Index index = part.first; index < part.entries_end(); index = index.next()) {
        Result<Record> record = read_record(part, part.offset_of(index), buffer);
        if (!record.ok()) return log_damaged(record.error().text());
        CHECK(record->index == index);
        sink({record->index, record->term, entry_kind(record->type), record->payload});
      }
    }
    return {};
  };
}

void SegmentLog::release(Index index) {
  // Until its restart is durable, only the log's old records show that it is void.
  if (void_before_) return;
  // After a crash, the last segment may end before its first state record.
  if (!segments_.back().has_state) return;
  // The last segment is in use. An empty one before it held only replaced entries.
  while (segments_.size() > 1 && (!segments_.front().has_entries() ||
                                  segments_.front().entries_end().value() <= index.value() + 1)) {
    if (segments_.front().sequence >= erased_below_) {
      spare_.recycle(std::move(segments_.front()));
    } else if (!files_.remove(segments_.front().path).ok()) {
      return;  // the erasure is not complete, so it calls this again
    }
    segments_.pop_front();
  }
}

Status SegmentLog::begin_erasure() {
  RETURN_IF_ERROR(reserve(0, 0));
  if (!run_begun_) {
    RETURN_IF_ERROR(begin_run());
    RETURN_IF_ERROR(flush());
  }
  prepare_spare();
  // The spare may be a reused file, so a new one replaces it.
  Status status = spare_.drop_recycled();
  if (status.ok()) status = enlarge_spare(options_.first_segment_bytes);
  if (!status.ok()) return {Code::kUnavailable, status.text()};
  RETURN_IF_ERROR(roll(0));
  erased_below_ = segments_.back().sequence;
  put_state();
  return flush();
}

std::optional<Index> SegmentLog::last_to_erase() const {
  if (segments_.front().sequence >= erased_below_) return std::nullopt;
  Index last;
  for (const Segment& each : segments_) {
    if (each.sequence >= erased_below_) break;
    if (each.has_entries()) last = Index(each.entries_end().value() - 1);
  }
  return last;
}

Index SegmentLog::first_within(std::uint64_t bytes) const {
  Index first = last_.next();
  std::uint64_t sum = 0;
  for (auto each = segments_.rbegin(); each != segments_.rend(); ++each) {
    sum += each->bytes;
    if (sum > bytes && each - segments_.rbegin() >= kSegmentsKeptMin) break;
    if (each->has_entries()) first = each->first;
  }
  return first;
}

Status SegmentLog::restart_after(Index index, Term term) {
  RETURN_IF_ERROR(add(RecordType::kStart, index, term, {}));
  last_ = index;
  for (Segment& segment : segments_) segment.offsets.clear();
  RETURN_IF_ERROR(flush());
  release(index);
  return {};
}

}  // namespace rqlite::raft
