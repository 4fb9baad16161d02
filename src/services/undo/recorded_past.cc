#include "services/undo/recorded_past.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "services/undo/commit/sender.h"
#include "services/undo/undo.h"
#include "storage/command/request.h"

namespace rqlite::undo {
namespace {

using history::Point;
using history::WriteRange;

std::optional<WriteRange> range_undone_by(BytesView request) {
  command::RequestReader reader(request);
  if (reader.user().is_limited() || !reader.next_sql() || !reader.sql().starts_with(kUndoComment)) {
    return std::nullopt;
  }
  const BytesView rest = reader.sql().substr(kUndoComment.size());
  const Result<WriteRange> range = history::parse_range(rest.substr(0, rest.find(' ')));
  return range.ok() ? std::optional(*range) : std::nullopt;
}

// Visits the requests that have run between the two states.
Status read_writes(const history::Catalog& catalog, Point from, Point to,
                   history::Progress& progress, const Past::Visit& visit) {
  if (to <= from) return {};
  const std::uint64_t last = to.requests == 0 ? to.index - 1 : to.index;
  return catalog.read(from.index - 1, last, [&](const history::Entry& entry) -> Result<bool> {
    const std::uint64_t index = entry.header.index;
    RETURN_IF_ERROR(progress.update("reading writes", index - from.index, last + 1 - from.index));
    for (std::uint32_t i = 0; i < entry.requests.size(); i++) {
      const execution::RequestEffect& effect = entry.effects[i];
      if (const Point point{index, i}; point < from || point >= to || !effect.has_run) continue;
      PastWrite write{history::WriteId::of(index, i + 1, entry.requests.size()), effect};
      const std::optional<WriteRange> undone = range_undone_by(entry.requests[i]);
      if (effect.error == 0) {
        write.undoes = undone;
      } else {
        write.is_failed_undo =
            undone && command::RequestReader(entry.requests[i]).flags().transaction;
      }
      visit(write);
    }
    return true;
  });
}

// After such a read.
Result<bool> is_complete(const Status& read) {
  if (read.code() != Code::kInvalid) RETURN_IF_ERROR(read);
  return read.ok();
}

}  // namespace

Result<std::unique_ptr<RecordedPast>> RecordedPast::open(
    history::Service::Context& job, const WriteRange& range,
    const std::optional<history::Author>& author, bool inexact,
    const sqlite::ConnectionSettings& settings) {
  std::unique_ptr<RecordedPast> past(new RecordedPast(job, range, settings));
  RETURN_IF_ERROR(past->check_range());
  if (!past->take_kept_states(author, inexact)) RETURN_IF_ERROR(past->replay(author, inexact));
  RETURN_IF_ERROR(past->hold_state(past->after_));
  return past;
}

bool RecordedPast::take_kept_states(const std::optional<history::Author>& author, bool inexact) {
  state_ = job_.reopen(range_.last.after(), inexact);
  if (state_ == nullptr) return false;
  std::unique_ptr<history::ReplayedRange> kept = state_->take_range();
  if (!kept || kept->range.first != range_.first || kept->author != author) return false;
  replayed_ = std::move(kept);
  return true;
}

Status RecordedPast::replay(const std::optional<history::Author>& author, bool inexact) {
  const Result<history::PastState*> state = job_.open(range_.first.before(), inexact);
  if (!state.ok()) return state.error();
  state_ = *state;
  replayed_ = std::make_unique<history::ReplayedRange>(history::ReplayedRange{range_, author});
  RETURN_IF_ERROR(hold_state(replayed_->before));
  return author ? replayed_->authors.replay(job_, *state_, range_, *author)
                : job_.advance(range_.last.after());
}

void RecordedPast::keep_states() {
  // After an error, SQLite may have ended the transaction that holds the earlier state.
  if (before().is_autocommit()) return;
  before().end_watch();  // which refers to this job
  state_->keep_range(std::move(replayed_));
}

Status RecordedPast::check_range() {
  const Result<history::Catalog> catalog = job_.catalog();
  if (!catalog.ok()) return catalog.error();
  for (const history::Interval& each : catalog->intervals) {
    if (!each.ends_with(snapshot::Lineage::kLoaded)) continue;
    if (each.end->index < range_.first.index || each.end->index > range_.last.index) continue;
    return invalid(
        fmt::format("write {0} is a load, which cannot be undone. /db/backup?before={0} "
                    "returns the database that it replaced: load that",
                    each.end->index));
  }
  RETURN_IF_ERROR(job_.resolve({range_.first, true}).status());
  RETURN_IF_ERROR(job_.resolve({range_.last, false}).status());
  bool has_write = false;
  RETURN_IF_ERROR(read_undone([&has_write](const PastWrite&) { has_write = true; }));
  if (has_write) return {};
  return invalid(fmt::format("there is no write {}: no request has run there", name_of(range_)));
}

Status RecordedPast::hold_state(std::unique_ptr<sqlite::Connection>& connection) {
  auto opened = state_->open_reader(settings_);
  if (!opened.ok()) return opened.error();
  connection = std::move(*opened);
  return sqlite::status_of(connection->execute("BEGIN; SELECT 1 FROM sqlite_schema LIMIT 1"),
                           "read the past");
}

Status RecordedPast::read_undone(const Visit& visit) {
  const Result<history::Catalog> catalog = job_.catalog();
  if (!catalog.ok()) return catalog.error();
  return read_writes(*catalog, range_.first.before(), range_.last.after(), job_.progress(), visit);
}

Result<bool> RecordedPast::read_earlier(Point from, const Visit& visit) {
  const Result<history::Catalog> catalog = job_.catalog();
  if (!catalog.ok()) return is_complete(catalog.error());
  return is_complete(read_writes(*catalog, from, range_.first.before(), job_.progress(), visit));
}

Result<bool> RecordedPast::read_later(const Visit& visit) {
  const Result<history::Catalog> catalog = job_.catalog();
  Status read = catalog.status();
  if (read.ok()) {
    const Point end = std::max(unread_, Point{catalog->last() + 1, 0});
    read = read_writes(*catalog, std::exchange(unread_, end), end, job_.progress(), visit);
  }
  return is_complete(read);
}

}  // namespace rqlite::undo
