#include "services/undo/identity/id_holders.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "services/history/entry.h"
#include "services/undo/identity/id_columns.h"
#include "services/undo/terms.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {
namespace {

using history::Point;
using sqlite::ValueView;

ValueView integer_of(std::uint64_t number) {
  return ValueView::of_integer(static_cast<std::int64_t>(number));
}

Point point_in(const Cursor& cursor, std::size_t column) {
  return {static_cast<std::uint64_t>(cursor.integer(column)),
          static_cast<std::uint32_t>(cursor.integer(column + 1))};
}

// The rows that have held one id, in order. Each has a number; 0 is the one before all of these.
class Succession {
 public:
  void add_new_row(Point at) { takes_.push_back({at, takes_.size() + 1}); }
  void add_row_of(Point then, Point at) { takes_.push_back({at, row_at(then)}); }

  [[nodiscard]] std::size_t row_at(Point state) const {
    const auto next = std::ranges::lower_bound(takes_, state, {}, &Take::at);
    return next == takes_.begin() ? 0 : std::prev(next)->row;
  }
  [[nodiscard]] std::size_t last_row() const { return takes_.back().row; }
  [[nodiscard]] bool has_third_row_after(Point begin, Point end) const {
    const std::array known{row_at(begin), row_at(end)};
    return std::ranges::any_of(takes_, [&](const Take& each) {
      return each.at >= end && std::ranges::count(known, each.row) == 0;
    });
  }

 private:
  struct Take {
    Point at;  // the state before its write
    std::size_t row;
  };
  std::vector<Take> takes_;
};

}  // namespace

IdHolders::IdHolders(const States& states, Past& past, const std::string& staging_prefix,
                     history::WriteRange range)
    : states_(states),
      past_(past),
      begin_(range.first.before()),
      end_(range.last.after()),
      taken_(staging_prefix + "taken"),
      holders_(staging_prefix + "holders") {
  State& now = states.now;
  now.execute(fmt::format(
      "CREATE TEMP TABLE {} (name, id INTEGER, entry, request, from_entry, from_request, "
      "PRIMARY KEY (name, id, entry, request)) WITHOUT ROWID;"
      "CREATE TEMP TABLE {} (name, id INTEGER, holder, is_given, had_later, "
      "PRIMARY KEY (name, id)) WITHOUT ROWID",
      taken_, holders_));
  add_taken_.emplace(now,
                     fmt::format("INSERT OR IGNORE INTO {} VALUES (?, ?, ?, ?, ?, ?)", taken_));
  holders_of_id_.emplace(
      now, fmt::format("SELECT holder, is_given FROM {} WHERE name = ? AND id = ?", holders_));
}

std::optional<IdHolders::Ids> IdHolders::ids_of(State& state, const std::string& table) {
  if (!has_ids(state, table)) return std::nullopt;
  const Table& found = *state.table(table);
  const std::string id = named("t", found, found.key.columns).front();
  Cursor bounds = state.query(fmt::format(
      "SELECT (SELECT min({0}) FROM {1} t), (SELECT max({0}) FROM {1} t)", id, in_main(table)));
  if (!bounds.next() || bounds.is_null(0)) return std::nullopt;
  return Ids{{bounds.integer(0), bounds.integer(1)},
             state.query(fmt::format("SELECT {0} FROM {1} t WHERE {0} BETWEEN ? AND ?", id,
                                     in_main(table)))};
}

IdHolders::Followed* IdHolders::find(const std::string& table, bool may_begin) {
  if (const auto found = tables_.find(table); found != tables_.end()) return &found->second;
  if (!may_begin || !(has_ids(states_.before, table) || has_ids(states_.after, table)))
    return nullptr;
  Followed followed{ids_of(states_.before, table), ids_of(states_.after, table), begin_, begin_};
  return &tables_.emplace(table, std::move(followed)).first->second;
}

void IdHolders::follow_only(const Names& tables) {
  for (const std::string& each : tables) find(each, true);
  std::erase_if(tables_, [&tables](const auto& each) { return !tables.contains(each.first); });
  is_restricted_ = true;
}

void IdHolders::add(const PastWrite& write) {
  if (write.is_failed_undo) return;
  if (write.id.before() >= end_ && write.effect.tables != last_tables_) {
    last_tables_ = write.effect.tables;
    for (const auto& each : history::tables_of(write.effect)) written_later_.insert(to_lower(each));
  }
  const auto add_table = [&](std::string_view spelled, std::span<const sqlite::IdRun> runs) {
    const std::string name = to_lower(spelled);
    Followed* const table = find(name, !is_restricted_ && write.id.before() >= begin_);
    if (table == nullptr) return;
    if (runs.empty()) add_unknown(write, *table);
    for (const sqlite::IdRun& run : runs) add_run(write, name, *table, run);
  };
  if (sqlite::TakenIds::decode(write.effect.ids, write.effect.last_rowid, add_table)) return;
  for (const std::string& name : history::tables_of(write.effect)) add_table(name, {});
}

void IdHolders::add_gap() {
  has_gap_ = true;
  for (auto& [name, table] : tables_) table.summary.is_unknown_later = true;
}

