#include "services/undo/later_writes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "common/base/text.h"
#include "services/undo/terms.h"
#include "storage/sqlite/sql_writer.h"

namespace rqlite::undo {
namespace {

// In all later states together.
constexpr std::int64_t kLookupsMax = 20'000'000;

// Staged rows that rely on the ids of one table.
struct Reliance {
  std::string value;  // of the row `o`
  std::string from;   // with a WHERE clause
  std::string reason;
};

class ReusedIds {
 public:
  explicit ReusedIds(Plan& plan)
      : plan_(plan), now_(plan.states.now), suspects_(plan.prefix + "suspects") {
    for (const Change& change : plan.changes) {
      const Columns& key = change.table.key.columns;
      if (change.reverts > 0 && reuses_ids(change.source)) {
        add(change.source, change, key, "NOT " + change.brings(key), "a later row has this key");
      }
      for (const ForeignKey& link : change.table.foreign_keys) {
        if (!change.may_bring(link.columns) || !reuses_ids(link.parent)) continue;
        const Table& parent = *now_.table(link.parent);
        if (parent.parent_key(link) != parent.key) continue;
        add(link.parent, change, link.columns, change.brings(link.columns),
            fmt::format("another row of {} has the key of its parent", parent.name));
      }
    }
  }

  [[nodiscard]] std::map<std::string, bool> watched() const {
    std::map<std::string, bool> tables;
    for (const auto& [table, unused] : reliances_) {
      tables[table] = deletes_by_itself(now_) || deletes_by_itself(plan_.states.after);
    }
    return tables;
  }

  void check(Past& past, const Names& tables) {
    now_.execute(
        fmt::format("BEGIN; CREATE TEMP TABLE {} (name, id INTEGER, is_gone, "
                    "PRIMARY KEY (name, id)) WITHOUT ROWID",
                    suspects_));
    Names changed;
    for (const std::string& table : tables) {
      if (find_changed_rows(table)) changed.insert(table);
    }
    now_.execute("COMMIT");
    const std::int64_t count = now_.number("SELECT count(*) FROM " + suspects_);
    if (count == 0) return;
    const Result<bool> is_complete = past.visit_deletions(
        changed, static_cast<std::size_t>(kLookupsMax / count), [&](sqlite::Connection& later) {
          for (const std::string& table : changed) find_missing_rows(later, table);
        });
    now_.attempt().note(is_complete.status());
    for (const std::string& table : changed) {
      note_conflicts(table);
      if (!is_complete.ok() || *is_complete) continue;
      plan_.warnings.push_back(fmt::format(
          "Later writes have changed rows of {} that the undo reverts or refers to. They cannot "
          "all "
          "be replayed, so the undo assumes that no other row has taken the id of one of these.",
          table));
    }
  }

 private:
  // Any other key is the application's choice, which then means the same row.
  // AUTOINCREMENT is no exception: an undo or a write can set its counter back.
  bool reuses_ids(const std::string& name) {
    const Table* then = plan_.states.after.table(name);
    const Table* table = now_.table(name);
    return then != nullptr && table != nullptr && then->key_is_rowid && table->key_is_rowid;
  }

  static bool deletes_by_itself(const State& state) {
    return std::ranges::any_of(state.objects(), [](const Object& each) {
      // A deletion from another table can cascade into this one.
      if (each.is_trigger()) return may_delete(each.sql);
      return each.is_table() && mentions(each.sql, "replace");
    });
  }

  void add(const std::string& table, const Change& change, const Columns& columns,
           const std::string& condition, const std::string& reason) {
    reliances_[to_lower(table)].push_back({staged("o", columns).front(),
                                           fmt::format("{} o WHERE {}", change.old_rows, condition),
                                           reason});
  }

