#include "services/undo/undo.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "services/history/entry.h"
#include "services/undo/commit/sender.h"
#include "services/undo/commit/transaction.h"
#include "services/undo/identity/adoptions.h"
#include "services/undo/identity/earlier_undos.h"
#include "services/undo/identity/migrated_keys.h"
#include "services/undo/identity/parents.h"
#include "services/undo/identity/realign.h"
#include "services/undo/identity/reused_ids.h"
#include "services/undo/plan/dropped_columns.h"
#include "services/undo/plan/rehearsal.h"
#include "services/undo/preview.h"

namespace rqlite::undo {

std::string name_of(const history::WriteRange& range) {
  return range.first.to_string() + (range.first == range.last ? "" : "-" + range.last.to_string());
}

Undo::Undo(Options options, Past& past, Live& live, history::Progress& progress)
    : options_(std::move(options)),
      past_(past),
      live_(live),
      attempt_(progress),
      before_(past.before(), attempt_),
      after_(past.after(), attempt_) {}

Result<Report> Undo::prepare() {
  // The plan and its copy of the schema must be of the same moment.
  Database(live_.reader(), attempt_).execute("BEGIN");
  now_.emplace(live_.reader(), attempt_);
  plan_.emplace(States{before_, after_, *now_}, staging_prefix(options_.random_number),
                options_.selection);
  now_->execute("COMMIT");
  ids_.emplace(plan_->states, past_, plan_->prefix, options_.range);

  const history::WriteId& first = options_.range.first;
  plan_->compare(read_undone(), first.request == 0
                                    ? fmt::format("_before_{}", first.index)
                                    : fmt::format("_before_{}_{}", first.index, first.request));
  follow_later_writes();

  now_->execute("BEGIN");
  do {
    mark_conflicts();
  } while (attempt_.ok() &&
           (realign_tables() || keep_later_rows(*plan_, *rules_) || give_up_migration()));
  if (attempt_.ok() && index_proofs_->decide(*rules_)) mark_conflicts();
  RETURN_IF_ERROR(attempt_.status());
  Report report = preview(*plan_, *rules_);
  now_->execute("COMMIT");
  RETURN_IF_ERROR(attempt_.status());
  conflicts_ = report.conflict_count;
  if (conflicts_ > 0 && !relies_on_history_) {
    RETURN_IF_ERROR(past_.read_later([this](const PastWrite& each) { undos_.add(each); }).status());
  }
  for (const Conflict& each : report.conflicts) {
    const auto* earlier = undos_.in_effect(each.table, options_.range);
    if (earlier != nullptr && name_of(earlier->of) == name_of(options_.range))
      report.undone_by = earlier->id.to_string();
  }
  partial_ = report.partial_count;
  return report;
}

WrittenTables Undo::read_undone() {
  WrittenTables written;
  now_->execute("BEGIN");
  attempt_.note(past_.read_undone([&](const PastWrite& write) {
    for (const auto& each : history::tables_of(write.effect)) written.all.insert(to_lower(each));
    ids_->add(write);
  }));
  ids_->settle();
  now_->execute("COMMIT");
  written.refilled = ids_->refilled();
  written.has_given = [this](const std::string& table, const sqlite::ValueView& id) {
    const Table* then = after_.table(table);
    return ids_->of_id(table, id).is_given_by_write ||
           (ids_->summary(table).is_unknown_in_write && then != nullptr && then->has_only_ids());
  };
  written.unreversed = rehearse(*plan_, written, past_);
  if (const auto* authors = past_.authors()) spare_other_users(*authors, written);
  return written;
}

void Undo::spare_other_users(const history::RowAuthors& authors, WrittenTables& written) {
  using Authors = history::RowAuthors;
  const auto refuse = [this](const std::string& why) {
    attempt_.note(invalid("cannot select a user: " + why + ". Select tables, or a shorter range"));
  };
  // VACUUM, which renumbers rows, also changes the schema's version.
  for (const char* each : {"schema_version", "user_version", "application_id"}) {
    const std::string pragma = fmt::format("PRAGMA {}", each);
    if (before_.number(pragma) != after_.number(pragma)) refuse("the range changes the schema");
  }
  for (const std::string& name : written.all) {
    if (authors.of_table(name) == Authors::kUser) continue;
    written.by_others.insert(name);
    if (written.refilled.contains(name) && !now_->children_of(name).empty())
      refuse("the range reuses ids of " + name);
    if (!authors.has_row_of_both(name)) continue;
    plan_->warnings.push_back("Other users wrote the same rows of " + name +
                              ". Those are not undone.");
  }
  written.selects = [this, &authors](Change& change, Row old_row, Row new_row) {
    if (change.kind == Change::Kind::kCopy) return true;
    const Table& table = change.table;
    const std::string name = to_lower(change.source);
    unsigned who = 0;
    for (const Row row : {old_row, new_row}) {
      if (row.empty()) continue;
      const std::int64_t rowid = row[table.key_is_rowid ? table.key.columns.front() : 0].integer;
      who |= authors.of_row(name, table.key_is_rowid || table.has_hidden_rowid ? rowid : 0);
    }
    if (who == Authors::kOthers) return false;
    // REPLACE changes a hidden rowid, so any row may be the one that both have written.
    if (who == Authors::kUser && (table.key_is_rowid || !authors.has_row_of_both(name)))
      return true;
    change.is_realigned = true;  // a keyless table has no row left to match
    now_->execute(fmt::format("INSERT INTO {} VALUES (0, {}, {})", plan_->notes().name,
                              change.last_id + 1,
                              plan_->reason("another user may have written the row")));
    return true;
  };
}

bool Undo::read_later(const Past::Visit& visit) {
  if (!attempt_.ok()) return true;
  // This transaction reads nothing of the live database, so it holds up no snapshot.
  now_->execute("BEGIN");
  const Result<bool> is_complete = past_.read_later([&](const PastWrite& write) {
    ids_->add(write);
    for (const auto& each : history::tables_of(write.effect)) index_proofs_->note_later_write(each);
    if (visit) visit(write);
  });
  ids_->settle();
  now_->execute("COMMIT");
  attempt_.note(is_complete.status());
  if (!is_complete.ok() || *is_complete) return true;
  ids_->add_gap();
  index_proofs_->note_gap();
  return false;
}

void Undo::follow_later_writes() {
  moved_keys_.emplace(*plan_, *ids_);
  const Names tables = tables_with_needed_ids(*plan_);
  ids_->follow_only(tables);
  index_proofs_.emplace(*plan_);
  relies_on_history_ =
      !tables.empty() || !moved_keys_->empty() || index_proofs_->needs_later_writes();
  if (!relies_on_history_ && std::ranges::none_of(plan_->changes, EarlierUndos::concerns)) return;
  if (!read_later([this](const PastWrite& write) { undos_.add(write); })) {
    plan_->warnings.emplace_back(
        "History has a load or a gap after this write. So it is unknown whether the write was "
        "undone before, and whether other rows have taken the ids of its rows.");
  }
  undos_.note_conflicts(*plan_, options_.range);
}

Script Undo::find_late_conflicts() {
  constexpr std::size_t kLateConflictsMax = 100'000;
  if (!relies_on_history_ && rules_->references().empty() && plan_->rebuilt_indexes.empty())
    return {};
  if (relies_on_history_) read_later(nullptr);  // so that little is left while other writes wait
  if (attempt_.ok()) attempt_.note(live_.hold_writes());
  if (relies_on_history_) read_later(nullptr);
  if (!index_proofs_->still_hold())
    attempt_.note(invalid("a write during the undo concerns a full-text index: try again"));
  const StagingTable late{plan_->prefix + "late", plan_->notes().definition};
  now_->execute("BEGIN; " + late.create(true));
  note_conflicts_from_past(late.name);
  note_lapsed_exemptions(*plan_, *ids_, *rules_, late.name);
  std::vector<std::int64_t> ids;
  for (Cursor each = now_->query(
           fmt::format("SELECT id FROM {} WHERE id NOT IN (SELECT id FROM {} WHERE rule = 0)",
                       late.name, plan_->notes().name));
       each.next();) {
    if (ids.size() == kLateConflictsMax) attempt_.note(invalid("there are many new conflicts"));
    ids.push_back(each.integer(0));
  }
  now_->execute("COMMIT");
  return rules_->add_conflicts(ids, plan_->reason("a write during the undo"));
}

void Undo::note_conflicts_from_past(const std::string& table) {
  if (!attempt_.ok()) return;
  Notes notes(*plan_, table);
  note_migrated_keys(*plan_, notes);
  note_reused_ids(*plan_, *ids_, notes);
  note_adoptions(*plan_, *ids_, notes);
  note_lost_parents(*plan_, *ids_, notes);
  moved_keys_->note_conflicts(*plan_, *ids_, notes);
}

void Undo::mark_conflicts() {
  const auto run = [this](const Script& script) {
    for (std::size_t i = 0; i < script.size(); i++) {
      attempt_.report("finding conflicts", i, script.size());
      now_->execute(script[i]);
    }
  };
  if (rules_) {
    run(rules_->drop_tables());
    now_->execute(fmt::format("DELETE FROM {} WHERE rule > 0", plan_->notes().name));
  }
  note_conflicts_from_past(plan_->notes().name);
  rules_.emplace(*plan_);
  run(rules_->statements());
  if (now_->number("SELECT 1 FROM " + rules_->conflicts()) == 0) return;
  if (!note_exemptions(*plan_, *ids_, *rules_)) return;
  run(rules_->drop_tables());
  run(rules_->statements());
}

bool Undo::realign_tables() {
  bool has_any = false;
  for (Change& each : plan_->changes) {
    if (!each.may_need_realigning() || now_->number("SELECT " + rules_->allow_all_of(each)) != 0)
      continue;
    realign(*plan_, each);
    has_any = true;
  }
  return has_any;
}

bool Undo::give_up_migration() {
  bool has_conflict = false;
  for (const Change& change : plan_->changes) {
    if (!plan_->is_all_or_nothing(change) ||
        now_->number("SELECT " + rules_->allow_all_of(change)) != 0)
      continue;
    has_conflict = true;
    std::string why = "later writes have added rows";
    Cursor first = now_->query(fmt::format("SELECT id, reason FROM {} WHERE {}",
                                           rules_->conflicts(), change.has_id("id")));
    if (first.next()) {
      const Conflict row = describe_conflict(*plan_, change, first.integer(0), first.integer(1));
      why = fmt::format("{} ({})", row.reason, row.key);
    }
    for (Step& step : plan_->steps) {
      if (&step == plan_->step("table", change.source) && step.conflict.empty())
        step.conflict = why;
    }
  }
  if (has_conflict) plan_->drop_conflicting_steps();
  return has_conflict;
}

Result<Undo::Outcome> Undo::apply() {
  if (conflicts_ > options_.skip) {
    return invalid(fmt::format("{0} conflict{1} with later writes; skip={0} undoes the rest",
                               conflicts_, conflicts_ == 1 ? "" : "s"));
  }
  std::int64_t rows = 0;
  for (const Change& each : plan_->changes) rows += each.rows();
  if (rows + plan_->skipped_count() == conflicts_ - partial_ && !changes_more_than_rows(*plan_)) {
    return Outcome{std::nullopt, 0, conflicts_};
  }
  const Result<Live::Written> written = send(
      *plan_, final_transaction(*plan_, *rules_, options_.skip),
      [this] { return find_late_conflicts(); }, name_of(options_.range), options_.batch_bytes,
      live_);
  live_.release_writes();
  if (!written.ok()) return Status(written.error().code(), explain_failure(written.error().text()));
  return Outcome{written->index, rows - written->value + std::min(partial_, written->value),
                 written->value + plan_->skipped_count()};
}

Status Undo::write_script(const sqlite::TextSink& sink) {
  return write_as_text(*plan_, final_transaction_of_script(*plan_, *rules_, options_.skip),
                       name_of(options_.range), sink);
}

}  // namespace rqlite::undo
