#include "services/undo/plan/index_proof.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/sql/scanner.h"
#include "services/undo/plan/full_text.h"
#include "services/undo/plan/trigger_text.h"
#include "services/undo/terms.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {
namespace {

bool is_external(const Table& index) { return index.kind == Table::Kind::kExternalContent; }

// Whether an index with external content has all terms that a rebuild would give it, and unless
// `may_have_more`, no others. SQLite tells by building a temporary one, which looks for its content
// among the temporary tables.
bool holds_its_content(State& state, const Object& index, const std::string& prefix,
                       bool may_have_more) {
  const Table& table = *state.table(index.name);
  if (state.owner(table.content) == nullptr) return false;
  const std::string content = in_main(table.content);
  sql::Scanner head(index.sql);
  for (int i = 0; i < 4; i++) head.next();  // CREATE VIRTUAL TABLE <name>
  const bool is_fts5 = table.module == "fts5";
  state.execute(fmt::format(
      "PRAGMA query_only = OFF; CREATE TEMP VIEW {1} AS SELECT *{2} FROM {3};"
      "CREATE VIRTUAL TABLE temp.{0}index {4}; INSERT INTO {0}index ({0}index) VALUES ('rebuild');"
      "CREATE VIRTUAL TABLE temp.{0}rebuilt USING {5}(temp, {0}index{6});"
      "CREATE VIRTUAL TABLE temp.{0}stored USING {5}(main, {7}{6})",
      prefix, sql::quoted_name(table.content),
      state.compiles("SELECT rowid FROM " + content) ? ", rowid AS rowid" : "", content,
      index.sql.substr(head.place()), is_fts5 ? "fts5vocab" : "fts4aux",
      is_fts5 ? ", instance" : "", sqlite::quoted_text(index.name)));
  bool holds = true;
  {
    // Both come in the same order.
    Cursor rebuilt = state.query(fmt::format("SELECT * FROM {}rebuilt", prefix));
    Cursor stored = state.query(fmt::format("SELECT * FROM {}stored", prefix));
    const auto are_equal = [&] {
      // FTS4 only counts: term, column, documents, occurrences.
      if (!is_fts5 && may_have_more) {
        return std::ranges::equal(rebuilt.row().first(2), stored.row().first(2), is_identical) &&
               rebuilt.integer(2) <= stored.integer(2) && rebuilt.integer(3) <= stored.integer(3);
      }
      return std::ranges::equal(rebuilt.row(), stored.row(), is_identical);
    };
    while (holds && rebuilt.next()) {
      do holds = stored.next();
      while (holds && may_have_more && !are_equal());
      holds = holds && are_equal();
    }
    holds = holds && (may_have_more || !stored.next());
  }
  state.execute(fmt::format(
      "DROP TABLE {0}stored; DROP TABLE {0}rebuilt; DROP TABLE {0}index; DROP VIEW temp.{1}",
      prefix, sql::quoted_name(table.content)));
  return holds;
}

}  // namespace

std::vector<IndexProofs::Concerned> IndexProofs::concerned_indexes() const {
  const auto& [before, after, now] = plan_.states;
  std::vector<Concerned> all;
  for (State* state : {&now, &before}) {
    for (const Object& index : state->objects()) {
      if (!is_full_text(*state, index) || plan_.final_owner(index.name) != &index) continue;
      Concerned each{&index, state->table(index.name), state == &before};
      if (is_external(*each.table) && plan_.final_owner(each.table->content) == nullptr) continue;
      for (const Object* trigger : triggers_of(now, index)) {
        if (plan_.step("trigger", trigger->name) == nullptr) each.triggers.push_back(trigger);
        each.sources.insert(trigger->owner);
      }
      for (const Object* trigger : triggers_of(before, index)) {
        if (plan_.step("trigger", trigger->name) == nullptr) continue;
        each.triggers.push_back(trigger);
        each.sources.insert(trigger->owner);
        if (!after.has(*trigger)) each.with_restored_trigger.insert(trigger->owner);
      }
      each.is_plain = std::ranges::all_of(each.triggers, [&index](const Object* trigger) {
        return TriggerText(*trigger).only_copies_to(index.owner);
      });
      for (const Object& table : state->objects()) {
        if (is_external(*each.table) && table.is_table() &&
            reads(*state, sql::quoted_name(each.table->content), table.owner)) {
          each.sources.insert(table.owner);
        }
      }
      bool is_concerned =
          each.is_created || !each.with_restored_trigger.empty() ||
          (plan_.written.all.contains(index.owner) && plan_.selection.has(index.owner));
      for (const Change& change : plan_.changes) {
        if (!each.sources.contains(to_lower(change.table.name))) continue;
        is_concerned = true;
        if (!each.is_created && is_missed(change, each)) each.unchanged.insert(index.owner);
      }
      const Change* staged = plan_.incoming(index.name);
      const Names& named =
          staged != nullptr && staged->restores > 0 ? each.sources : each.with_restored_trigger;
      each.unchanged.insert(named.begin(), named.end());
      if (is_concerned) all.push_back(std::move(each));
    }
  }
  return all;
}

