#include "services/undo/commit/transaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/undo/commit/row_statements.h"
#include "services/undo/plan/full_text.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {
namespace {

using sqlite::quoted_text;

// The columns of a table whose NOT NULL constraints end the transaction.
constexpr const char* kSchemaChanged = "the schema has changed meanwhile";
constexpr const char* kRowsMissing = "staged rows are missing";
constexpr const char* kMoreConflicts = "there are new conflicts, or more than skip allows";
constexpr const char* kRanBefore = "this script has run before, or rows like its own have changed";

// The counter of a table with AUTOINCREMENT, as SQL values.
struct Sequence {
  std::string before = "NULL";
  std::string after = "NULL";
};

std::map<std::string, Sequence> sequences_of(const Plan& plan) {
  std::map<std::string, Sequence> all;
  for (const auto& [name, at] : plan.states.before.sequences())
    all[name].before = std::to_string(at);
  for (const auto& [name, at] : plan.states.after.sequences()) all[name].after = std::to_string(at);
  for (auto& [name, sequence] : all) {
    if (plan.written.by_others.contains(to_lower(name))) sequence.before = sequence.after;
  }
  std::erase_if(all, [&plan](const auto& each) {
    const auto& [name, sequence] = each;
    if (plan.incoming(name) != nullptr) return false;
    const Object* table = plan.states.before.find("table", name);
    return sequence.before == sequence.after || table == nullptr ||
           !plan.selection.has(table->owner) || !plan.states.after.has(*table) ||
           !plan.states.now.has(*table);
  });
  // VACUUM drops sqlite_sequence if no table needs it, and creating such a table brings it back.
  bool has_sequences = plan.states.now.has_sequences();
  for (const Change& change : plan.changes) {
    const Object* table = plan.final_owner(change.table.name);
    if (table == nullptr || !mentions(table->sql, "autoincrement")) continue;
    // Inserting rows, even none, gives a counter to a table that had none.
    all.try_emplace(table->name);
    has_sequences |= change.kind == Change::Kind::kFill && plan.states.before.has_sequences();
  }
  return has_sequences ? all : std::map<std::string, Sequence>();
}

class Transaction {
 public:
  Transaction(const Plan& plan, const Rules& rules)
      : plan_(plan),
        rules_(rules),
        now_(plan.states.now),
        checks_(plan.prefix + "checks"),
        counters_(plan.prefix + "counters"),
        sequences_(sequences_of(plan)) {
    for (const Change& each : plan.changes) owners_.insert(to_lower(each.table.name));
    for (const Step& step : plan.steps) {
      for (const Object* each : {step.before, step.after}) {
        if (each != nullptr) owners_.insert(each->owner);
      }
    }
  }

  Script build(std::int64_t skip, bool is_script) && {
    Terms failures;
    for (const char* each : {kSchemaChanged, kRowsMissing, kMoreConflicts, kRanBefore}) {
      failures.push_back(sql::quoted_name(each) + " NOT NULL DEFAULT 1");
    }
    add("CREATE TEMP TABLE {} ({})", checks_, listed(failures));
    check_schema();
    check_staged_rows();
    if (is_script) check_keyless_rows();
    append(rules_.statements());
    check_conflicts(skip);
    if (!sequences_.empty()) {
      add("CREATE TEMP TABLE {} {}", counters_,
          now_.has_sequences() ? "AS SELECT * FROM main.sqlite_sequence" : "(name, seq)");
    }
    for (const Change& each : plan_.changes) {
      if (!each.keeps_rows) continue;
      const std::string rowid = fmt::format(", {0} AS {0}", each.table.columns[0].name);
      add("CREATE TEMP TABLE {}_now AS SELECT *{} FROM {}", each.old_rows,
          each.table.has_hidden_rowid ? rowid : "", in_main(each.source));
    }
    change_tables();
    restore_sequences();
    create_other_objects();
    for (const std::string& name : plan_.rebuilt_indexes) {
      add("INSERT INTO {} ({}) VALUES ('rebuild')", in_main(name), sql::quoted_name(name));
    }
    add("SELECT count(*) AS skipped FROM {}", rules_.conflicts());
    append(rules_.drop_tables());
    add("DROP TABLE {}", checks_);
    for (const StagingTable& each : plan_.staging_tables()) add("DROP TABLE {}", each.name);
    return std::move(script_);
  }

  Script build_rehearsal() && {
    append(rules_.statements());
    add("DELETE FROM {}", rules_.conflicts());
    change_tables();
    return std::move(script_);
  }

 private:
  template <typename... Args>
  void add(fmt::format_string<Args...> format, Args&&... args) {
    script_.push_back(fmt::format(format, std::forward<Args>(args)...));
  }
  void append(const Script& more) { script_.insert(script_.end(), more.begin(), more.end()); }
  void check(const char* failure, const Terms& conditions) {
    add(R"(INSERT INTO {} ("{}") VALUES (nullif({}, 0)))", checks_, failure,
        conjunction(conditions));
  }

