#include "services/undo/plan/rehearsal.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/undo/commit/transaction.h"
#include "services/undo/plan/full_text.h"
#include "services/undo/plan/rules.h"
#include "services/undo/plan/trigger_text.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {
namespace {

std::uint64_t digest_of_rows(State& state, const std::string& query) {
  std::uint64_t sum = 0;
  for (Cursor each = state.query(query); each.next();) {
    sum += static_cast<std::uint64_t>(hash_of(each.row()));
  }
  return sum;
}

// Otherwise the index chooses new rowids, which mean nothing.
bool triggers_name_rowids(const State& state, const Object& index) {
  return std::ranges::any_of(triggers_of(state, index), [&index](const Object* trigger) {
    const std::string text = TriggerText(*trigger).only_for({index.owner});
    sql::Scanner scanner(text);
    std::string_view last;
    for (auto word = scanner.next(); !word.empty(); last = std::exchange(word, scanner.next())) {
      if (last != "." && is_one_of(sql::unquoted(word), {"rowid", "docid", "oid", "_rowid_"})) {
        return true;
      }
    }
    return false;
  });
}

// Covers the rows of an index. If it stores none, covers its documents' ids and how often each term
// occurs: to list each occurrence would take as long as a rebuild.
std::uint64_t digest_of(State& state, const Object& index, const Plan& plan) {
  const std::string& prefix = plan.prefix;
  const Table& table = *state.table(index.name);
  if (table.has_rows()) {
    const char* rowid = triggers_name_rowids(plan.states.after, index) ? "rowid, " : "";
    return digest_of_rows(state, fmt::format("SELECT {}* FROM {}", rowid, in_main(index.name)));
  }
  const bool is_fts5 = table.module == "fts5";
  state.execute(fmt::format(
      "PRAGMA query_only = OFF; CREATE VIRTUAL TABLE temp.{}terms USING {}(main, {}{})", prefix,
      is_fts5 ? "fts5vocab" : "fts4aux", sqlite::quoted_text(index.name), is_fts5 ? ", col" : ""));
  const std::string ids = "SELECT rowid FROM " + in_main(index.name + "_docsize");
  const std::uint64_t sum = digest_of_rows(state, fmt::format("SELECT * FROM {}terms", prefix)) +
                            (state.compiles(ids) ? digest_of_rows(state, ids) : 0);
  state.execute(fmt::format("DROP TABLE {}terms", prefix));
  return sum;
}

}  // namespace

Names rehearse(const Plan& plan, const WrittenTables& written, Past& past) {
  const auto& [before, after, now] = plan.states;
  const auto is_undone = [&](const std::string& table) {
    return written.all.contains(table) && plan.selection.has(table);
  };
  Names unreversed;
  std::vector<const Object*> triggered;
  for (const Object& index : after.objects()) {
    if (!is_full_text(after, index) || !before.has(index)) continue;
    const bool has_trigger = std::ranges::any_of(
        triggers_of(after, index), [&](const Object* each) { return is_undone(each->owner); });
    if (has_trigger) triggered.push_back(&index);
    if (has_trigger || written.all.contains(index.owner)) unreversed.insert(index.owner);
  }
  if (triggered.empty() || !now.attempt().ok()) return unreversed;
  const auto connection = past.open_scratch();
  now.attempt().note(connection.status());
  if (!connection.ok()) return unreversed;

  // A trigger that fails here reverses nothing, and need not end the undo.
  Attempt attempt(now.attempt().progress());
  State scratch(**connection, attempt);
  Plan trial({before, after, scratch}, plan.prefix, plan.selection);
  trial.compare(written, "_" + plan.prefix);
  const Rules rules(trial);
  scratch.execute("BEGIN");
  for (const std::string& each : rehearsed_changes(trial, rules)) scratch.execute(each);
  // An index writes its pending terms at a savepoint.
  scratch.execute("SAVEPOINT flushed");
  for (const Object* index : triggered) {
    if (digest_of(scratch, *index, plan) == digest_of(before, *index, plan) && attempt.ok()) {
      unreversed.erase(index->owner);
    }
  }
  // That would say nothing about the triggers.
  if (attempt.status().code() == Code::kDiskFull) now.attempt().note(attempt.status());
  return unreversed;
}

}  // namespace rqlite::undo
