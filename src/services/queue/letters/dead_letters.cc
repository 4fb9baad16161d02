#include "services/queue/letters/dead_letters.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "services/queue/spaced_numbers.h"

namespace rqlite::queue {

void DeadLetters::Segment::append(Bytes& records, const DeadLetter& letter) {
  const std::size_t before = records.size();
  append_dead_letter(records, header, letter);
  bytes += records.size() - before;
  letters++;
  last_number = letter.number;
  summary.add(letter);
}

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
    Bytes intact;
    for (const DeadLetter& each : *letters) segment.append(intact, each);
    if (std::exchange(segment.bytes, stamp->size) < stamp->size) {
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
  MutexLock lock(mutex_);
  for (const auto& [id, each] : segments_) summary_.add(each.summary);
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
    if (each.resends != 0) {
      usage_.pending_updates++;
      added_updates_.push_back(std::move(each));
    } else if (options_.bytes_max > 0 || !each.is_delivered) {
      unwritten_.push_back({each.stream, make_dead_letter(each)});
      Unwritten& added = unwritten_.back();
      added.summary.add(added.letter);
      summary_.add(added.summary);
      usage_.pending++;
      usage_.pending_bytes += added.letter.encoded.size();
    }
  }
  note_fullness();
}

void DeadLetters::note_resent(std::uint64_t number) {
  MutexLock lock(mutex_);
  resent_.insert(number);
}

Status DeadLetters::write() {
  // The spool's thread should not wait for a user's call without need.
  if (!usage().needs_write()) return {};
  MutexLock disk(disk_mutex_);
  std::size_t letters = 0;
  {
    MutexLock lock(mutex_);
    letters = unwritten_.size();
    for (FailedRequest& each : std::exchange(added_updates_, {})) {
      const std::uint64_t number = each.resends;
      resent_.erase(number);
      updates_.emplace(number, std::move(each));
    }
  }
  RETURN_IF_ERROR(write_first(letters));
  if (updates_.empty()) return {};
  const Range updated{updates_.begin()->first, updates_.rbegin()->first};
  RETURN_IF_ERROR(rewrite(updated, [](const DeadLetter&) { return false; }).status());
  MutexLock lock(mutex_);
  usage_.pending_updates -= std::exchange(updates_, {}).size();
  return {};
}

void DeadLetters::update(std::vector<DeadLetter>& letters) const {
  for (DeadLetter& each : std::exchange(letters, {})) {
    bool remains = true;
    for (auto [copy, end] = updates_.equal_range(each.number); copy != end && remains; ++copy) {
      remains = update_dead_letter(each, copy->second);
    }
    if (remains) letters.push_back(std::move(each));
  }
}

Status DeadLetters::write_first(std::size_t letters) {
  while (letters > 0) {
    const Result<std::size_t> written = write_some(letters);
    if (!written.ok()) return written.error();
    letters -= *written;
  }
  return {};
}

Result<std::size_t> DeadLetters::write_some(std::size_t letters) {
  Segment segment = segments_.empty() ? Segment() : segments_.rbegin()->second;
  bool extends = true;
  bool has_news = false;
  Bytes records;
  std::size_t taken = 0;
  for (; taken < letters; taken++) {
    MutexLock lock(mutex_);
    const auto& [stream, letter, summary, is_discarded] = unwritten_[taken];
    const bool is_same_stream = stream == segment.header.stream;
    if (is_same_stream && letter.number <= segment.header.last) continue;
    const bool fits = is_same_stream && segment.bytes <= kRecordsOffset + options_.segment_bytes;
    if (has_news && !fits) break;
    if (!has_news && !(fits && may_extend_)) {
      extends = false;
      segment = {{.stream = stream, .first = letter.number}};
    }
    has_news = true;
    segment.header.last = letter.number;
    if (!is_discarded) segment.append(records, letter);
  }
  const std::uint64_t id = has_news && extends ? segments_.rbegin()->first : next_id_;
  if (has_news) {
    // Another attempt writes the same bytes to the same place, so even a failed sync does no harm.
    may_extend_ = extends;
    RETURN_IF_ERROR(extends ? extend(id, segment, records)
                            : create(id, encode_header(segment.header) + records));
    next_id_ = id + 1;
    may_extend_ = true;
    // An empty file that cannot be deleted stays until the next time.
    std::erase_if(segments_, [this, id](const auto& each) {
      return each.first != id && each.second.letters == 0 &&
             files_.remove(path_of(each.first)).ok();
    });
  }
  MutexLock lock(mutex_);
  if (has_news) put_segment(id, std::move(segment));
  for (std::size_t i = 0; i < taken; i++, unwritten_.pop_front()) {
    summary_.remove(unwritten_.front().summary);
    usage_.pending--;
    usage_.pending_bytes -= unwritten_.front().letter.encoded.size();
  }
  count();
  return taken;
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

void DeadLetters::put_segment(std::uint64_t id, Segment segment) {
  Segment& place = segments_[id];
  summary_.add(segment.summary);
  summary_.remove(place.summary);
  place = std::move(segment);
}

void DeadLetters::count() {
  usage_.letters = usage_.bytes = last_written_ = 0;
  written_ranges_.clear();
  for (const auto& [id, each] : segments_) {
    usage_.letters += each.letters;
    usage_.bytes += each.letters > 0 ? each.bytes : 0;
    usage_.highest_number = std::max(usage_.highest_number, each.header.last);
    last_written_ = std::max(last_written_, each.last_number);
    written_ranges_.push_back({each.header.first, each.header.last});
  }
  note_fullness();
}

void DeadLetters::note_fullness() {
  is_full_ = options_.bytes_max > 0 && usage_.bytes + usage_.pending_bytes >= options_.bytes_max;
}

bool DeadLetters::is_full_for(BytesView user) {
  if (!is_full_) return false;
  MutexLock lock(mutex_);
  const bool is_twice_full = (usage_.bytes + usage_.pending_bytes) / 2 >= options_.bytes_max;
  return is_twice_full || summary_.holds_share(user, options_.bytes_max);
}

std::vector<DeadLetter> DeadLetters::unwritten_letters(const Selector& is_selected) {
  MutexLock lock(mutex_);
  std::vector<DeadLetter> letters;
  for (const Unwritten& each : unwritten_) {
    if (!each.is_discarded && is_selected(each.letter)) letters.push_back(each.letter);
  }
  update(letters);
  return letters;
}

Status DeadLetters::read(Range range, const std::function<bool(std::vector<DeadLetter>)>& take) {
  (void)write();  // on a full disk, users need the older letters all the more
  std::vector<DeadLetter> unwritten;
  {
    MutexLock disk(disk_mutex_);
    const std::uint64_t written = usage().highest_number;
    unwritten = unwritten_letters([&](const DeadLetter& each) {
      return each.number > written && range.contains(each.number);
    });
    range.last = std::min(range.last, written);
  }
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
      update(letters);
    }
    std::erase_if(letters, [&](const DeadLetter& each) { return !range.contains(each.number); });
    if (!letters.empty() && !take(std::move(letters))) return {};
  }
  if (!unwritten.empty()) take(std::move(unwritten));
  return {};
}