  // Covers each object that has the name of a changed table in its text, or that of its parents, or
  // of its descendants if its keys may mean other rows afterwards. Other parts of the schema may
  // change meanwhile.
  void check_schema() {
    Names names = owners_;
    for (const Change& change : plan_.changes) {
      for (const ForeignKey& link : change.table.foreign_keys) names.insert(link.parent);
      if (change.may_replace_rows || change.kind == Change::Kind::kDrop) {
        names.merge(now_.descendants_of(change.table.name));
      }
    }
    for (const std::string& each : plan_.rebuilt_indexes) names.insert(to_lower(each));
    Terms is_unrelated;
    for (const std::string& each : names) {
      // A quote in a name may be doubled in a definition.
      is_unrelated.push_back(fmt::format("NOT instr(lower(sql), {})",
                                         quoted_text(each.substr(0, each.find_first_of("\"'`")))));
    }
    const auto digest = [&is_unrelated](const std::string& schema) {
      return fmt::format(
          "SELECT hex(group_concat(sql, ';')) FROM (SELECT sql FROM {} WHERE NOT {} AND "
          "tbl_name NOT GLOB 'sqlite_*' AND tbl_name NOT GLOB '_rqlite_undo_*' ORDER BY type, "
          "name)",
          schema, conjunction(is_unrelated));
    };
    Terms tests;
    if (Cursor seen = now_.query(digest(plan_.seen_schema())); seen.next()) {
      tests.push_back(fmt::format("({}) = '{}'", digest("main.sqlite_schema"), seen.text(0)));
    }
    for (const Step& step : plan_.steps) {
      if (step.object().type != "pragma") continue;
      tests.push_back(fmt::format("(SELECT 'PRAGMA {0} = ' || {0} FROM pragma_{0}()) = '{1}'",
                                  step.after->name, step.after->sql));
    }
    check(kSchemaChanged, tests);
  }

  // The load of a backup could bring back staging tables that are only half full.
  void check_staged_rows() {
    Terms tests;
    for (const StagingTable& each : plan_.staging_tables()) {
      const std::string count = "SELECT count(*) FROM " + each.name;
      tests.push_back(fmt::format("({}) = {}", count, now_.number(count)));
    }
    check(kRowsMissing, tests);
  }

  void check_keyless_rows() {
    for (const Change& each : plan_.changes) {
      if (each.kind != Change::Kind::kRows || !each.is_keyless) continue;
      if (each.restores > 0) check_count_of_rows_like(each, each.old_rows);
      if (each.removes > 0) check_count_of_rows_like(each, each.new_rows);
    }
  }

  void check_count_of_rows_like(const Change& change, const std::string& staged_rows) {
    Columns columns = change.values();
    std::erase_if(columns, [&](std::size_t i) { return change.table.columns[i].is_generated; });
    const Terms wanted = staged("s", columns);
    const Terms values = named("t", change.table, columns);
    Terms tests;
    for (std::size_t i = 0; i < columns.size(); i++) {
      tests.push_back(fmt::format("{} IS +{}", wanted[i], values[i]));
    }
    const std::string count =
        fmt::format("SELECT count(*) FROM {} t WHERE (SELECT 1 FROM {} s WHERE {})",
                    in_main(change.table.name), staged_rows, conjunction(tests));
    script_.push_back(
        index_of_staged_rows(staged_rows, {columns, Terms(columns.size(), "binary")}));
    now_.execute(script_.back());
    check(kRanBefore, {fmt::format("({}) = {}", count, now_.number(count))});
  }

  void check_conflicts(std::int64_t skip) {
    Terms tests{fmt::format("(SELECT count(*) FROM {}) <= {}", rules_.conflicts(),
                            skip - plan_.skipped_count())};
    for (const Change& each : plan_.changes) {
      if (plan_.is_all_or_nothing(each) || each.may_need_realigning()) {
        tests.push_back(rules_.allow_all_of(each));
      }
    }
    check(kMoreConflicts, tests);
  }

  void change_tables() {
    drop_objects();
    create_tables();
    const std::vector<Object> triggers = index_triggers(plan_);
    for (const Object& each : triggers) script_.push_back(each.sql);
    for (const Change& each : plan_.changes) add_row_statements(plan_, rules_, each, script_);
    for (const Object& each : triggers) add("DROP TRIGGER {}", in_main(each.name));
  }

  // Triggers must not fire, because their effects are a part of the difference.
  void drop_objects() {
    for (const Object& each : now_.objects()) {
      if (each.is_trigger() && owners_.contains(each.owner))
        add("DROP TRIGGER {}", in_main(each.name));
    }
    for (const std::string type : {"INDEX", "VIEW", "TABLE"}) {
      for (const Step& step : plan_.steps) {
        if (step.after == nullptr || step.after->type != to_lower(type)) continue;
        add("DROP {} {}", type, in_main(step.after->name));
      }
    }
  }

