#include "services/undo/reused_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "services/history/entry.h"
#include "services/undo/row_search.h"
#include "services/undo/terms.h"
#include "storage/sqlite/sql_writer.h"

namespace rqlite::undo {
namespace {

using sqlite::ValueView;

bool has_ids(State& state, std::string_view name) {
  const Table* table = state.table(name);
  return table != nullptr && table->kind == Table::Kind::kOrdinary && table->key_is_rowid;
}

bool keeps_ids(const States& states, std::string_view name) {
  return has_ids(states.after, name) && has_ids(states.now, name);
}

bool relies_on_own_ids(const States& states, const Change& change) {
  return change.reverts + change.removes > 0 && keeps_ids(states, change.source);
}

RowSearch search_by_id(State& state, const std::string& name) {
  const Table* table = has_ids(state, name) ? state.table(name) : nullptr;
  return {state, table, table != nullptr ? std::optional(table->key) : std::nullopt};
}

ValueView integer_of(std::uint64_t number) {
  return ValueView::of_integer(static_cast<std::int64_t>(number));
}

}  // namespace

bool refers_to_id(const States& states, const ForeignKey& link) {
  if (!keeps_ids(states, link.parent)) return false;
  const Table& parent = *states.now.table(link.parent);
  return parent.parent_key(link) == parent.key;
}

ReusedIds::ReusedIds(const States& states, const std::string& staging_prefix,
                     history::WriteRange range)
    : states_(states), range_(range), taken_(staging_prefix + "taken") {
  State& now = states.now;
  now.execute(
      fmt::format("CREATE TEMP TABLE {} (name, id INTEGER, entry, request, holder, "
                  "PRIMARY KEY (name, id, entry, request)) WITHOUT ROWID",
                  taken_));
  add_taken_.emplace(now, fmt::format("INSERT OR IGNORE INTO {} VALUES (?, ?, ?, ?, ?)", taken_));
  // An aggregate has exactly one row, so the statement can run to its end.
  holder_before_.emplace(
      now, fmt::format("SELECT coalesce(max(holder), 0) FROM (SELECT holder FROM {} WHERE name = ? "
                       "AND id = ? AND (entry, request) < (?, ?) ORDER BY entry DESC, request DESC "
                       "LIMIT 1)",
                       taken_));
}

std::optional<ReusedIds::Ids> ReusedIds::ids_of(State& state, const std::string& name) {
  if (!has_ids(state, name)) return std::nullopt;
  const Table& table = *state.table(name);
  const std::string id = named("t", table, table.key.columns).front();
  Cursor bounds = state.query(fmt::format(
      "SELECT (SELECT min({0}) FROM {1} t), (SELECT max({0}) FROM {1} t)", id, in_main(name)));
  if (!bounds.next() || bounds.is_null(0)) return std::nullopt;
  return Ids{{bounds.integer(0), bounds.integer(1)},
             state.query(fmt::format("SELECT {0} FROM {1} t WHERE {0} BETWEEN ? AND ?", id,
                                     in_main(name)))};
}

ReusedIds::Followed* ReusedIds::find(std::string_view name) {
  const std::string key = to_lower(name);
  if (const auto found = tables_.find(key); found != tables_.end()) return &found->second;
  if (is_restricted_ || !has_ids(states_.after, key)) return nullptr;
  return &tables_.emplace(key, Followed{ids_of(states_.before, key), ids_of(states_.after, key)})
              .first->second;
}

bool ReusedIds::restrict_to(const Plan& plan) {
  Names needed;
  for (const Change& change : plan.changes) {
    if (relies_on_own_ids(states_, change)) needed.insert(to_lower(change.source));
    for (const ForeignKey& link : change.table.foreign_keys) {
      // realign() can turn the revert of a keyless row into its restoration.
      const bool may_bring = change.is_keyless || change.may_bring(link.columns);
      if (may_bring && refers_to_id(states_, link)) needed.insert(link.parent);
    }
  }
  for (const std::string& name : needed) find(name);
  std::erase_if(tables_, [&needed](const auto& each) { return !needed.contains(each.first); });
  is_restricted_ = true;
  return !tables_.empty();
}

bool ReusedIds::is_later(const PastWrite& write) const {
  return write.id.before() >= range_.last.after();
}

void ReusedIds::add(const PastWrite& write) {
  const auto add_table = [&](std::string_view name, std::span<const sqlite::IdRun> runs) {
    Followed* const table = find(name);
    if (table == nullptr) return;
    if (runs.empty()) add_unknown(write, *table);
    for (const sqlite::IdRun& run : runs) add_run(write, to_lower(name), *table, run);
  };
  if (sqlite::TakenIds::decode(write.effect.ids, write.effect.last_rowid, add_table)) return;
  for (const std::string& name : history::tables_of(write.effect)) add_table(name, {});
}

void ReusedIds::add_run(const PastWrite& write, const std::string& name, Followed& table,
                        sqlite::IdRun run) {
  const history::Point at = write.id.before();
  for (std::optional<Ids>* state : {&table.before, &table.after}) {
    // All that the write has inserted is in the state after it.
    if (!*state || (state == &table.after && !is_later(write))) continue;
    auto& [bounds, ids] = **state;
    if (run.first > bounds.last || run.last < bounds.first) continue;
    const std::array ends{ValueView::of_integer(run.first), ValueView::of_integer(run.last)};
    for (bool has_id = ids.run(ends); has_id; has_id = ids.next()) {
      add_taken_->run(std::array{ValueView::of_text(name), ids.row().front(), integer_of(at.index),
                                 integer_of(at.requests),
                                 integer_of(holder_after(write, name, ids.integer(0)))});
      table.is_refilled |= !is_later(write);
      has_news_ = true;
    }
  }
}

// An undo brings back the row that had the id before the writes that it undoes.
ReusedIds::Holder ReusedIds::holder_after(const PastWrite& write, const std::string& name,
                                          std::int64_t id) {
  if (!is_later(write)) return kOfWrite;
  if (!write.undoes) return kLater;
  const history::Point then = write.undoes->first.before();
  if (then == range_.first.before()) return kOriginal;
  if (then < range_.last.after()) return kLater;
  if (!holder_before_->run(std::array{ValueView::of_text(name), ValueView::of_integer(id),
                                      integer_of(then.index), integer_of(then.requests)})) {
    return kLater;
  }
  const auto holder = static_cast<Holder>(holder_before_->integer(0));
  holder_before_->next();
  return holder;
}

void ReusedIds::add_unknown(const PastWrite& write, Followed& table) {
  (is_later(write) ? table.is_unknown_later : table.is_unknown_in_write) = true;
  has_news_ = true;
}

void ReusedIds::add_gap() {
  for (auto& [name, table] : tables_) table.is_unknown_later = has_news_ = true;
}

bool ReusedIds::take_news() { return std::exchange(has_news_, false); }

Names ReusedIds::refilled() const {
  Names names;
  for (const auto& [name, table] : tables_) {
    if (table.is_refilled || table.is_unknown_in_write) names.insert(name);
  }
  return names;
}

std::string ReusedIds::holder_of(const std::string& name, const std::string& id) const {
  return fmt::format(
      "(SELECT holder FROM {} x WHERE x.name = {} AND x.id = +{} ORDER BY entry DESC, request DESC "
      "LIMIT 1)",
      taken_, sqlite::quoted_text(name), id);
}

void ReusedIds::note_conflicts(Plan& plan, const std::string& notes) {
  for (const Change& change : plan.changes) {
    if (relies_on_own_ids(states_, change)) check_rows(plan, notes, change);
    for (const ForeignKey& link : change.table.foreign_keys) {
      if (!change.may_bring(link.columns) || !refers_to_id(states_, link)) continue;
      // Otherwise the undo replaces all parents.
      if (plan.step("table", link.parent) == nullptr) check_parents(plan, notes, change, link);
    }
  }
}

// A row that the undo reverts or removes must be the one that had its id after the write.
void ReusedIds::check_rows(Plan& plan, const std::string& notes, const Change& change) {
  State& now = states_.now;
  const std::string name = to_lower(change.source);
  const std::string id = staged("n", change.table.key.columns).front();
  const std::string is_own = "x.name = " + sqlite::quoted_text(name);
  if (now.number(fmt::format("SELECT 1 FROM {} x WHERE {}", taken_, is_own)) != 0) {
    now.execute(
        fmt::format("INSERT OR IGNORE INTO {} SELECT 0, n.id, {} FROM {} n WHERE {} <> "
                    "EXISTS (SELECT 1 FROM {} x WHERE {} AND x.id = +{} AND holder = {})",
                    notes, plan.reason("a later row has this key"), change.new_rows,
                    holder_of(name, id), taken_, is_own, id, fmt::underlying(kOfWrite)));
  }
  if (!tables_.at(name).is_unknown_later) return;
  RowSearch then = search_by_id(states_.after, name);
  RowSearch is = search_by_id(now, name);
  Cursor add = now.query(fmt::format(
      "INSERT OR IGNORE INTO {} VALUES (0, ?, {})", notes,
      plan.reason("the row has changed, and history cannot tell whether it is the same one")));
  for (Cursor each = now.query(fmt::format("SELECT id, {} FROM {} n", id, change.new_rows));
       each.next();) {
    const Row key = each.row().subspan(1);
    if (then.find(key) && is.find(key) && !is.has_row_of(then)) add.run(each.row().first(1));
  }
}

// A parent must be the row that had its id before the write. If the undo brings that row back, the
// child depends on it by the rules.
void ReusedIds::check_parents(Plan& plan, const std::string& notes, const Change& change,
                              const ForeignKey& link) {
  State& now = states_.now;
  const Followed& table = tables_.at(link.parent);
  if (!table.is_unknown_in_write && !table.is_unknown_later &&
      now.number(fmt::format("SELECT 1 FROM {} WHERE name = {}", taken_,
                             sqlite::quoted_text(link.parent))) == 0) {
    return;
  }
  RowSearch was = search_by_id(states_.before, link.parent);
  RowSearch then = search_by_id(states_.after, link.parent);
  RowSearch is = search_by_id(now, link.parent);
  const auto is_doubtful = [&](Row key, bool is_taken_by_write) {
    const bool doubts_write = is_taken_by_write || table.is_unknown_in_write;
    if ((!doubts_write && !table.is_unknown_later) || !is.find(key) || !was.find(key)) return false;
    if (is.has_row_of(was)) return false;
    if (!then.find(key)) return table.is_unknown_later;
    return (doubts_write && !then.has_row_of(was)) ||
           (table.is_unknown_later && !is.has_row_of(then));
  };
  const Change* const restored = plan.incoming(link.parent);
  std::optional<Cursor> brought;
  if (restored != nullptr && restored->may_bring(restored->table.key.columns)) {
    const Key& key = restored->table.key;
    now.execute(index_of_staged_rows(restored->old_rows, key));
    brought.emplace(now, fmt::format("SELECT 1 FROM {} o WHERE {} AND {}", restored->old_rows,
                                     lookup(staged("o", key.columns), placeholders(1), key),
                                     restored->brings(key.columns)));
  }
  const std::string& parent = now.table(link.parent)->name;
  const std::int64_t taken =
      plan.reason(fmt::format("another row of {} has the key of its parent", parent));
  const std::int64_t doubtful = plan.reason(fmt::format(
      "its parent in {} has changed, and history cannot tell whether it is the same row", parent));
  const std::string id = staged("o", link.columns).front();
  Cursor add = now.query(fmt::format("INSERT OR IGNORE INTO {} VALUES (0, ?, ?)", notes));
  Cursor each = now.query(fmt::format("SELECT o.id, {}, coalesce({}, 0) FROM {} o WHERE {}", id,
                                      holder_of(link.parent, id), change.old_rows,
                                      change.brings(link.columns)));
  while (each.next()) {
    const Row key = each.row().subspan(1, 1);
    const std::int64_t holder = each.integer(2);
    if (holder != kLater && !is_doubtful(key, holder == kOfWrite)) continue;
    if (brought && brought->run(key)) continue;
    add.run(
        std::array{each.row()[0], ValueView::of_integer(holder == kOriginal ? doubtful : taken)});
  }
}

}  // namespace rqlite::undo