Result<std::uint64_t> DeadLetters::remove(Range range, const LetterFilter& filter) {
  const Status written = write();
  MutexLock disk(disk_mutex_);
  std::set<std::uint64_t> in_queue;
  {
    MutexLock lock(mutex_);
    in_queue = resent_;
  }
  std::set<std::uint64_t> resent;  // those that would have been removed
  const auto is_selected = [&](const DeadLetter& each) {
    if (!range.contains(each.number) || !filter.selects_whole(each)) return false;
    if (!in_queue.contains(each.number)) return true;
    resent.insert(each.number);
    return false;
  };
  const std::size_t unwritten = written.ok() ? 0 : unwritten_letters(is_selected).size();
  // After another error, the disk may have those letters all the same.
  if (unwritten > 0 && written.code() != Code::kDiskFull) return written;
  Result<std::uint64_t> removed = rewrite(range, is_selected);
  if (!removed.ok()) return removed;
  *removed += unwritten;
  if (written.code() == Code::kDiskFull) RETURN_IF_ERROR(discard_unwritten(is_selected));
  if (resent.empty()) return removed;
  return Status(Code::kInvalid,
                fmt::format("removed {} dead letters, but {} others are in the queue again and "
                            "will be executed, the first with number {}",
                            *removed, resent.size(), spaced(*resent.begin())));
}

Status DeadLetters::discard_unwritten(const Selector& is_selected) {
  std::size_t end = 0;
  {
    MutexLock lock(mutex_);
    for (std::size_t i = 0; i < unwritten_.size(); i++) {
      Unwritten& each = unwritten_[i];
      if (!is_selected(each.letter)) continue;
      usage_.pending_bytes -= std::exchange(each.letter.encoded, {}).size();
      summary_.remove(std::exchange(each.summary, {}));
      each.is_discarded = true;
      end = i + 1;
    }
  }
  return write_first(end);
}

Result<std::uint64_t> DeadLetters::rewrite(Range range, const Selector& is_removed) {
  std::uint64_t removed = 0;
  for (auto next = segments_.begin(); next != segments_.end();) {
    const auto current = next++;
    auto& [id, segment] = *current;
    if (segment.header.last < range.first || segment.header.first > range.last) continue;
    Result<std::vector<DeadLetter>> letters = letters_of(id);
    if (!letters.ok()) return letters.error();
    const bool is_updated =
        updates_.lower_bound(segment.header.first) != updates_.upper_bound(segment.header.last);
    update(*letters);
    removed += std::erase_if(*letters, is_removed);
    if (letters->size() == segment.letters && !is_updated) continue;
    if (letters->empty() && next != segments_.end()) {
      RETURN_IF_ERROR(files_.remove(path_of(id)));
      has_unsynced_names_ = true;
      MutexLock lock(mutex_);
      summary_.remove(segment.summary);
      segments_.erase(current);
    } else {
      Bytes content = encode_header(segment.header);
      Segment rewritten{segment.header};
      for (const DeadLetter& each : *letters) rewritten.append(content, each);
      // After a failure, the file may be either version. Readers skip a gap behind the shorter one.
      segment.bytes = std::max(segment.bytes, rewritten.bytes);
      RETURN_IF_ERROR(create(id, content));
      MutexLock lock(mutex_);
      put_segment(id, std::move(rewritten));
    }
    MutexLock lock(mutex_);
    count();
  }
  if (!segments_.empty()) RETURN_IF_ERROR(sync_directory());
  return removed;
}

DeadLetters::Usage DeadLetters::usage() {
  MutexLock lock(mutex_);
  return usage_;
}

DeadLetters::Summary DeadLetters::summary() {
  MutexLock lock(mutex_);
  Summary all{summary_.groups(), last_written_};
  for (const Unwritten& each : unwritten_)
    all.last_number = std::max(all.last_number, each.letter.number);
  return all;
}

bool DeadLetters::covers(std::uint64_t number) {
  MutexLock lock(mutex_);
  return std::ranges::any_of(written_ranges_,
                             [number](Range each) { return each.contains(number); });
}

}  // namespace rqlite::queue
