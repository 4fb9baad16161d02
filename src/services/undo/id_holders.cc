#include "services/undo/id_holders.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "common/base/text.h"
#include "services/history/entry.h"
#include "services/undo/terms.h"
#include "storage/sqlite/sql_writer.h"

namespace rqlite::undo {
namespace {

sqlite::ValueView integer_of(std::uint64_t number) {
  return sqlite::ValueView::of_integer(static_cast<std::int64_t>(number));
}

}  // namespace

bool has_ids(State& state, std::string_view table) {
  const Table* found = state.table(table);
  return found != nullptr && found->kind == Table::Kind::kOrdinary && found->key_is_rowid;
}

IdHolders::IdHolders(const States& states, const std::string& staging_prefix,
                     history::WriteRange range)
    : states_(states), range_(range), taken_(staging_prefix + "taken") {
  State& now = states.now;
  now.execute(
      fmt::format("CREATE TEMP TABLE {} (name, id INTEGER, entry, request, holder, "
                  "PRIMARY KEY (name, id, entry, request)) WITHOUT ROWID",
                  taken_));
  add_taken_.emplace(now, fmt::format("INSERT OR IGNORE INTO {} VALUES (?, ?, ?, ?, ?)", taken_));
  holder_at_.emplace(
      now,
      fmt::format("SELECT holder FROM {} WHERE name = ? AND id = ? AND (entry, request) < (?, ?) "
                  "ORDER BY entry DESC, request DESC LIMIT 1",
                  taken_));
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

IdHolders::Followed* IdHolders::find(const std::string& table) {
  if (const auto found = tables_.find(table); found != tables_.end()) return &found->second;
  if (is_restricted_ || !has_ids(states_.after, table)) return nullptr;
  Followed followed{ids_of(states_.before, table), ids_of(states_.after, table)};
  return &tables_.emplace(table, std::move(followed)).first->second;
}

void IdHolders::follow_only(const Names& tables) {
  for (const std::string& each : tables) find(each);
  std::erase_if(tables_, [&tables](const auto& each) { return !tables.contains(each.first); });
  is_restricted_ = true;
}

bool IdHolders::is_later(const PastWrite& write) const {
  return write.id.before() >= range_.last.after();
}

void IdHolders::add(const PastWrite& write) {
  const auto add_table = [&](std::string_view spelled, std::span<const sqlite::IdRun> runs) {
    const std::string name = to_lower(spelled);
    Followed* const table = find(name);
    if (table == nullptr) return;
    Summary& summary = table->summary;
    if (runs.empty())
      (is_later(write) ? summary.is_unknown_later : summary.is_unknown_in_write) = true;
    for (const sqlite::IdRun& run : runs) add_run(write, name, *table, run);
  };
  if (sqlite::TakenIds::decode(write.effect.ids, write.effect.last_rowid, add_table)) return;
  for (const std::string& name : history::tables_of(write.effect)) add_table(name, {});
}

void IdHolders::add_gap() {
  for (auto& [name, table] : tables_) table.summary.is_unknown_later = true;
}

void IdHolders::add_run(const PastWrite& write, const std::string& name, Followed& table,
                        sqlite::IdRun run) {
  using sqlite::ValueView;
  Summary& summary = table.summary;
  if (is_later(write) && !write.undoes) {
    summary.taken_later = {std::min(summary.taken_later.first, run.first),
                           std::max(summary.taken_later.last, run.last)};
  }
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
      summary.has_other_holders = true;
      summary.is_refilled |= !is_later(write);
    }
  }
}

// An undo brings back the row that had the id before the writes that it undoes.
IdHolders::Holder IdHolders::holder_after(const PastWrite& write, const std::string& table,
                                          std::int64_t id) {
  if (!is_later(write)) return kOfWrite;
  if (!write.undoes) return kLater;
  const history::Point then = write.undoes->first.before();
  if (then == range_.first.before()) return kOriginal;
  return then < range_.last.after() ? kLater : holder_at(then, table, id);
}

IdHolders::Holder IdHolders::holder_at(history::Point point, const std::string& table,
                                       std::int64_t id) {
  if (!holder_at_->run(std::array{sqlite::ValueView::of_text(table),
                                  sqlite::ValueView::of_integer(id), integer_of(point.index),
                                  integer_of(point.requests)})) {
    return kOriginal;
  }
  const auto holder = static_cast<Holder>(holder_at_->integer(0));
  holder_at_->next();  // no table can be dropped while a statement runs
  return holder;
}

bool IdHolders::is_given_by_write(const std::string& table, std::int64_t id) {
  return holder_at(range_.last.after(), table, id) == kOfWrite;
}

Names IdHolders::refilled() const {
  Names names;
  for (const auto& [name, table] : tables_) {
    if (table.summary.is_refilled || table.summary.is_unknown_in_write) names.insert(name);
  }
  return names;
}

std::string IdHolders::holder_of(const std::string& table, const std::string& id) const {
  return fmt::format(
      "(SELECT holder FROM {} x WHERE x.name = {} AND x.id = +{} ORDER BY entry DESC, request DESC "
      "LIMIT 1)",
      taken_, sqlite::quoted_text(table), id);
}

std::string IdHolders::had_holder(const std::string& table, const std::string& id,
                                  Holder holder) const {
  return fmt::format("EXISTS (SELECT 1 FROM {} x WHERE x.name = {} AND x.id = +{} AND holder = {})",
                     taken_, sqlite::quoted_text(table), id, fmt::underlying(holder));
}

}  // namespace rqlite::undo