void IdHolders::add_unknown(const PastWrite& write, Followed& table) const {
  const Point at = write.id.before();
  if (at < begin_) {
    table.unknown_until = std::max(table.unknown_until, write.id.after());
  } else {
    (at < end_ ? table.summary.is_unknown_in_write : table.summary.is_unknown_later) = true;
  }
}

void IdHolders::add_run(const PastWrite& write, const std::string& name, Followed& table,
                        sqlite::IdRun run) {
  const Point at = write.id.before();
  if (sqlite::IdRun& later = table.summary.taken_later; at >= end_ && !write.undoes) {
    later = {std::min(later.first, run.first), std::max(later.last, run.last)};
  }
  // `from`: the state whose holder comes back; the null point for a new row.
  const auto add_ids = [&](std::optional<Ids>& state, Point from) {
    if (!state || run.first > state->bounds.last || run.last < state->bounds.first) return;
    Cursor& ids = state->between;
    const std::array ends{ValueView::of_integer(run.first), ValueView::of_integer(run.last)};
    for (bool has_id = ids.run(ends); has_id; has_id = ids.next()) {
      add_taken_->run(std::array{ValueView::of_text(name), ids.row().front(), integer_of(at.index),
                                 integer_of(at.requests), integer_of(from.index),
                                 integer_of(from.requests)});
      if (from != Point()) table.wanted_from = std::min(table.wanted_from, from);
      table.is_settled = false;
    }
  };
  const Point from = write.undoes ? write.undoes->first.before() : Point();
  add_ids(table.before, from);
  // The other ids are of rows that the write has inserted, which no earlier state has.
  if (at >= end_) add_ids(table.after, from >= end_ ? from : Point());
}

void IdHolders::read_earlier_writes() {
  Attempt& attempt = states_.now.attempt();
  while (attempt.ok()) {
    Point from = begin_;
    for (const auto& [name, table] : tables_) {
      if (table.wanted_from < table.read_from) from = std::min(from, table.wanted_from);
    }
    if (from == begin_) return;
    const Result<bool> is_complete =
        past_.read_earlier(from, [this](const PastWrite& write) { add(write); });
    attempt.note(is_complete.status());
    if (!is_complete.ok() || !*is_complete) return;
    for (auto& [name, table] : tables_) table.read_from = std::min(table.read_from, from);
  }
}

void IdHolders::settle() {
  read_earlier_writes();
  for (auto& [name, table] : tables_) {
    if (!std::exchange(table.is_settled, true)) settle(name, table);
  }
}

void IdHolders::settle(const std::string& name, Followed& table) {
  State& now = states_.now;
  const std::string quoted = sqlite::quoted_text(name);
  now.execute(fmt::format("DELETE FROM {} WHERE name = {}", holders_, quoted));
  Cursor add = now.query(fmt::format("INSERT INTO {} VALUES ({}, ?, ?, ?, ?)", holders_, quoted));
  Cursor takes = now.query(
      fmt::format("SELECT id, entry, request, from_entry, from_request FROM {} WHERE name = {} "
                  "ORDER BY id, entry, request",
                  taken_, quoted));
  const Point known_from = std::max(table.read_from, table.unknown_until);
  for (bool has_take = takes.next(); has_take;) {
    const std::int64_t id = takes.integer(0);
    Succession rows;
    for (; has_take && takes.integer(0) == id; has_take = takes.next()) {
      const Point from = point_in(takes, 3);
      from < known_from ? rows.add_new_row(point_in(takes, 1))
                        : rows.add_row_of(from, point_in(takes, 1));
    }
    const bool is_given = rows.row_at(begin_) != rows.row_at(end_);
    const bool had_later = rows.has_third_row_after(begin_, end_);
    if (!is_given && !had_later) continue;
    const Holder holder = rows.last_row() == rows.row_at(begin_) ? kOriginal
                          : rows.last_row() == rows.row_at(end_) ? kOfWrite
                                                                 : kLater;
    add.run(std::array{ValueView::of_integer(id), integer_of(holder), integer_of(is_given ? 1 : 0),
                       integer_of(had_later ? 1 : 0)});
    table.summary.has_other_holders = true;
    table.summary.is_refilled |= is_given;
  }
}

IdHolders::OfId IdHolders::of_id(const std::string& table, const ValueView& id) {
  if (!holders_of_id_->run(std::array{ValueView::of_text(table), id})) return {};
  const OfId found{static_cast<Holder>(holders_of_id_->integer(0)),
                   holders_of_id_->integer(1) != 0};
  holders_of_id_->next();  // no table can be dropped while a statement runs
  return found;
}

Names IdHolders::refilled() const {
  Names names;
  for (const auto& [name, table] : tables_) {
    if (table.summary.is_refilled || table.summary.is_unknown_in_write) names.insert(name);
  }
  return names;
}

std::string IdHolders::holder_of(const std::string& table, const std::string& id) const {
  return fmt::format("(SELECT holder FROM {} x WHERE x.name = {} AND x.id = +{})", holders_,
                     sqlite::quoted_text(table), id);
}

std::string IdHolders::had_holder(const std::string& table, const std::string& id,
                                  Holder holder) const {
  return fmt::format("EXISTS (SELECT 1 FROM {} x WHERE x.name = {} AND x.id = +{} AND {})",
                     holders_, sqlite::quoted_text(table), id,
                     holder == kOfWrite ? "is_given" : "had_later");
}

}  // namespace rqlite::undo
