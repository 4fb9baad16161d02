#include "services/queue/dead_letters.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/log.h"

namespace rqlite::queue {
namespace {

// Removing a letter rewrites its segment, and the size limit deletes whole segments.
constexpr std::uint64_t kLetterSegmentBytesMax = 1 << 20;
constexpr std::uint64_t kLetterSegmentsMin = 8;

auto is_among(const std::multiset<std::uint64_t>& numbers) {
  return [&numbers](const DeadLetter& letter) { return numbers.contains(letter.number); };
}

}  // namespace

Result<std::unique_ptr<DeadLetters>> DeadLetters::open(Options options, FileSystem& files) {
  std::unique_ptr<DeadLetters> letters(new DeadLetters(std::move(options), files));
  RETURN_IF_ERROR(letters->recover());
  return letters;
}

Status DeadLetters::recover() {
  const Result<std::vector<std::uint64_t>> ids = list_segments(files_, options_.directory);
  if (!ids.ok()) return ids.error();
  MutexLock disk(disk_mutex_);
  for (const std::uint64_t id : *ids) {
    next_id_ = id + 1;
    const Result<std::optional<SegmentHeader>> header = recover_header(files_, path_of(id));
    if (!header.ok()) return header.error();
    if (!*header) continue;
    Segment& segment = segments_[id] = {**header};
    const Result<std::vector<DeadLetter>> letters = letters_of(id);
    if (!letters.ok()) return letters.error();
    const Result<FileStamp> stamp = files_.stamp(path_of(id));
    if (!stamp.ok()) return stamp.error();
    segment.is_pinned = !letters->empty() && letters->front().is_pinned;
    segment.letters = letters->size();
    segment.bytes = stamp->size;
    Bytes intact;
    for (const DeadLetter& each : *letters) append_dead_letter(intact, segment.header, each);
    if (kRecordsOffset + intact.size() < segment.bytes) {
      warn("queue", "{} has dead letters that are corrupt or were not completely written",
           path_of(id));
    }
  }
  if (!segments_.empty()) {
    // The last process may have died between a write and its sync. A disk that fails here must not
    // keep the node from starting.
    const Status synced = extend(segments_.rbegin()->first, segments_.rbegin()->second, {});
    if (!synced.ok()) warn("queue", "{}", synced.text());
  }
  count();
  return {};
}

std::string DeadLetters::path_of(std::uint64_t id) const {
  return segment_path(options_.directory, id);
}

Result<std::vector<DeadLetter>> DeadLetters::letters_of(std::uint64_t id) {
  Result<Bytes> bytes = read_segment(files_, path_of(id), kRecordsOffset);
  if (!bytes.ok()) return bytes.error();
  const SegmentHeader& header = segments_.at(id).header;
  RecordCursor cursor(header, std::move(*bytes));
  std::vector<DeadLetter> letters;
  for (auto record = cursor.seek(0); record && record->number <= header.last;
       record = cursor.seek(record->number + 1)) {
    if (auto letter = decode_dead_letter(*record)) letters.push_back(std::move(*letter));
  }
  return letters;
}

void DeadLetters::add(std::vector<FailedRequest> failures) {
  MutexLock lock(mutex_);
  for (FailedRequest& each : failures) {
    if (options_.bytes_max == 0 && !each.is_pinned && each.resends == 0) continue;
    if (each.resends != 0) usage_.pending_removals++;
    if (each.has_letter()) {
      usage_.pending++;
      usage_.pending_bytes += each.encoded.size();
    }
    added_.push_back(std::move(each));
  }
}

void DeadLetters::note_resent(std::uint64_t number) {
  MutexLock lock(mutex_);
  resent_.insert(number);
}

Status DeadLetters::write() {
  // The spool's thread should not wait for a user's call without need.
  if (!usage().needs_write()) return {};
  MutexLock disk(disk_mutex_);
  RETURN_IF_ERROR(take_added());
  while (!writing_.empty()) RETURN_IF_ERROR(write_some());
  if (!replaced_.empty()) {
    RETURN_IF_ERROR(
        remove_if({*replaced_.begin(), *replaced_.rbegin()}, is_among(replaced_)).status());
    MutexLock lock(mutex_);
    usage_.pending_removals -= std::exchange(replaced_, {}).size();
  }
  // Only now, so that a letter that has failed again displaces no others.
  if (!segments_.empty()) trim();
  return {};
}

Status DeadLetters::take_added() {
  std::vector<FailedRequest> failures;
  {
    MutexLock lock(mutex_);
    failures.swap(added_);
  }
  const Result<std::map<std::uint64_t, DeadLetter>> originals = originals_of(failures);
  MutexLock lock(mutex_);
  if (!originals.ok()) {
    added_.insert(added_.begin(), std::make_move_iterator(failures.begin()),
                  std::make_move_iterator(failures.end()));
    return originals.error();
  }
  for (FailedRequest& each : failures) {
    const auto original =
        replaced_.contains(each.resends) ? originals->end() : originals->find(each.resends);
    if (each.resends != 0) replaced_.insert(each.resends);
    resent_.erase(each.resends);
    if (!each.has_letter()) continue;
    if (original != originals->end()) {
      each.is_pinned |= original->second.is_pinned;
      each.may_have_been_stored |= original->second.may_have_been_stored;
      each.depends_on_stored = original->second.depends_on_stored;
    } else if (each.resends != 0 && each.key == command::RequestResult::Key::kReplayed) {
      // The letter was resent twice, and the first copy has replaced it.
      usage_.pending--;
      usage_.pending_bytes -= each.encoded.size();
      continue;
    } else if (each.resends != 0) {
      each.may_have_been_stored = true;  // the original's marks are not known any more
    }
    writing_.push_back(std::move(each));
  }
  return {};
}

Result<std::map<std::uint64_t, DeadLetter>> DeadLetters::originals_of(
    const std::vector<FailedRequest>& failures) {
  std::set<std::uint64_t> numbers;
  for (const FailedRequest& each : failures) {
    if (each.has_letter()) numbers.insert(each.resends);
  }
  std::map<std::uint64_t, DeadLetter> originals;
  for (const auto& [id, segment] : segments_) {
    if (numbers.lower_bound(segment.header.first) == numbers.upper_bound(segment.header.last))
      continue;
    Result<std::vector<DeadLetter>> letters = letters_of(id);
    if (!letters.ok()) return letters.error();
    for (DeadLetter& each : *letters) {
      if (numbers.contains(each.number)) originals[each.number] = std::move(each);
    }
  }
  for (const FailedRequest& each : writing_) {
    if (each.has_letter() && numbers.contains(each.number))
      originals[each.number] = make_dead_letter(each);
  }
  return originals;
}

bool DeadLetters::fits(const Segment& segment, const FailedRequest& failure) const {
  const std::uint64_t bytes_max =
      segment.is_pinned ? kLetterSegmentBytesMax
                        : std::min(kLetterSegmentBytesMax, options_.bytes_max / kLetterSegmentsMin);
  return segment.header.stream == failure.stream && segment.is_pinned == failure.is_pinned &&
         segment.bytes <= kRecordsOffset + bytes_max;
}

Status DeadLetters::write_some() {
  const Segment newest = segments_.empty() ? Segment() : segments_.rbegin()->second;
  auto next = std::ranges::find_if(writing_, [&newest](const FailedRequest& each) {
    return each.stream != newest.header.stream || each.number > newest.header.last;
  });
  if (next != writing_.end()) {
    const bool extends = may_extend_ && fits(newest, *next);
    const std::uint64_t id = extends ? segments_.rbegin()->first : next_id_;
    Segment segment =
        extends ? newest
                : Segment{{.stream = next->stream, .first = next->number}, next->is_pinned};
    const std::uint64_t offset = segment.bytes;
    Bytes records;
    for (; next != writing_.end() && fits(segment, *next); ++next) {
      segment.header.last = next->number;
      if (!next->has_letter()) continue;
      append_dead_letter(records, segment.header, make_dead_letter(*next));
      segment.letters++;
      segment.bytes = offset + records.size();
    }
    // Another attempt writes the same bytes to the same place, so even a failed sync does no harm.
    may_extend_ = extends;
    RETURN_IF_ERROR(extends ? extend(id, segment, records)
                            : create(id, encode_header(segment.header) + records));
    segments_[id] = segment;
    next_id_ = id + 1;
    may_extend_ = true;
    count();
  }
  MutexLock lock(mutex_);
  for (auto each = writing_.begin(); each != next; ++each) {
    usage_.pending--;
    usage_.pending_bytes -= each->encoded.size();
  }
  writing_.erase(writing_.begin(), next);
  return {};
}

Status DeadLetters::create(std::uint64_t id, BytesView content) {
  RETURN_IF_ERROR(files_.make_directories(options_.directory));
  RETURN_IF_ERROR(sync_names(files_, parent_directory(options_.directory)));
  Status status = files_.replace_file(path_of(id), content);
  has_unsynced_names_ = !status.ok();
  // On a full disk, the unfinished file has the space that the log needs.
  if (!status.ok()) (void)files_.remove(path_of(id) + ".new");
  return status;
}

Status DeadLetters::extend(std::uint64_t id, const Segment& after, BytesView records) {
  // A user may have deleted the file.
  const Result<bool> exists = files_.exists(path_of(id));
  if (exists.ok() && !*exists) RETURN_IF_ERROR(create(id, {}));
  const Result<std::unique_ptr<File>> file = files_.open(path_of(id), FileSystem::Open::kExisting);
  if (!file.ok()) return file.error();
  const std::uint64_t offset = after.bytes - records.size();
  const Status appended = (*file)->write(offset, records);
  // The log needs that space, and a user may discard these letters before the next attempt.
  if (appended.code() == Code::kDiskFull) RETURN_IF_ERROR((*file)->truncate(offset));
  RETURN_IF_ERROR(appended);
  RETURN_IF_ERROR((*file)->sync_data());
  RETURN_IF_ERROR((*file)->write(0, encode_header(after.header)));
  RETURN_IF_ERROR((*file)->sync_data());
  return sync_directory();
}

Status DeadLetters::sync_directory() {
  if (has_unsynced_names_) RETURN_IF_ERROR(files_.sync_directory(options_.directory));
  has_unsynced_names_ = false;
  return {};
}

void DeadLetters::trim() {
  std::uint64_t bytes = 0;
  for (const auto& [id, each] : segments_) bytes += each.is_pinned ? 0 : each.bytes;
  std::uint64_t dropped = 0;
  for (auto each = segments_.begin(); each != std::prev(segments_.end());) {
    const Segment& segment = each->second;
    const bool is_excess =
        !segment.is_pinned && options_.bytes_max > 0 && bytes > options_.bytes_max;
    // A file that cannot be deleted stays until the next time.
    if ((segment.letters > 0 && !is_excess) || !files_.remove(path_of(each->first)).ok()) {
      ++each;
      continue;
    }
    bytes -= segment.is_pinned ? 0 : segment.bytes;
    dropped += segment.letters;
    each = segments_.erase(each);
  }
  if (dropped > 0) {
    warn("queue", "dropped the {} oldest dead letters to stay within -write-queue-failed-bytes",
         dropped);
  }
  count();
  MutexLock lock(mutex_);
  usage_.dropped += dropped;
}

void DeadLetters::count() {
  MutexLock lock(mutex_);
  usage_.letters = usage_.bytes = usage_.pinned_bytes = 0;
  for (const auto& [id, each] : segments_) {
    usage_.letters += each.letters;
    usage_.bytes += each.letters > 0 ? each.bytes : 0;
    usage_.pinned_bytes += each.letters > 0 && each.is_pinned ? each.bytes : 0;
    usage_.highest_number = std::max(usage_.highest_number, each.header.last);
  }
}

std::vector<DeadLetter> DeadLetters::unwritten_letters(Range range) {
  MutexLock disk(disk_mutex_);
  std::vector<DeadLetter> letters;
  for (const FailedRequest& each : writing_) {
    if (range.contains(each.number) && each.has_letter() && !replaced_.contains(each.number))
      letters.push_back(make_dead_letter(each));
  }
  return letters;
}

Status DeadLetters::read(Range range, const std::function<bool(std::vector<DeadLetter>)>& take) {
  (void)write();  // on a full disk, users need the older letters all the more
  const std::uint64_t written = usage().highest_number;
  std::vector<DeadLetter> unwritten =
      unwritten_letters({std::max(range.first, written + 1), range.last});
  range.last = std::min(range.last, written);
  for (std::uint64_t id = 0;; id++) {
    std::vector<DeadLetter> letters;
    {
      MutexLock disk(disk_mutex_);
      const auto next = segments_.lower_bound(id);
      if (next == segments_.end()) break;
      id = next->first;
      const SegmentHeader& header = next->second.header;
      if (header.last < range.first || header.first > range.last) continue;
      Result<std::vector<DeadLetter>> all = letters_of(id);
      if (!all.ok()) return all.error();
      letters = std::move(*all);
      // These have only stayed for lack of space.
      std::erase_if(letters, is_among(replaced_));
    }
    std::erase_if(letters, [&](const DeadLetter& each) { return !range.contains(each.number); });
    if (!letters.empty() && !take(std::move(letters))) return {};
  }
  if (!unwritten.empty()) take(std::move(unwritten));
  return {};
}

Result<std::uint64_t> DeadLetters::remove(Range range) {
  const Status written = write();
  MutexLock disk(disk_mutex_);
  std::set<std::uint64_t> resent;
  {
    MutexLock lock(mutex_);
    std::ranges::copy_if(resent_, std::inserter(resent, resent.end()),
                         [range](std::uint64_t number) { return range.contains(number); });
  }
  const auto is_selected = [&](const auto& each) {
    return range.contains(each.number) && !resent.contains(each.number);
  };
  const bool has_unwritten = !written.ok() && std::ranges::any_of(writing_, is_selected);
  // After another error, the disk may have those letters all the same.
  if (has_unwritten && written.code() != Code::kDiskFull) return written;
  Result<std::uint64_t> removed = remove_if(range, is_selected);
  if (!removed.ok()) return removed;
  if (has_unwritten) *removed += discard_unwritten(is_selected);
  while (has_unwritten && std::ranges::any_of(writing_, is_selected)) RETURN_IF_ERROR(write_some());
  if (resent.empty()) return removed;
  return Status(Code::kInvalid,
                fmt::format("removed {} dead letters, but {} others are in the queue again and "
                            "will be executed, the first with number {}",
                            *removed, resent.size(), *resent.begin()));
}

std::uint64_t DeadLetters::discard_unwritten(
    const std::function<bool(const FailedRequest&)>& is_discarded) {
  MutexLock lock(mutex_);
  std::uint64_t discarded = 0;
  for (FailedRequest& each : writing_) {
    if (!is_discarded(each) || !each.has_letter()) continue;
    usage_.pending_bytes -= std::exchange(each.encoded, {}).size();
    each.kind = FailedRequest::Kind::kResolved;
    if (!replaced_.contains(each.number)) discarded++;
  }
  return discarded;
}

Result<std::uint64_t> DeadLetters::remove_if(
    Range range, const std::function<bool(const DeadLetter&)>& is_removed) {
  std::uint64_t removed = 0;
  for (auto next = segments_.begin(); next != segments_.end();) {
    const auto current = next++;
    auto& [id, segment] = *current;
    if (segment.header.last < range.first || segment.header.first > range.last) continue;
    Result<std::vector<DeadLetter>> letters = letters_of(id);
    if (!letters.ok()) return letters.error();
    // To users, a letter that was replaced is gone already.
    for (const DeadLetter& each : *letters) {
      if (is_removed(each) && !replaced_.contains(each.number)) removed++;
    }
    std::erase_if(*letters, is_removed);
    if (letters->size() == segment.letters) continue;
    if (letters->empty() && next != segments_.end()) {
      RETURN_IF_ERROR(files_.remove(path_of(id)));
      has_unsynced_names_ = true;
      segments_.erase(current);
    } else {
      Bytes content = encode_header(segment.header);
      for (const DeadLetter& each : *letters) append_dead_letter(content, segment.header, each);
      // After a failure, the file may be the shorter one. Readers skip the gap that then follows.
      RETURN_IF_ERROR(create(id, content));
      segment.letters = letters->size();
      segment.bytes = content.size();
    }
    count();
  }
  if (!segments_.empty()) RETURN_IF_ERROR(sync_directory());
  return removed;
}

DeadLetters::Usage DeadLetters::usage() {
  MutexLock lock(mutex_);
  return usage_;
}

}  // namespace rqlite::queue
