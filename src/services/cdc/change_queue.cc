#include "services/cdc/change_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "common/base/text.h"

namespace rqlite::cdc {
namespace {

constexpr std::string_view kPrefix = "changes-";
// What a crash may leave of a file that was being created: not more than its first record.
constexpr std::uint64_t kNewFileBytesMax = 4096;
constexpr std::uint64_t kRewriteBytes = 1 << 20;
// What another member gets at once.
constexpr std::size_t kAnswerBytesMax = 4 << 20;

Status damaged(const std::string& path) {
  return {Code::kFailed, path +
                             " is corrupt. To go on without the changes that receivers do not have "
                             "yet, delete its folder"};
}

// Reads the record at `offset`. Empty: there is no whole record before `limit`.
Result<Bytes> read_record(File& file, std::uint64_t offset, std::uint64_t limit) {
  Bytes record(kRecordHeaderBytes, '\0');
  if (limit - offset < record.size()) return Bytes();
  Result<std::size_t> got = file.read(offset, record.data(), record.size());
  if (!got.ok()) return got.error();
  const std::uint64_t bytes = read_header(record.data()).bytes;
  if (*got < kRecordHeaderBytes || limit - offset - kRecordHeaderBytes < bytes) return Bytes();
  record.resize(kRecordHeaderBytes + bytes);
  got = file.read(offset + kRecordHeaderBytes, &record[kRecordHeaderBytes], bytes);
  if (!got.ok()) return got.error();
  return *got == bytes ? std::move(record) : Bytes();
}

}  // namespace

Result<std::unique_ptr<ChangeQueue>> ChangeQueue::open(Options options, FileSystem& files,
                                                       const Clock& clock) {
  std::unique_ptr<ChangeQueue> queue(new ChangeQueue(std::move(options), files, clock));
  if (Status status = queue->recover(); !status.ok()) return status;
  return queue;
}

std::string ChangeQueue::path(std::uint64_t file) const {
  return fmt::format("{}/{}{}", options_.directory, kPrefix, file);
}

Status ChangeQueue::recover() {
  RETURN_IF_ERROR(files_.make_directories(options_.directory));
  Result<std::vector<std::string>> names = files_.list(options_.directory);
  if (!names.ok()) return names.error();
  std::vector<std::uint64_t> numbers;
  for (const std::string& name : *names) {
    if (!name.starts_with(kPrefix)) continue;
    if (auto number = to_number(name.substr(kPrefix.size()))) numbers.push_back(*number);
  }
  std::ranges::sort(numbers);
  // After a power cut, deleted files may be there again. Those in front of a missing one are.
  for (std::size_t i = numbers.size(); i > 1; i--) {
    if (numbers[i - 2] + 1 == numbers[i - 1]) continue;
    for (std::size_t old = 0; old < i - 1; old++)
      RETURN_IF_ERROR(files_.remove(path(numbers[old])));
    numbers.erase(numbers.begin(), numbers.begin() + static_cast<std::ptrdiff_t>(i - 1));
    break;
  }
  MutexLock lock(mutex_);
  if (numbers.empty()) return begin_file(1);
  file_number_ = numbers.back();
  Result<bool> whole = recover_last();
  if (!whole.ok()) return whole.error();
  if (!*whole) {
    // A crash came while the file was created.
    RETURN_IF_ERROR(files_.remove(path(numbers.back())));
    numbers.pop_back();
    file_ = nullptr;
    if (numbers.empty()) return begin_file(1);
    file_number_ = numbers.back();
    whole = recover_last();
    if (!whole.ok()) return whole.error();
    if (!*whole) return damaged(path(file_number_));
  }
  // Start at the last file that has nothing undelivered before it.
  for (const std::uint64_t number : numbers) {
    Result<std::unique_ptr<File>> file = files_.open(path(number), FileSystem::Open::kReadOnly);
    if (!file.ok()) return file.error();
    Result<std::uint64_t> size = (*file)->size();
    if (!size.ok()) return size.error();
    const Result<Bytes> first = read_record(**file, 0, *size);
    if (!first.ok()) return first.error();
    const std::optional<QueueState> state = decode_state(*first);
    if (!state) return damaged(path(number));
    if (number != numbers.front() && state->last > state_.delivered) break;
    head_ = {number, 0, state->last, state->changes};
  }
  forgotten_ = head_.changes;
  // The last process may have ended before the name of its last file was durable.
  return files_.sync_directory(options_.directory);
}

Result<bool> ChangeQueue::recover_last() {
  const std::string name = path(file_number_);
  Result<std::unique_ptr<File>> file = files_.open(name, FileSystem::Open::kExisting);
  if (!file.ok()) return file.error();
  file_ = std::move(*file);
  const Result<std::uint64_t> size = file_->size();
  if (!size.ok()) return size.error();
  offset_ = 0;
  std::uint64_t unfinished = 0;  // where such an entry begins; 0: there is none
  while (true) {
    const Result<Bytes> record = read_record(*file_, offset_, *size);
    if (!record.ok()) return record.error();
    if (std::optional<QueueState> state = decode_state(*record)) {
      state_ = std::move(*state);
    } else if (const std::optional<Change> change = decode_change(*record); change && offset_ > 0) {
      if (change->continues) {
        if (unfinished == 0) unfinished = offset_;
      } else {
        unfinished = 0;
        state_.last = change->index;
        state_.changes++;
      }
    } else {
      break;
    }
    offset_ += record->size();
  }
  if (offset_ == 0) return *size <= kNewFileBytesMax ? Result<bool>(false) : damaged(name);
  state_.seen = std::max(state_.seen, state_.last);
  if (unfinished > 0) offset_ = unfinished;
  if (offset_ < *size) {
    log("cdc-service", "truncating {} to {} bytes: a crash left the rest incomplete", name,
        offset_);
    if (Status status = file_->truncate(offset_); !status.ok()) return status;
  }
  // A sync of the last process may have failed. The next one must cover these records all the same.
  RETURN_IF_ERROR(read_in_pieces(*file_, 0, offset_, kRewriteBytes, name,
                                 [&file = *file_](std::uint64_t offset, BytesView piece) {
                                   return file.write_again(offset, piece);
                                 }));
  // What was noted behind the unfinished entry is cut off, too.
  if (unfinished > 0) RETURN_IF_ERROR(append_state());
  return true;
}

Status ChangeQueue::note_sync(const Status& outcome) {
  if (failed_sync_.ok()) failed_sync_ = outcome;
  return failed_sync_;
}

Status ChangeQueue::begin_file(std::uint64_t number) {
  if (file_) RETURN_IF_ERROR(note_sync(file_->sync_data()));
  Result<std::unique_ptr<File>> file =
      files_.open(path(number), FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  Bytes record;
  append_record(record, state_);
  RETURN_IF_ERROR((*file)->write(0, record));
  RETURN_IF_ERROR((*file)->sync_data());
  RETURN_IF_ERROR(files_.sync_directory(options_.directory));
  file_ = std::move(*file);
  file_number_ = number;
  offset_ = record.size();
  is_noted_ = true;
  return {};
}

Status ChangeQueue::append(BytesView records) {
  if (offset_ + records.size() > options_.file_bytes && offset_ > kNewFileBytesMax &&
      !unfinished_) {
    RETURN_IF_ERROR(begin_file(file_number_ + 1));
  }
  RETURN_IF_ERROR(file_->write(offset_, records));
  offset_ += records.size();
  return {};
}

Status ChangeQueue::append_state() {
  Bytes record;
  append_record(record, state_);
  RETURN_IF_ERROR(append(record));
  is_noted_ = true;
  return {};
}

Status ChangeQueue::add(const std::vector<replica::EntryChanges>& changes, raft::Index through) {
  const std::int64_t now = unix_milliseconds_of(clock_.wall_now());
  std::uint64_t count = 0;
  {
    MutexLock lock(mutex_);
    Bytes records;
    raft::Index last = state_.last;
    std::optional<Unfinished> unfinished = unfinished_;
    for (const replica::EntryChanges& each : changes) {
      // What is begun is finished, though receivers may have it from another member by now.
      const bool goes_on = unfinished && unfinished->index == each.index;
      const bool is_known =
          each.index <= last || (goes_on && each.first_row < unfinished->next_row);
      if (is_known || (each.index <= state_.delivered && !goes_on)) {
        (is_known ? counters_.known : counters_.delivered)++;
        continue;
      }
      if (!goes_on) unfinished = Unfinished{each.index, 0, now, records.size()};
      append_record(records, Change{each.index, unfinished->unix_milliseconds, each.rows,
                                    each.first_row, each.continues});
      unfinished->next_row = each.first_row + 1;
      if (each.continues) continue;
      unfinished.reset();
      last = each.index;
      count++;
    }
    if (!records.empty()) RETURN_IF_ERROR(append(records));
    if (unfinished && (!unfinished_ || unfinished_->index != unfinished->index)) {
      unfinished->offset += offset_ - records.size();
    }
    unfinished_ = unfinished;
    state_.last = last;
    state_.changes += count;
    state_.seen = std::max(state_.seen, through);
    counters_.added += count;
  }
  if (count > 0 && on_added_) on_added_();
  return {};
}

Status ChangeQueue::sync() {
  std::shared_ptr<File> file;
  {
    MutexLock lock(mutex_);
    RETURN_IF_ERROR(append_state());
    file = file_;
  }
  counters_.syncs++;
  const Status outcome = file->sync_data();
  MutexLock lock(mutex_);
  return note_sync(outcome);
}

Status ChangeQueue::skip(raft::Index index) {
  MutexLock lock(mutex_);
  // The first entry founds the cluster.
  if (index <= state_.seen || index <= raft::Index(1)) return {};
  RETURN_IF_ERROR(drop_unfinished());
  if (index > settled_) state_.gaps.push_back({std::max(state_.seen, settled_), index});
  state_.seen = index;
  return append_state();
}

QueueState ChangeQueue::state() {
  MutexLock lock(mutex_);
  return state_;
}

std::uint64_t ChangeQueue::length() {
  MutexLock lock(mutex_);
  return state_.changes - forgotten_;
}

ChangeQueue::Place ChangeQueue::end() {
  MutexLock lock(mutex_);
  return {file_number_, unfinished_ ? unfinished_->offset : offset_, state_.last, state_.changes};
}

// The rest will not come: a snapshot has the entry's effect.
Status ChangeQueue::drop_unfinished() {
  if (!unfinished_) return {};
  RETURN_IF_ERROR(file_->truncate(unfinished_->offset));
  offset_ = unfinished_->offset;
  unfinished_.reset();
  return {};
}

void ChangeQueue::deliver(raft::Index index) {
  MutexLock lock(mutex_);
  if (index <= state_.delivered) return;
  state_.delivered = index;
  std::erase_if(state_.gaps, [&](const Gap& gap) { return gap.to <= index; });
  is_noted_ = false;
}

void ChangeQueue::settle(raft::Index index) {
  MutexLock lock(mutex_);
  settled_ = std::max(settled_, index);
  for (Gap& gap : state_.gaps) {
    if (gap.after >= index) break;
    gap.after = std::min(index, gap.to);
    is_noted_ = false;
  }
  std::erase_if(state_.gaps, [](const Gap& gap) { return gap.after == gap.to; });
}

Result<std::optional<RecordHeader>> ChangeQueue::next_header(Place& place, const Place& end) {
  while (true) {
    if (!read_file_ || read_number_ != place.file) {
      Result<std::unique_ptr<File>> file =
          files_.open(path(place.file), FileSystem::Open::kReadOnly);
      if (!file.ok()) return file.error();
      read_file_ = std::move(*file);
      read_number_ = place.file;
    }
    std::uint64_t limit = end.offset;
    if (place.file < end.file) {
      const Result<std::uint64_t> size = read_file_->size();
      if (!size.ok()) return size.error();
      limit = *size;
    }
    if (place.offset < limit) break;
    if (place.file == end.file) return std::optional<RecordHeader>();
    place.file++;
    place.offset = 0;
  }
  char header[kRecordHeaderBytes];
  const Result<std::size_t> got = read_file_->read(place.offset, header, sizeof header);
  if (!got.ok()) return got.error();
  if (*got < sizeof header) return damaged(path(place.file));
  return std::optional(read_header(header));
}

void ChangeQueue::pass(Place& place, const RecordHeader& header) {
  place.offset += kRecordHeaderBytes + header.bytes;
  if (!header.is_change() || header.continues()) return;
  place.last = header.index;
  place.changes++;
}

Result<ChangeQueue::Reading> ChangeQueue::read(const Position& sent, raft::Index to,
                                               std::size_t count, std::size_t bytes) {
  const Place end = this->end();
  Place place = head_;
  for (const Mark& mark : std::exchange(marks_, {})) {
    const bool is_ahead =
        std::tie(mark.place.file, mark.place.offset) > std::tie(place.file, place.offset);
    if (is_ahead && covers(sent, mark.before)) place = mark.place;
  }
  Reading reading;
  std::vector<Change>& changes = reading.changes;
  std::size_t entries = 0;
  std::size_t total = 0;
  while (true) {
    const Result<std::optional<RecordHeader>> header = next_header(place, end);
    if (!header.ok()) return header.error();
    if (!*header || ((*header)->is_change() && (*header)->index > to)) break;
    if ((*header)->is_change() && (*header)->index > sent.index) {
      const bool is_new = changes.empty() || changes.back().index != (*header)->index;
      total += (*header)->bytes;
      reading.is_full = (is_new && entries == count) || (total > bytes && !changes.empty());
      if (reading.is_full) break;
      const Result<Bytes> record = read_record(*read_file_, place.offset, UINT64_MAX);
      if (!record.ok()) return record.error();
      std::optional<Change> change = decode_change(*record);
      if (!change) return damaged(path(place.file));
      marks_.push_back({place, {place.last, change->index, change->first_row}});
      if (remove_sent(*change, sent)) {
        entries += is_new ? 1 : 0;
        changes.push_back(std::move(*change));
      } else {
        total -= (*header)->bytes;
      }
    }
    pass(place, **header);
  }
  Position before{place.last, sent.part, sent.rows};
  if (!changes.empty()) before = position_after(changes.back(), place.last);
  marks_.push_back({place, before});
  return reading;
}

Result<MissedChanges> ChangeQueue::missed_after(const Position& sent) {
  const QueueState state = this->state();
  MissedChanges missed{sent.index, state.delivered, {}};
  raft::Index to = state.seen;
  for (const Gap& gap : state.gaps) {
    if (gap.to <= sent.index) continue;
    to = std::max(gap.after, sent.index);
    break;
  }
  Result<Reading> reading = read(sent, to, SIZE_MAX, kAnswerBytesMax);
  if (!reading.ok()) return reading.error();
  // Deleted ones were delivered.
  missed.until = std::max(reading->is_full ? marks_.back().place.last : to, sent.index);
  missed.changes = std::move(reading->changes);
  return missed;
}

Status ChangeQueue::end_delivered_file() {
  constexpr std::uint64_t kWorthEndingBytes = 256 << 10;
  MutexLock lock(mutex_);
  if (offset_ < kWorthEndingBytes || state_.last > state_.delivered || unfinished_ ||
      DiskSpace(files_, options_.directory).fits(DiskSpace::Use::kBacklog)) {
    return {};
  }
  return begin_file(file_number_ + 1);
}

Status ChangeQueue::forget_delivered() {
  RETURN_IF_ERROR(end_delivered_file());
  const Place end = this->end();
  const raft::Index delivered = state().delivered;
  const std::uint64_t first = head_.file;
  while (true) {
    const Result<std::optional<RecordHeader>> header = next_header(head_, end);
    if (!header.ok()) return header.error();
    if (!*header || ((*header)->is_change() && (*header)->index > delivered)) break;
    pass(head_, **header);
  }
  for (std::uint64_t file = first; file < head_.file; file++) {
    RETURN_IF_ERROR(files_.remove(path(file)));
  }
  MutexLock lock(mutex_);
  forgotten_ = head_.changes;
  return is_noted_ ? Status() : append_state();
}

Status ChangeQueue::erase(raft::Index erasure) {
  MutexLock lock(mutex_);
  if (erasure != erasure_) {
    if (unfinished_) return {Code::kUnavailable, "the changes of a write are being stored"};
    RETURN_IF_ERROR(begin_file(file_number_ + 1));
    erasure_ = erasure;
    erased_file_ = file_number_ - 1;
  }
  const Result<bool> is_left = files_.exists(path(erased_file_));
  if (!is_left.ok() || !*is_left) return is_left.status();
  return {Code::kUnavailable, "the receiver does not have all earlier changes yet"};
}

}  // namespace rqlite::cdc
