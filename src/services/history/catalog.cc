#include "services/history/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "common/base/date_time.h"
#include "services/history/scan.h"

namespace rqlite::history {
namespace {

using snapshot::Lineage;

Status begins_later(const Base& oldest) {
  return invalid(fmt::format("history does not reach back so far: it begins after write {}, at {}",
                             oldest.index, format_unix_milliseconds(oldest.unix_milliseconds)));
}

Status ends_earlier(std::uint64_t index, std::uint64_t last) {
  return invalid(fmt::format("there is no write {} in history: it ends at {}", index, last));
}

// Why no replay leads past `end`.
Status is_interrupted_by(const Seal& end) {
  if (end.lineage == Lineage::kLoaded) {
    return invalid(fmt::format("write {} is a load, which has replaced the database", end.index));
  }
  return invalid(fmt::format(
      "this node's history lacks the writes {} to {}, because it received a snapshot instead",
      end.last + 1, end.index));
}

// The state before the first write at `time` or later.
Result<Point> point_before(const Catalog& catalog, std::int64_t time) {
  const Base& oldest = catalog.intervals.front().base;
  if (time <= oldest.unix_milliseconds) return begins_later(oldest);
  for (const Interval& interval : catalog.intervals) {
    std::optional<Point> found;
    const auto take_first = [&](const Entry& entry) {
      found = Point{entry.header.index, 0};
      return false;
    };
    RETURN_IF_ERROR(
        scan(*catalog.files, interval, {.since_unix_milliseconds = time}, take_first).status());
    if (found) return *found;
    const std::optional<Seal>& end = interval.end;
    if (!end || end->unix_milliseconds < time) continue;
    if (end->lineage == Lineage::kLoaded) return Point{end->index, 0};
    if (end->lineage == Lineage::kInstalled) return is_interrupted_by(*end);
  }
  const Interval& newest = catalog.intervals.back();
  if (newest.end && newest.was_replaced()) return is_interrupted_by(*newest.end);
  return Point{newest.last + 1, 0};
}

Status check_exists(const Catalog& catalog, WriteId write) {
  if (write.index > catalog.last()) return ends_earlier(write.index, catalog.last());
  if (write.request == 0) return {};
  std::size_t requests = 0;
  RETURN_IF_ERROR(catalog.read(write.index - 1, write.index, [&](const Entry& entry) {
    requests = entry.requests.size();
    return false;
  }));
  if (write.request <= requests) return {};
  return invalid(fmt::format("there is no write {}: the number of requests in {} is {}",
                             write.to_string(), write.index, requests));
}

}  // namespace

Result<const Interval*> Catalog::interval_of(Point point) const {
  const auto later = std::ranges::partition_point(
      intervals, [&](const Interval& each) { return each.base.index < point.index; });
  if (later == intervals.begin()) return begins_later(later->base);
  const Interval& interval = *std::prev(later);
  if (point <= Point{interval.last + 1, 0}) return &interval;
  if (interval.end && interval.was_replaced()) return is_interrupted_by(*interval.end);
  return ends_earlier(point.requests == 0 ? point.index - 1 : point.index, last());
}

Result<Point> Catalog::resolve(const Target& target) const {
  if (const auto* time = std::get_if<WallTime>(&target.when)) {
    return point_before(*this, unix_milliseconds_of(*time) + (target.is_before ? 0 : 1));
  }
  const WriteId write = std::get<WriteId>(target.when);
  RETURN_IF_ERROR(check_exists(*this, write));
  const Point point = target.is_before ? write.before() : write.after();
  RETURN_IF_ERROR(interval_of(point).status());
  return point;
}

Status Catalog::read(std::uint64_t after, std::uint64_t through, const EntryVisitor& visit) const {
  const Result<const Interval*> first = interval_of({after + 1, 0});
  if (!first.ok()) return first.error();
  for (const Interval& interval : from(**first)) {
    const Result<bool> wants_more = scan(*files, interval, {after, through}, visit);
    if (!wants_more.ok() || !*wants_more || through <= interval.last) return wants_more.status();
    if (interval.end && interval.was_replaced()) return is_interrupted_by(*interval.end);
  }
  return {};
}

Result<Digest> Catalog::digest_at(std::uint64_t index) const {
  const Result<const Interval*> interval = interval_of({index + 1, 0});
  return interval.ok() ? digest_in(*files, **interval, index) : interval.error();
}

}  // namespace rqlite::history