  void create_tables() {
    // A virtual table may read the columns of another table or of a view.
    for (const bool is_virtual : {false, true}) {
      for (const Step& step : plan_.steps) {
        if (step.before == nullptr || !step.before->is_owner()) continue;
        const Table* table = plan_.states.before.table(step.before->name);
        if (is_virtual != (table != nullptr && !table->module.empty())) continue;
        script_.push_back(step.before->sql);
        if (is_virtual && table->module == "fts5") configure_fts5(table->name);
      }
    }
    for (const Change& change : plan_.changes) {
      if (change.kind != Change::Kind::kCopy) continue;
      Terms columns;
      for (const std::size_t each : change.table.visible()) {
        const Column& column = change.table.columns[each];
        columns.push_back(sql::quoted_name(column.name) +
                          (column.type.empty() ? "" : " " + sql::quoted_name(column.type)));
      }
      add("CREATE TABLE {} ({})", in_main(change.table.name), listed(columns));
    }
  }

  void configure_fts5(const std::string& name) {
    Cursor settings = plan_.states.before.query(fmt::format(
        "SELECT quote(k), quote(v) FROM {} WHERE k <> 'version'", in_main(name + "_config")));
    while (settings.next()) {
      add("INSERT INTO {} ({}, rank) VALUES ({}, {})", in_main(name), sql::quoted_name(name),
          settings.text(0), settings.text(1));
    }
  }

  // A counter goes back only if no later write has moved it, and no row was skipped.
  void restore_sequences() {
    for (const auto& [name, sequence] : sequences_) {
      add("DELETE FROM main.sqlite_sequence WHERE name = {}", quoted_text(name));
      add("INSERT INTO main.sqlite_sequence SELECT {0}, CASE WHEN was IS {2} AND NOT EXISTS "
          "(SELECT 1 FROM {4}) THEN {1} ELSE coalesce(max(was, {1}), was, {1}) END AS wanted "
          "FROM (SELECT max(seq) AS was FROM {3} WHERE name = {0}) WHERE wanted IS NOT NULL",
          quoted_text(name), sequence.before, sequence.after, counters_, rules_.conflicts());
    }
    if (!sequences_.empty()) add("DROP TABLE {}", counters_);
  }

  // Whether the undo drops this present object only to create it again.
  [[nodiscard]] bool is_suspended(const Object& object) const {
    if (plan_.step(object.type, object.name) != nullptr) return false;
    return object.is_trigger()
               ? owners_.contains(object.owner)
               : object.type == "index" && plan_.step("table", object.owner) != nullptr;
  }

  // Triggers fire by the order of their creation. It stays, unless the write has changed some.
  void create_other_objects() {
    const State& before = plan_.states.before;
    Names reordered;
    for (const Step& step : plan_.steps) {
      if (step.before != nullptr && step.before->is_trigger()) reordered.insert(step.before->owner);
    }
    const auto has_old_place = [&](const Object& each) {
      return reordered.contains(each.owner) && before.has(each) && now_.has(each);
    };
    for (const Object& each : before.objects()) {
      const Step* step = plan_.step(each.type, each.name);
      const bool is_restored = step != nullptr && step->before != nullptr && !each.is_owner();
      if (is_restored || (is_suspended(each) && has_old_place(each))) script_.push_back(each.sql);
    }
    for (const Object& each : now_.objects()) {
      if (is_suspended(each) && !has_old_place(each)) script_.push_back(each.sql);
    }
  }

  const Plan& plan_;
  const Rules& rules_;
  State& now_;
  const std::string checks_;
  const std::string counters_;
  const std::map<std::string, Sequence> sequences_;
  Names owners_;  // whose rows or objects change
  Script script_;
};

}  // namespace

Script final_transaction(const Plan& plan, const Rules& rules, std::int64_t skip) {
  return Transaction(plan, rules).build(skip, /*is_script=*/false);
}

Script final_transaction_of_script(const Plan& plan, const Rules& rules, std::int64_t skip) {
  return Transaction(plan, rules).build(skip, /*is_script=*/true);
}

Script rehearsed_changes(const Plan& plan, const Rules& rules) {
  return Transaction(plan, rules).build_rehearsal();
}

bool changes_more_than_rows(const Plan& plan) {
  const auto is_copy = [](const Change& each) { return each.kind == Change::Kind::kCopy; };
  return !plan.steps.empty() || std::ranges::any_of(plan.changes, is_copy) ||
         (plan.changes.empty() && !(sequences_of(plan).empty() && plan.rebuilt_indexes.empty()));
}

std::string explain_failure(const std::string& error) {
  for (const char* each : {kSchemaChanged, kRowsMissing, kMoreConflicts}) {
    if (error.ends_with(each)) return each;
  }
  return error;
}

}  // namespace rqlite::undo
