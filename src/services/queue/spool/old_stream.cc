#include "services/queue/spool/old_stream.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/log.h"

namespace rqlite::queue {

Result<OldStream::Found> OldStream::find_all(FileSystem& files, const std::string& directory) {
  const Result<std::vector<std::uint64_t>> ids = list_segments(files, directory);
  if (!ids.ok()) return ids.error();
  Found found;
  std::vector<Segment> segments;
  for (const std::uint64_t id : *ids) {
    found.next_segment_id = id + 1;
    std::string path = segment_path(directory, id);
    const Result<std::optional<SegmentHeader>> header = recover_header(files, path);
    if (!header.ok()) return header.error();
    if (!*header) continue;
    const Result<FileStamp> stamp = files.stamp(path);
    if (!stamp.ok()) return stamp.error();
    segments.push_back({std::move(path), **header, stamp->size});
  }
  std::ranges::sort(segments, {}, [](const Segment& each) {
    return std::tuple(each.header.stream.epoch, each.header.stream.member, each.header.first);
  });
  for (Segment& each : segments) {
    if (found.streams.empty() || found.streams.back().id_ != each.header.stream) {
      found.streams.push_back(OldStream(files, each.header.stream));
    }
    OldStream& stream = found.streams.back();
    stream.settled_ = std::max(stream.settled_, each.header.settled);
    stream.segments_.push_back(std::move(each));
  }
  for (OldStream& each : found.streams) {
    RETURN_IF_ERROR(each.find_end());
    if (each.settled_ == each.last_) continue;
    // Delivering the requests is the best remedy for a disk that fails.
    if (const Status synced = each.sync(); !synced.ok()) warn("queue", "{}", synced.text());
  }
  return found;
}

Status OldStream::find_end() {
  Segment& newest = segments_.back();
  Result<Bytes> bytes = read_segment(*files_, newest.path, kRecordsOffset);
  if (!bytes.ok()) return bytes.error();
  RecordCursor cursor(newest.header, std::move(*bytes));
  std::uint64_t intact = 0;
  while (const std::optional<Record> record = cursor.seek(intact + 1)) intact = record->number;
  last_ = std::max({intact, newest.header.first - 1, newest.header.last, settled_});
  if (intact < newest.header.last) return {};
  // Otherwise each restart without a leader would use up a whole segment. That is the only harm if
  // it fails.
  const std::uint64_t used = kRecordsOffset + cursor.end();
  const auto file = files_->open(newest.path, FileSystem::Open::kExisting);
  if (used < newest.bytes && file.ok() && (*file)->truncate(used).ok()) newest.bytes = used;
  return {};
}

// A killed process leaves its last records only in the operating system's cache.
Status OldStream::sync() {
  for (const Segment& each : segments_) {
    const auto file = files_->open(each.path, FileSystem::Open::kExisting);
    if (!file.ok()) return file.error();
    RETURN_IF_ERROR((*file)->sync_data());
  }
  return sync_names(*files_, parent_directory(segments_.back().path));
}

std::uint64_t OldStream::bytes() const {
  std::uint64_t all = 0;
  for (const Segment& each : segments_) all += each.bytes;
  return all;
}

Result<std::optional<Record>> OldStream::read(std::uint64_t number) {
  const auto next = std::ranges::upper_bound(segments_, number, {},
                                             [](const Segment& each) { return each.header.first; });
  if (next == segments_.begin()) return std::optional<Record>();
  const Segment& segment = *std::prev(next);
  if (!reader_ || reader_->path() != segment.path)
    reader_.emplace(*files_, segment.path, segment.header);
  return reader_->find(number);
}

Status OldStream::settle(std::uint64_t number) {
  if (number > settled_) {
    settled_ = number;
    (void)write_settled();  // or else the next start looks the outcomes up once more
  }
  return remove_settled();
}

Status OldStream::write_settled() {
  Segment& newest = segments_.back();
  newest.header.settled = settled_;
  const auto file = files_->open(newest.path, FileSystem::Open::kExisting);
  return file.ok() ? (*file)->write(0, encode_header(newest.header)) : file.error();
}

Status OldStream::remove_settled() {
  while (segments_.size() > 1 && segments_[1].header.first <= settled_ + 1) {
    RETURN_IF_ERROR(files_->remove(segments_.front().path));
    segments_.pop_front();
  }
  if (settled_ < last_) return {};
  RETURN_IF_ERROR(files_->remove(segments_.back().path));
  // The stream must not come back after a later one has written dead letters: see DeadLetters.
  return files_->sync_directory(parent_directory(segments_.back().path));
}

}  // namespace rqlite::queue
