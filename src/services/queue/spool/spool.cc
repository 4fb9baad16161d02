#include "services/queue/spool/spool.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/base/check.h"
#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "services/queue/due.h"

namespace rqlite::queue {
namespace {

// With two segments, one can be released while the other is filled.
constexpr std::size_t kSegmentsMin = 2;
constexpr std::size_t kSparesMax = 2;
constexpr std::chrono::seconds kPrepareAgain{1};
// Settled records are released this often, however rare the syncs are.
constexpr Nanos kMaintainEvery = std::chrono::milliseconds(100);
// A changed header adds a block to the next sync. SegmentHeader::last only shows that records at
// the end are corrupt, so it may lag by this time.
constexpr std::chrono::seconds kLastLagsBy{1};
// A sync comes early by at most this fraction of its delay.
constexpr int kMarksPerSync = 20;
// Allocating a buffer for each turn of an event loop costs more than filling it.
constexpr std::size_t kReusedChunkBytesMax = 64 << 10;

}  // namespace

Spool::Spool(Options options, FileSystem& files, std::uint64_t next_segment_id)
    : options_(std::move(options)), files_(files), next_segment_id_(next_segment_id) {}

Spool& Spool::disabled() {
  static Spool none({.directory = "", .bytes_max = 0}, posix_file_system(), 0);
  return none;
}

void Spool::begin(std::uint64_t member, std::uint64_t old_bytes, TimePoint now) {
  {
    MutexLock lock(mutex_);
    stream_.member = member;
    old_bytes_ = old_bytes;
  }
  prepare_spares(now);
}

bool Spool::fits_current(std::size_t bytes) const {
  return !segments_.empty() && !segments_.back()->is_erased &&
         segments_.back()->end + bytes <= options_.segment_bytes;
}

// A record that is larger than a segment makes its file grow.
bool Spool::fits_spare(std::size_t bytes) const {
  if (spares_.empty()) return false;
  if (kRecordsOffset + bytes <= options_.segment_bytes) return true;
  const std::uint64_t growth = kRecordsOffset + bytes - options_.segment_bytes;
  return reserved_bytes() + growth <= options_.bytes_max && leaves_free_space(growth);
}

std::uint64_t Spool::reserved_bytes() const {
  std::uint64_t bytes = old_bytes_ + spares_.size() * options_.segment_bytes;
  for (const auto& each : segments_) bytes += std::max(each->end, options_.segment_bytes);
  return bytes;
}

bool Spool::leaves_free_space(std::uint64_t bytes) const {
  return DiskSpace(files_, options_.directory).fits(DiskSpace::Use::kBacklog, bytes);
}

bool Spool::has_space(std::size_t payload_bytes, bool may_bypass) {
  const std::size_t bytes = record_bytes(payload_bytes);
  MutexLock lock(mutex_);
  if (!is_enabled() || fits_current(bytes) || fits_spare(bytes)) return true;
  const bool is_spare_coming = spares_.empty() && !prepare_at_;
  const bool is_in_use = !segments_.empty() && segments_.back()->header.last > settled_;
  return may_bypass && !is_spare_coming && !is_in_use && old_bytes_ == 0;
}

bool Spool::lacks_spare() {
  MutexLock lock(mutex_);
  return is_enabled() && spares_.empty();
}

bool Spool::append(const Record& record, TimePoint now) {
  if (!is_enabled()) return false;
  const std::size_t bytes = record_bytes(record.payload.size());
  MutexLock lock(mutex_);
  if (stream_.epoch == 0) stream_.epoch = record.number;
  bool is_due_earlier = last_ <= settled_;
  if (is_due_earlier) maintained_at_ = now;
  last_ = record.number;
  if (!fits_current(bytes)) {
    if (!fits_spare(bytes)) {
      keep_unwritten(record);
      return is_due_earlier;
    }
    segments_.push_back(std::move(spares_.back()));
    spares_.pop_back();
    segments_.back()->header = {.stream = stream_, .first = record.number};
    is_due_earlier = true;
  }
  Segment& current = *segments_.back();
  if (buffer_.empty() || buffer_.back().segment != segments_.back()) {
    buffer_.push_back({segments_.back(), current.header, current.end});
    buffer_.back().header.settled = settled_;
    buffer_.back().bytes.swap(unused_bytes_);
  }
  append_record(buffer_.back().bytes, current.header, record);
  current.header.last = buffer_.back().header.last = record.number;
  current.end += bytes;
  is_due_earlier |= unsynced_.empty() && options_.sync_after < kMaintainEvery;
  if (unsynced_.empty() || now - unsynced_.back().time > options_.sync_after / kMarksPerSync) {
    unsynced_.push_back({.time = now});
  }
  unsynced_.back().last = record.number;
  return is_due_earlier;
}

void Spool::keep_unwritten(const Record& record) {
  unwritten_.emplace(record.number, Unwritten{record.accepted_ms, Bytes(record.payload),
                                              record.resends, record.is_awaited});
  has_unwritten_ = true;
  usage_.unwritten_requests++;
}

void Spool::flush() {
  MutexLock writing(write_mutex_);
  write_buffer();
}

bool Spool::is_written(std::uint64_t number) {
  if (is_enabled() && number > flushed_) flush();
  if (!has_unwritten_) return true;
  MutexLock lock(mutex_);
  return !unwritten_.contains(number);
}

void Spool::write_buffer() {
  std::vector<Chunk> chunks;
  std::uint64_t last = 0;
  {
    MutexLock lock(mutex_);
    chunks.swap(buffer_);
    last = last_;
  }
  for (Chunk& each : chunks) write_chunk(each);
  flushed_ = last;
  if (chunks.empty() || chunks.front().bytes.capacity() > kReusedChunkBytesMax) return;
  MutexLock lock(mutex_);
  unused_bytes_.swap(chunks.front().bytes);
  unused_bytes_.clear();
}

void Spool::write_chunk(Chunk& chunk) {
  Segment& segment = *chunk.segment;
  Status status;
  if (!segment.stored_header) {
    SegmentHeader header = chunk.header;
    header.last = 0;
    status = segment.file->write(0, encode_header(header));
    if (status.ok()) segment.stored_header = header;
  }
  if (status.ok()) status = segment.file->write(chunk.offset, chunk.bytes);
  segment.flushed_last = chunk.header.last;
  segment.flushed_end = chunk.offset + chunk.bytes.size();
  const bool was_failing = std::exchange(is_failing_, !status.ok());
  if (status.ok()) return;
  if (!was_failing) {
    warn("queue", "cannot write to the spool, so clients wait until their requests are stored: {}",
         status.text());
  }
  RecordCursor cursor(chunk.header, std::move(chunk.bytes));
  MutexLock lock(mutex_);
  for (auto record = cursor.seek(0); record; record = cursor.seek(record->number + 1)) {
    keep_unwritten(*record);
  }
}

void Spool::write_headers(bool is_last_due) {
  std::deque<std::shared_ptr<Segment>> segments;
  std::uint64_t settled = 0;
  {
    MutexLock lock(mutex_);
    segments = segments_;
    settled = settled_;
  }
  for (const auto& each : segments) {
    if (!each->file || !each->stored_header) continue;
    SegmentHeader header = *each->stored_header;
    if (header.settled == settled && !is_last_due) continue;
    header.last = each->flushed_last;
    header.settled = settled;
    // Both fields may lag, so a failure does no harm.
    if (header != each->stored_header &&
        write_header_copy(*each->file, header, each->next_header_copy).ok()) {
      each->stored_header = header;
      each->next_header_copy ^= 1;
    }
  }
}

std::optional<TimePoint> Spool::due() {
  MutexLock lock(mutex_);
  std::optional<TimePoint> next;
  if (is_enabled() && spares_.empty()) next = prepare_at_.value_or(TimePoint::min());
  if (last_ > settled_) next = earlier(next, maintained_at_ + kMaintainEvery);
  if (!unsynced_.empty()) next = earlier(next, later(unsynced_.front().time, options_.sync_after));
  return next;
}

Status Spool::maintain(std::uint64_t settled, std::uint64_t old_bytes, TimePoint now) {
  const bool is_last_due = now >= last_due_at_;
  if (is_last_due) last_due_at_ = now + kLastLagsBy;
  release(settled, is_last_due);
  bool is_sync_due = false;
  {
    MutexLock lock(mutex_);
    if (old_bytes < std::exchange(old_bytes_, old_bytes)) prepare_at_.reset();
    maintained_at_ = now;
    is_sync_due = !unsynced_.empty() && later(unsynced_.front().time, options_.sync_after) <= now;
  }
  prepare_spares(now);
  return is_sync_due ? sync() : Status();
}

Status Spool::sync_early() {
  {
    MutexLock lock(mutex_);
    if (unsynced_.empty()) return {};
  }
  return sync();
}

void Spool::release(std::uint64_t settled, bool is_last_due) {
  std::vector<std::pair<std::string, bool>> released;  // with Segment::is_erased
  std::size_t spares = 0;
  {
    MutexLock writing(write_mutex_);
    write_buffer();
    {
      MutexLock lock(mutex_);
      settled_ = settled;
    }
    // Before segments go, so that the next start does not miss their records.
    write_headers(is_last_due);
    MutexLock lock(mutex_);
    while (!unsynced_.empty() && unsynced_.front().last <= settled) unsynced_.pop_front();
    unwritten_.erase(unwritten_.begin(), unwritten_.upper_bound(settled));
    has_unwritten_ = !unwritten_.empty();
    while (!segments_.empty() && segments_.front()->header.last <= settled &&
           (segments_.size() > 1 || !fits_current(0))) {
      released.emplace_back(segments_.front()->path, segments_.front()->is_erased);
      segments_.pop_front();
      prepare_at_.reset();
    }
    spares = spares_.size();
  }
  // The newest ones are kept, because their headers know the most.
  for (const auto& [path, is_erased] : std::views::reverse(released)) {
    if (reading_.segment && reading_.segment->path == path) reading_ = {};
    reuse(path, spares++ < kSparesMax, is_erased);
  }
  std::erase_if(unerased_, [this](const std::string& path) { return files_.remove(path).ok(); });
}

void Spool::reuse(const std::string& path, bool is_wanted, bool is_erased) {
  if (is_erased) {
    // The sync of the directory makes a removal durable, but not a truncation.
    if (!files_.remove(path).ok()) return unerased_.push_back(path);
    has_unsynced_names_ = true;
  }
  const auto how = is_erased ? FileSystem::Open::kCreateOrTruncate : FileSystem::Open::kExisting;
  if (is_wanted && add_spare(path, how).ok()) return;
  (void)files_.remove(path);  // or else the next start does
}

void Spool::begin_erasure() {
  std::vector<std::shared_ptr<Segment>> spares;
  {
    MutexLock lock(mutex_);
    for (const auto& each : segments_) each->is_erased = true;
    spares.swap(spares_);
    prepare_at_.reset();  // so that requests wait for the new spares
  }
  for (std::shared_ptr<Segment>& each : spares) {
    each->file.reset();  // on a full disk, the new file needs the space of this one
    reuse(each->path, /*is_wanted=*/true, /*is_erased=*/true);
  }
}

bool Spool::is_erasing() {
  MutexLock lock(mutex_);
  return !unerased_.empty() || (!segments_.empty() && segments_.front()->is_erased);
}

Status Spool::sync() {
  std::vector<std::shared_ptr<File>> open;
  {
    MutexLock writing(write_mutex_);
    std::deque<std::shared_ptr<Segment>> segments;
    {
      MutexLock lock(mutex_);
      unsynced_.clear();
      usage_.syncs++;
      segments = segments_;
    }
    write_buffer();
    for (const auto& each : segments) {
      if (each->file) open.push_back(each->file);
      if (each != segments.back()) each->file.reset();
    }
  }
  for (const auto& file : open) RETURN_IF_ERROR(file->sync_data());
  if (!std::exchange(has_unsynced_names_, false)) return {};
  return sync_names(files_, options_.directory);
}

void Spool::prepare_spares(TimePoint now) {
  while (is_enabled()) {
    bool is_essential = false;
    bool is_within_limit = false;
    bool has_old_segments = false;
    {
      MutexLock lock(mutex_);
      is_essential = segments_.size() + spares_.size() < kSegmentsMin;
      if ((!is_essential && !spares_.empty()) || now < prepare_at_.value_or(now)) return;
      is_within_limit = reserved_bytes() + options_.segment_bytes <= options_.bytes_max;
      has_old_segments = old_bytes_ > 0;
    }
    // Otherwise each start on a full disk would take more of the space that a DELETE needs.
    if (is_essential && has_old_segments &&
        !DiskSpace(files_, options_.directory)
             .fits(DiskSpace::Use::kRows, kSegmentsMin * options_.segment_bytes)) {
      break;
    }
    if (!is_within_limit || (!is_essential && !leaves_free_space(options_.segment_bytes))) break;
    const std::string path = segment_path(options_.directory, next_segment_id_);
    // Requests do without a segment that cannot be made: see has_space().
    if (!files_.make_directories(options_.directory).ok() ||
        !add_spare(path, FileSystem::Open::kCreateOrTruncate).ok()) {
      (void)files_.remove(path);
      break;
    }
    next_segment_id_++;
    has_unsynced_names_ = true;
  }
  MutexLock lock(mutex_);
  prepare_at_ = now + kPrepareAgain;
}

Status Spool::add_spare(const std::string& path, FileSystem::Open how) {
  Result<std::unique_ptr<File>> file = files_.open(path, how);
  if (!file.ok()) return file.error();
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  if (*size < options_.segment_bytes) RETURN_IF_ERROR((*file)->reserve(options_.segment_bytes));
  if (*size > options_.segment_bytes) RETURN_IF_ERROR((*file)->truncate(options_.segment_bytes));
  MutexLock lock(mutex_);
  spares_.push_back(std::make_shared<Segment>(Segment{.path = path, .file = std::move(*file)}));
  prepare_at_.reset();
  return {};
}

Result<std::optional<Record>> Spool::read(std::uint64_t number) {
  if (!is_written(number)) {
    MutexLock lock(mutex_);
    const Unwritten& kept = unwritten_.at(number);  // only this thread erases it
    return std::optional(
        Record{number, kept.accepted_ms, kept.payload, kept.resends, kept.is_awaited});
  }
  if (number > reading_.last) read_on(number);
  return reading_.reader->find(number, reading_.end);
}

// Moves `reading_` to the segment with this record.
void Spool::read_on(std::uint64_t number) {
  MutexLock writing(write_mutex_);
  MutexLock lock(mutex_);
  const auto found = std::ranges::lower_bound(segments_, number, {},
                                              [](const auto& each) { return each->header.last; });
  CHECK(found != segments_.end());
  const Segment& segment = **found;
  if (std::exchange(reading_.segment, *found) != *found)
    reading_.reader.emplace(files_, segment.path, segment.header);
  reading_.last = segment.flushed_last;
  reading_.end = segment.flushed_end;
}

Status Spool::close(std::uint64_t settled) {
  release(settled, /*is_last_due=*/true);
  std::vector<std::shared_ptr<Segment>> unused;
  bool has_records = false;
  {
    MutexLock lock(mutex_);
    unused.swap(spares_);
    has_records = !segments_.empty() && segments_.back()->header.last > settled;
    if (!has_records) {
      unused.insert(unused.end(), segments_.begin(), segments_.end());
      segments_.clear();
    }
  }
  for (const auto& each : unused) (void)files_.remove(each->path);  // or else the next start does
  return has_records ? sync() : Status();
}

Spool::Usage Spool::usage() {
  MutexLock lock(mutex_);
  Usage usage = usage_;
  for (const auto& each : segments_) {
    if (each->header.last > settled_) usage.bytes += each->end;
  }
  return usage;
}

}  // namespace rqlite::queue