bool IndexProofs::is_missed(const Change& change, const Concerned& each) const {
  const std::string& name = each.index->owner;
  // Only the application knows what else an index should hold that keeps its own text.
  if (!is_external(*each.table)) {
    return !plan_.followed_indexes.contains(name) && !plan_.written.all.contains(name);
  }
  if (change.kind == Change::Kind::kDrop) return false;  // its kFill decides
  if (change.kind != Change::Kind::kRows) return !change.keeps_rows;
  const auto lacks_trigger = [&](const char* event) {
    const auto fires = [&](const Object* trigger) {
      return trigger->owner == to_lower(change.table.name) &&
             TriggerText(*trigger).event() == event;
    };
    return !plan_.followed_indexes.contains(name) ||
           std::ranges::none_of(triggers_of(plan_.states.now, *each.index), fires);
  };
  // Without a list of columns, FTS4 has those of its content.
  Columns indexed = change.table.visible();
  std::erase_if(indexed, [&](std::size_t i) {
    const std::string& column = change.table.columns[i].name;
    return equal_ignoring_case(each.table->content, change.table.name) &&
           !mentions(each.index->sql, column) &&
           !plan_.states.now.compiles(
               fmt::format("SELECT f.{} FROM {} f", sql::quoted_name(column), in_main(name)));
  });
  const bool reverts_text =
      change.reverts_any(indexed) || (change.reverts > 0 && change.table.is_any_generated(indexed));
  return (change.restores > 0 && lacks_trigger("insert")) ||
         (change.removes > 0 && lacks_trigger("delete")) ||
         (reverts_text && lacks_trigger("update"));
}

bool IndexProofs::is_reversed(const Concerned& each, const Rules& rules) const {
  const std::string& name = each.index->owner;
  if (each.is_created) return !is_external(*each.table);
  if (plan_.followed_indexes.contains(name) || !plan_.written.all.contains(name)) return true;
  if (!each.table->has_rows() || !plan_.states.after.has(*each.index) || !plan_.selection.has(name))
    return false;
  // It is staged like a table, so it would get back the text of rows that stay as they are.
  const auto has_conflict = [&](const std::string& source) {
    const Change* rows = plan_.incoming(source);
    return plan_.leaves_out(source) ||
           (rows != nullptr && plan_.states.now.number("SELECT " + rules.allow_all_of(*rows)) == 0);
  };
  return plan_.incoming(name) == nullptr || std::ranges::none_of(each.sources, has_conflict);
}

bool IndexProofs::was_whole(const Concerned& each) const {
  if (!plan_.states.before.has(*each.index)) return each.is_plain;
  return holds_its_content(plan_.states.before, *each.index, plan_.prefix, each.is_plain);
}

bool IndexProofs::is_whole(const Concerned& each) const {
  // A row that was written without its triggers may be the first that they would leave out.
  const Names& unwatched = each.is_created ? each.sources : each.with_restored_trigger;
  if (!each.is_plain && has_later_write(unwatched)) return false;
  // So may one that it lacks now, unless only the lost triggers explain that.
  if (each.is_plain && !unwatched.empty() && !has_later_write({each.index->owner})) return true;
  return each.is_created ||
         holds_its_content(plan_.states.now, *each.index, plan_.prefix, each.is_plain);
}

bool IndexProofs::still_hold() const {
  return !has_later_write(unchanged_) &&
         std::ranges::all_of(rebuilt_, [this](const Concerned& each) { return is_whole(each); });
}

bool IndexProofs::has_later_write(const Names& tables) const {
  return std::ranges::any_of(
      tables, [this](const auto& each) { return has_gap_ || later_.contains(each); });
}

bool IndexProofs::needs_later_writes() const {
  return std::ranges::any_of(concerned_indexes(), [](const Concerned& each) {
    return each.is_created || !each.unchanged.empty();
  });
}

bool IndexProofs::decide(const Rules& rules) {
  Names dropped;
  for (const Concerned& each : concerned_indexes()) {
    const Object& index = *each.index;
    if (is_reversed(each, rules) && !has_later_write(each.unchanged)) {
      unchanged_.insert(each.unchanged.begin(), each.unchanged.end());
      continue;
    }
    plan_.followed_indexes.erase(index.owner);
    if (is_external(*each.table) && was_whole(each) && is_whole(each)) {
      rebuilt_.push_back(each);
      plan_.rebuilt_indexes.push_back(index.name);
      continue;
    }
    // Its triggers would fail on an empty index, and with them all writes to its table.
    if (each.is_created && is_external(*each.table)) {
      plan_.states.now.attempt().note(invalid(fmt::format(
          "cannot create the full-text index {}: a rebuild could add text that it left out. Select "
          "the other tables with table=, and fill it yourself",
          index.name)));
    }
    const Change* staged = each.is_created ? nullptr : plan_.incoming(index.name);
    plan_.skipped.push_back(
        {{index.name, "index " + index.name,
          "its triggers cannot bring this full-text index up to date, and a rebuild is not safe. "
          "After skip, update it yourself: its triggers may fail until then"},
         staged != nullptr ? staged->rows() : 0});
    if (staged != nullptr) dropped.insert(index.owner);
  }
  // Only now, because `rules` refers to the changes.
  for (auto each = plan_.changes.begin(); each != plan_.changes.end();)
    each = dropped.contains(to_lower(each->table.name)) ? plan_.drop(each) : std::next(each);
  return !dropped.empty();
}

}  // namespace rqlite::undo
