#include "services/undo/undo.h"

#include <fmt/format.h>

#include <utility>

#include "services/undo/later_writes.h"
#include "services/undo/parents.h"
#include "services/undo/preview.h"
#include "services/undo/realign.h"
#include "services/undo/sender.h"
#include "services/undo/transaction.h"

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
                options_.selection, past_.written());
  now_->execute("COMMIT");

  const history::WriteId& first = options_.range.first;
  plan_->compare(first.request == 0 ? fmt::format("_before_{}", first.index)
                                    : fmt::format("_before_{}_{}", first.index, first.request));
  note_later_writes(*plan_, past_);

  now_->execute("BEGIN");
  do {
    mark_conflicts();
  } while (attempt_.ok() && (realign_tables() || give_up_migration()));
  RETURN_IF_ERROR(attempt_.status());
  Report report = preview(*plan_, *rules_);
  now_->execute("COMMIT");
  RETURN_IF_ERROR(attempt_.status());
  conflicts_ = report.conflict_count;
  return report;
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
  note_lost_parents(*plan_);
  rules_.emplace(*plan_);
  run(rules_->statements());
  if (now_->number("SELECT 1 FROM " + rules_->conflicts()) == 0) return;
  if (!note_exemptions(*plan_, *rules_)) return;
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
  if (rows + plan_->skipped_count() == conflicts_ && !changes_more_than_rows(*plan_)) {
    return Outcome{std::nullopt, 0, conflicts_};
  }
  const Result<Live::Written> written =
      send(*plan_, final_transaction(*plan_, *rules_, options_.skip), name_of(options_.range),
           options_.batch_bytes, live_);
  if (!written.ok()) return Status(written.error().code(), explain_failure(written.error().text()));
  return Outcome{written->index, rows - written->value, written->value + plan_->skipped_count()};
}

Status Undo::write_script(const sqlite::TextSink& sink) {
  return write_as_text(*plan_, final_transaction(*plan_, *rules_, options_.skip),
                       name_of(options_.range), sink);
}

}  // namespace rqlite::undo
