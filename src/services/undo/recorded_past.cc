#include "services/undo/recorded_past.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "services/undo/sender.h"
#include "services/undo/undo.h"
#include "storage/command/request.h"

namespace rqlite::undo {
namespace {

using history::Point;
using history::WriteRange;

// These bound the replay of later writes to about a minute.
constexpr std::size_t kDeletionsMax = 2000;
constexpr std::uint64_t kReplayedWritesMax = 1'000'000;

struct RecordedWrite {
  history::WriteId id;
  BytesView request;
  bool has_failed = false;
  Names tables = {};

  // Calls `visit` with each text, but once for a run of equal ones.
  template <typename Visit>
  void for_each_text(Visit visit) const {
    const char* last = nullptr;
    for (command::RequestReader reader(request); reader.next_sql();) {
      if (std::exchange(last, reader.sql().data()) != reader.sql().data()) visit(reader.sql());
    }
  }
  [[nodiscard]] bool deletes() const {
    bool is_found = false;
    for_each_text([&is_found](BytesView text) { is_found = is_found || may_delete(text); });
    return is_found;
  }
  // The writes that it has undone.
  [[nodiscard]] std::optional<WriteRange> undoes() const {
    command::RequestReader reader(request);
    if (has_failed || reader.user().is_limited() || !reader.next_sql() ||
        !reader.sql().starts_with(kUndoComment)) {
      return std::nullopt;
    }
    const BytesView rest = reader.sql().substr(kUndoComment.size());
    const Result<WriteRange> range = history::parse_range(rest.substr(0, rest.find(' ')));
    return range.ok() ? std::optional(*range) : std::nullopt;
  }
};

// Visits the requests that have run between the two states.
template <typename Visit>
Status read_writes(const history::Catalog& catalog, Point from, Point to,
                   history::Progress& progress, Visit visit) {
  if (to <= from) return {};
  const std::uint64_t last = to.requests == 0 ? to.index - 1 : to.index;
  return catalog.read(from.index - 1, last, [&](const history::Entry& entry) -> Result<bool> {
    const std::uint64_t index = entry.header.index;
    RETURN_IF_ERROR(progress.update("reading writes", index - from.index, last + 1 - from.index));
    for (std::uint32_t i = 0; i < entry.requests.size(); i++) {
      const Point point{index, i};
      if (point < from || point >= to || !entry.effects[i].has_run) continue;
      RecordedWrite write{{index, entry.requests.size() == 1 ? 0 : i + 1},
                          entry.requests[i],
                          entry.effects[i].error != 0};
      for (const auto& each : history::tables_of(entry.effects[i]))
        write.tables.insert(to_lower(each));
      visit(write);
    }
    return true;
  });
}

bool overlaps(const WriteRange& a, const WriteRange& b) {
  return a.first.before() < b.last.after() && b.first.before() < a.last.after();
}

struct LaterUndo {
  history::WriteId id;
  WriteRange of;
};

// Of `undos`, which are in order, one that has undone a part of `range` and is still in effect.
std::optional<history::WriteId> effective_undo(const std::vector<LaterUndo>& undos,
                                               const WriteRange& range) {
  std::vector<WriteRange> undone;
  for (auto each = undos.rbegin(); each != undos.rend(); ++each) {
    const auto covers_it = [&each](const WriteRange& other) {
      return overlaps(other, {each->id, each->id});
    };
    if (std::ranges::any_of(undone, covers_it)) continue;
    if (overlaps(each->of, range)) return each->id;
    undone.push_back(each->of);
  }
  return std::nullopt;
}

}  // namespace

Result<std::unique_ptr<RecordedPast>> RecordedPast::open(
    history::Service::Context& job, const WriteRange& range, bool inexact,
    const sqlite::ConnectionSettings& settings) {
  std::unique_ptr<RecordedPast> past(new RecordedPast(job, range, settings));
  RETURN_IF_ERROR(past->read_write());
  const Result<history::PastState*> state = job.open(range.first.before(), inexact);
  if (!state.ok()) return state.error();
  past->path_ = (*state)->path();
  RETURN_IF_ERROR(past->hold_state(past->before_));
  RETURN_IF_ERROR(job.advance(range.last.after()));
  RETURN_IF_ERROR(past->hold_state(past->after_));
  return past;
}

Status RecordedPast::read_write() {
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
  Names& deleted_from = written_.deleted_from;
  RETURN_IF_ERROR(read_writes(*catalog, range_.first.before(), range_.last.after(), job_.progress(),
                              [&](const RecordedWrite& write) {
                                has_write = true;
                                written_.all.insert(write.tables.begin(), write.tables.end());
                                if (write.deletes())
                                  deleted_from.insert(write.tables.begin(), write.tables.end());
                                if (deleted_from.empty()) return;
                                write.for_each_text([this](BytesView text) {
                                  add_insert_targets(text, written_.refilled);
                                });
                              }));
  std::erase_if(written_.refilled,
                [&](const std::string& each) { return !deleted_from.contains(each); });
  if (has_write) return {};
  return invalid(fmt::format("there is no write {}: no request has run there", name_of(range_)));
}

Status RecordedPast::hold_state(std::unique_ptr<sqlite::Connection>& connection) {
  auto opened =
      sqlite::Connection::open_reader(path_, false, settings_.base_vfs, settings_.extensions);
  if (!opened.ok()) return opened.error();
  connection = std::move(*opened);
  return sqlite::status_of(connection->execute("BEGIN; SELECT 1 FROM sqlite_schema LIMIT 1"),
                           "read the past");
}

Result<Past::Later> RecordedPast::read_later(const std::map<std::string, bool>& watched) {
  const Result<history::Catalog> catalog = job_.catalog();
  if (!catalog.ok()) return catalog.error();
  Later later;
  std::map<std::string, std::vector<LaterUndo>> undos;
  std::uint64_t writes = 0;
  const auto note = [&](const RecordedWrite& write) {
    writes++;
    const std::optional<WriteRange> undone = write.undoes();
    for (const std::string& table : write.tables) {
      if (undone) undos[table].push_back({write.id, *undone});
      const auto found = watched.find(table);
      if (found == watched.end() || deletions_[table].has_more) continue;
      if (!found->second && !write.deletes()) continue;
      later.deleted_from.insert(table);
      Deletions& all = deletions_[table];
      all.has_more = all.after.size() == kDeletionsMax || writes > kReplayedWritesMax;
      if (!all.has_more) all.after.insert(write.id.after());
    }
  };
  const Status read =
      read_writes(*catalog, range_.last.after(), {catalog->last() + 1, 0}, job_.progress(), note);
  if (read.code() != Code::kInvalid) RETURN_IF_ERROR(read);
  later.is_complete = read.ok();
  for (const auto& [table, all] : undos) {
    if (const auto undo = effective_undo(all, range_)) later.undone_by[table] = undo->to_string();
  }
  return later;
}

Result<bool> RecordedPast::visit_deletions(const Names& tables, std::size_t states_max,
                                           const Visit& visit) {
  std::set<Point> points;
  bool is_complete = true;
  for (const std::string& table : tables) {
    points.merge(deletions_[table].after);
    is_complete = is_complete && !deletions_[table].has_more;
  }
  const auto later =
      sqlite::Connection::open_reader(path_, false, settings_.base_vfs, settings_.extensions);
  if (!later.ok()) return later.error();
  for (const Point point : points) {
    if (states_max-- == 0) return false;
    RETURN_IF_ERROR(job_.advance(point));
    visit(**later);
  }
  return is_complete;
}

}  // namespace rqlite::undo