  bool find_changed_rows(const std::string& name) {
    const Table& then = *plan_.states.after.table(name);
    const Table& table = *now_.table(name);
    Columns common = then.visible();
    std::erase_if(common, [&](std::size_t each) { return !table.find(then.columns[each].name); });
    const std::string values = common.empty() ? "1" : listed(named("t", then, common));
    Cursor was = plan_.states.after.query(select_by(then, then.key, values));
    Cursor is = now_.query(select_by(table, table.key, values));
    Cursor suspect = now_.query(fmt::format("INSERT OR IGNORE INTO {} VALUES ({}, ?, 0)", suspects_,
                                            sqlite::quoted_text(name)));
    bool has_any = false;
    for (const Reliance& each : reliances_[name]) {
      for (Cursor ids = now_.query(fmt::format("SELECT {} FROM {}", each.value, each.from));
           ids.next();) {
        if (!was.run(ids.row()) || !is.run(ids.row()) || is_identical(was.row(), is.row()))
          continue;
        suspect.run(ids.row());
        has_any = true;
      }
    }
    return has_any;
  }

  void find_missing_rows(sqlite::Connection& connection, const std::string& name) {
    Database later(connection, now_.attempt());
    later.execute("SELECT 1 FROM sqlite_schema LIMIT 1");
    const Table& table = *plan_.states.after.table(name);
    const std::string is_own = "name = " + sqlite::quoted_text(name);
    // Nothing shows that a later table of this name has the same rows.
    if (!later.compiles(select_by(table, table.key, "1"))) {
      now_.execute(fmt::format("UPDATE {} SET is_gone = 1 WHERE {}", suspects_, is_own));
      return;
    }
    Cursor search = later.query(select_by(table, table.key, "1"));
    Cursor mark =
        now_.query(fmt::format("UPDATE {} SET is_gone = 1 WHERE {} AND id = ?", suspects_, is_own));
    Cursor ids =
        now_.query(fmt::format("SELECT id FROM {} WHERE {} AND NOT is_gone", suspects_, is_own));
    while (ids.next()) {
      if (!search.run(ids.row())) mark.run(ids.row());
    }
  }

  void note_conflicts(const std::string& name) {
    for (const Reliance& each : reliances_[name]) {
      now_.execute(
          fmt::format("INSERT OR IGNORE INTO {} SELECT 0, o.id, {} FROM {} AND "
                      "(SELECT is_gone FROM {} x WHERE x.name = {} AND x.id = +{})",
                      plan_.notes().name, plan_.reason(each.reason), each.from, suspects_,
                      sqlite::quoted_text(name), each.value));
    }
  }

  Plan& plan_;
  State& now_;
  const std::string suspects_;  // the ids whose rows have changed since the write
  std::map<std::string, std::vector<Reliance>> reliances_;
};

bool may_repeat(const Change& change) {
  return change.kind == Change::Kind::kRows && change.is_keyless;
}

}  // namespace

void note_later_writes(Plan& plan, Past& past) {
  Attempt& attempt = plan.states.now.attempt();
  ReusedIds ids(plan);
  const std::map<std::string, bool> watched = ids.watched();
  if (!attempt.ok() || (watched.empty() && std::ranges::none_of(plan.changes, may_repeat))) return;
  const Result<Past::Later> later = past.read_later(watched);
  if (!later.ok()) return attempt.note(later.error());
  if (!later->is_complete) {
    plan.warnings.emplace_back(
        "History has a load or a gap after this write. So it is unknown whether the write was "
        "undone "
        "before, and whether other rows have taken the ids of its rows.");
  }
  for (Change& change : plan.changes) {
    const auto undo = later->undone_by.find(to_lower(change.source));
    if (!may_repeat(change) || undo == later->undone_by.end()) continue;
    change.is_realigned = true;  // it has no row left to match
    plan.warnings.push_back(fmt::format(
        "Write {} has undone this write before. {} has no primary key, so a second undo could "
        "duplicate its rows: they count as conflicts.",
        undo->second, change.source));
    for (const std::string& rows : {change.old_rows, change.new_rows}) {
      plan.states.now.execute(fmt::format("INSERT OR IGNORE INTO {} SELECT 0, id, {} FROM {}",
                                          plan.notes().name,
                                          plan.reason("the write was undone before"), rows));
    }
  }
  if (!later->deleted_from.empty()) ids.check(past, later->deleted_from);
}

}  // namespace rqlite::undo
