#include "services/cdc/change_record.h"

#include <xxhash.h>

#include "storage/sqlite/changes/change_capture.h"

namespace rqlite::cdc {
namespace {

constexpr std::uint32_t kChange = 1;
constexpr std::uint32_t kState = 2;
constexpr std::uint32_t kPart = 3;
constexpr std::uint32_t kLastPart = 4;
constexpr std::size_t kStateNumbers = 4;  // before the gaps

void append(Bytes& to, std::uint32_t kind, raft::Index index, std::int64_t time, BytesView body,
            BytesView rest = {}) {
  const std::size_t start = to.size();
  to.append(sizeof(std::uint64_t), '\0');
  append_number(to, static_cast<std::uint32_t>(body.size() + rest.size()));
  append_number(to, kind);
  append_number(to, index.value());
  append_number(to, time);
  to += body;
  to += rest;
  const std::size_t checked = start + sizeof(std::uint64_t);
  const std::uint64_t checksum = XXH3_64bits(&to[checked], to.size() - checked);
  std::memcpy(&to[start], &checksum, sizeof checksum);
}

// The body; nullopt if the record is damaged.
std::optional<BytesView> body_of(BytesView record) {
  if (record.size() < kRecordHeaderBytes) return std::nullopt;
  const RecordHeader header = read_header(record.data());
  if (header.bytes != record.size() - kRecordHeaderBytes) return std::nullopt;
  constexpr std::size_t kFrom = sizeof header.checksum;
  if (header.checksum != XXH3_64bits(record.data() + kFrom, record.size() - kFrom)) {
    return std::nullopt;
  }
  return record.substr(kRecordHeaderBytes);
}

}  // namespace

void append_record(Bytes& to, const Change& change) {
  if (change.first_row == 0 && !change.continues) {
    return append(to, kChange, change.index, change.unix_milliseconds, change.rows);
  }
  Bytes first;
  append_number(first, change.first_row);
  append(to, change.continues ? kPart : kLastPart, change.index, change.unix_milliseconds, first,
         change.rows);
}

void append_record(Bytes& to, const QueueState& state) {
  Bytes body;
  append_number(body, state.seen.value());
  append_number(body, state.delivered.value());
  append_number(body, state.last.value());
  append_number(body, state.changes);
  for (const Gap& gap : state.gaps) {
    append_number(body, gap.after.value());
    append_number(body, gap.to.value());
  }
  append(to, kState, raft::Index(), 0, body);
}

bool covers(const Position& sent, const Position& other) {
  if (sent.index < other.index) return false;
  return other.rows == 0 || sent.index >= other.part ||
         (sent.part == other.part && sent.rows >= other.rows);
}

Position position_after(const Change& last, raft::Index before) {
  if (!last.continues) return {last.index};
  return {before, last.index, last.first_row + sqlite::count_rows(last.rows)};
}

bool remove_sent(Change& change, const Position& sent) {
  if (change.index <= sent.index) return false;
  if (change.index != sent.part || change.first_row >= sent.rows) return true;
  const BytesView left = sqlite::skip_rows(change.rows, sent.rows - change.first_row);
  change.rows.erase(0, change.rows.size() - left.size());
  change.first_row = sent.rows;
  return !change.rows.empty();
}

RecordHeader read_header(const char* bytes) {
  return {load_number<std::uint64_t>(bytes), load_number<std::uint32_t>(bytes + 8),
          load_number<std::uint32_t>(bytes + 12),
          raft::Index(load_number<std::uint64_t>(bytes + 16)),
          load_number<std::int64_t>(bytes + 24)};
}

std::optional<Change> decode_change(BytesView record) {
  std::optional<BytesView> body = body_of(record);
  if (!body) return std::nullopt;
  const RecordHeader header = read_header(record.data());
  if (!header.is_change()) return std::nullopt;
  Change change{header.index, header.unix_milliseconds, {}, 0, header.continues()};
  if (header.kind != kChange) {
    if (body->size() < sizeof change.first_row) return std::nullopt;
    change.first_row = load_number<std::uint64_t>(body->data());
    body->remove_prefix(sizeof change.first_row);
  }
  change.rows = *body;
  return change;
}

std::optional<QueueState> decode_state(BytesView record) {
  const std::optional<BytesView> body = body_of(record);
  if (!body || read_header(record.data()).kind != kState) return std::nullopt;
  if (body->size() % 16 != 0 || body->size() < 8 * kStateNumbers) return std::nullopt;
  const auto number = [&](std::size_t at) {
    return load_number<std::uint64_t>(body->data() + 8 * at);
  };
  QueueState state{
      raft::Index(number(0)), raft::Index(number(1)), raft::Index(number(2)), number(3), {}};
  for (std::size_t at = kStateNumbers; at < body->size() / 8; at += 2) {
    state.gaps.push_back({raft::Index(number(at)), raft::Index(number(at + 1))});
  }
  return state;
}

Bytes encode(const MissedChanges& missed) {
  Bytes bytes;
  append_number(bytes, missed.until.value());
  append_number(bytes, missed.delivered.value());
  for (const Change& each : missed.changes) append_record(bytes, each);
  return bytes;
}

std::optional<MissedChanges> decode_missed_changes(BytesView bytes) {
  if (bytes.size() < 16) return std::nullopt;
  MissedChanges missed;
  missed.until = raft::Index(load_number<std::uint64_t>(bytes.data()));
  missed.delivered = raft::Index(load_number<std::uint64_t>(bytes.data() + 8));
  bytes.remove_prefix(16);
  while (!bytes.empty()) {
    if (bytes.size() < kRecordHeaderBytes) return std::nullopt;
    const std::size_t size = kRecordHeaderBytes + read_header(bytes.data()).bytes;
    std::optional<Change> change = decode_change(bytes.substr(0, size));
    if (!change) return std::nullopt;
    missed.changes.push_back(std::move(*change));
    bytes.remove_prefix(size);
  }
  return missed;
}

}  // namespace rqlite::cdc
