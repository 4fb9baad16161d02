#include "storage/execution/group_apply.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/sql/shape.h"
#include "storage/command/effect.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::execution {
namespace {

void add_to(DatabaseCounts& counts, const command::RequestFlags& flags,
            const command::RequestResult& result) {
  (flags.unified ? counts.requests : counts.executions) += result.statements.size();
  for (const command::StatementResult& each : result.statements) {
    const bool reads = flags.unified && each.rows;
    if (!flags.unified && each.rows) counts.executions_with_rows++;
    if (!each.error.empty()) (reads ? counts.query_errors : counts.execution_errors)++;
  }
  if (flags.transaction) {
    (flags.unified ? counts.request_transactions : counts.execute_transactions)++;
  }
}

void note_first_shared_error(const command::RequestResult& result, RequestEffect& effect) {
  constexpr std::size_t kMessageBytesMax = 256;
  const auto note = [&effect](int code, BytesView text) {
    effect.error = static_cast<std::uint32_t>(code == 0 ? sqlite::kGenericError.extended : code);
    effect.message = one_line(text, kMessageBytesMax);
  };
  for (const command::StatementResult& each : result.statements) {
    if (!each.error.empty() && !each.is_local) return note(each.codes.extended, each.error);
  }
  if (!result.error.empty()) return note(0, result.error);
  effect.error = 0;
  effect.message.clear();
}

// No rollback removes the file of a VACUUM INTO, and a second run would find it there.
bool must_not_be_tried(const command::Header& entry, BytesView request) {
  if (entry.first_steps == 0 && (!entry.is_tentative || entry.spare_bytes)) return false;
  for (command::RequestReader reader(request); reader.next_text();) {
    // Only some members run such a text alone, and ask.
    if (sqlite::is_groupable(sql::shape_of(reader.sql()))) continue;
    if (!sqlite::check_text(reader.sql()).copies.empty()) return true;
  }
  return false;
}

}  // namespace

void GroupApply::start(std::vector<Work> work, bool with_effects, More more) {
  CHECK(next_ == items_.size());
  work_ = std::move(work);
  more_ = std::move(more);
  has_no_more_ = false;
  with_effects_ = with_effects;
  written_bytes_before_ = writer_.written_bytes_max();
  items_.clear();
  next_ = 0;
  long_item_ = SIZE_MAX;
  result_bytes_ = committed_result_bytes_ = 0;
  runner_.abandon();
  writer_.summarize(with_effects);
  for (std::size_t i = 0; i < work_.size(); i++) add_items(i);
}

void GroupApply::add_items(std::size_t work) {
  Work& entry = work_[work];
  const std::size_t requests = entry.command.requests.size();
  entry.results.resize(requests);
  if (with_effects_) entry.effects.resize(requests);
  const bool begins = !entry.continues;
  for (std::size_t i = 0; i < requests; i++) items_.push_back({work, i, begins && i == 0, true});
  if (requests == 0) items_.push_back({work, 0, begins, false});
}

bool GroupApply::has_item(std::size_t at) {
  if (at < items_.size()) return true;
  std::optional<Work> next = more_ && !has_no_more_ ? more_() : std::nullopt;
  has_no_more_ = !next;
  if (!next) return false;
  work_.push_back(*std::move(next));
  add_items(work_.size() - 1);
  return true;
}

void GroupApply::defer_rest() {
  CHECK(items_[next_].work + 1 == work_.size());
  work_.back().is_deferred = true;
  work_.back().results.resize(items_[next_].request);
  items_.resize(next_);
  more_ = nullptr;
}

std::vector<GroupApply::Work> GroupApply::take() {
  forget_changes();
  return std::exchange(work_, {});
}

void GroupApply::forget_changes() {
  committed_changes_ = 0;
  writer_.forget_captured_after(0);
}

void GroupApply::abandon() {
  CHECK(!is_open());
  forget_changes();
  work_.clear();
  more_ = nullptr;
  items_.clear();
  next_ = 0;
  runner_.abandon();
}

Status GroupApply::run(const std::function<bool()>& stays_open) {
  Status status;
  if (const std::optional<Group> group = std::exchange(open_group_, std::nullopt)) {
    has_no_more_ = false;
    status = continue_group(*group, SIZE_MAX, stays_open);
  } else if (ahead_) {
    status = take_over_run_ahead();
  } else {
    RETURN_IF_ERROR(writer_.hold_commits());
  }
  if (status.ok()) status = run_items(stays_open);
  if (!is_open()) {
    if (Status published = writer_.publish(); !published.ok()) status = std::move(published);
  }
  writer_.running().end();
  return status;
}

Result<RunAhead> GroupApply::run_ahead(const command::Command& entry, bool with_effects,
                                       const std::function<bool()>& must_stop) {
  CHECK(!ahead_ && next_ == items_.size());
  const BytesView request = entry.requests.front();
  RunAhead run;
  if (command::RequestResult known; answered_unrun(request, known)) return run;
  runner_.abandon();
  writer_.summarize(with_effects);
  RETURN_IF_ERROR(writer_.hold_commits());
  RETURN_IF_ERROR(writer_.set_up_for(entry.header));
  if (writer_.connection().session_changed()) RETURN_IF_ERROR(writer_.reconnect());
  const Result<std::uint64_t> bytes = writer_.connection().database_bytes();
  if (!bytes.ok()) return bytes.error();
  writer_.begin_entry(entry.header);
  const Result<Writer::Mark> mark = writer_.mark();
  if (!mark.ok()) return mark.error();
  ahead_ = {*mark, {}, with_effects};

  // A statement may swallow the interrupt, so only this says whether the run is whole.
  bool was_stopped = false;
  const auto stops = [&] {
    return was_stopped = was_stopped || must_stop() || writer_.running().is_interrupted();
  };
  writer_.running().begin(entry.header.index, 1, request, entry.header.is_open);
  runner_.watch(stops);  // also for steps that the meter does not count
  writer_.stop_while(stops);
  const Status status = run_as_members_do(entry.header, request);
  writer_.stop_while(nullptr);
  if (!writer_.is_open()) return status;
  runner_.watch(nullptr);
  SlowestStatements::of_process().count(runner_.take_attempts());

  run.steps = writer_.connection().meter().steps_as_first_attempt();
  if (was_stopped || (!status.ok() && stops())) {
    run.end = RunAhead::End::kStopped;
    run.statements = std::max<std::size_t>(ahead_->result.statements.size(), 1) - 1;
  } else {
    describe(status, *bytes, run);
  }
  if (run.end != RunAhead::End::kFinished) RETURN_IF_ERROR(undo_run_ahead());
  return run;
}

Status GroupApply::run_as_members_do(const command::Header& header, BytesView request) {
  if (options_.group_max > 0 && may_share_transaction(header, request)) {
    if (const std::optional<Status> end = run_in_transaction(header, request)) return *end;
    ahead_->result = {};
    runner_.abandon();
    RETURN_IF_ERROR(writer_.put_back(ahead_->mark));
  }
  return runner_.run_alone(request, ahead_->result);
}

std::optional<Status> GroupApply::run_in_transaction(const command::Header& header,
                                                     BytesView request) {
  using Limit = sqlite::Meter::Limit;
  using Outcome = RequestRunner::Outcome;
  sqlite::Connection& connection = writer_.connection();
  RETURN_IF_ERROR(sqlite::status_of(connection.execute_prepared("BEGIN"), "apply"));
  const Outcome outcome = runner_.run_in_group(request, ahead_->result);
  if (outcome == Outcome::kTrouble) {
    // Alone, its statements need no journal.
    if (header.is_open && runner_.trouble().code() == Code::kDiskFull) return std::nullopt;
    return runner_.trouble();
  }
  // Alone, it would exceed its budget again. Only an open entry may then keep its first statements.
  const Limit exceeded = connection.meter().exceeded();
  if (exceeded == Limit::kSteps || (exceeded != Limit::kNone && !header.is_open)) return Status();
  if (outcome != Outcome::kDone || exceeded != Limit::kNone) return std::nullopt;
  return sqlite::status_of(header.is_open ? writer_.commit() : connection.write_out(), "apply");
}

void GroupApply::describe(const Status& status, std::uint64_t bytes_before, RunAhead& run) {
  using Limit = sqlite::Meter::Limit;
  sqlite::Connection& connection = writer_.connection();
  const sqlite::Meter& meter = connection.meter();
  const Result<std::uint64_t> bytes = status.ok() ? connection.database_bytes() : status;
  if (!bytes.ok()) {
    const bool is_full = bytes.error().code() == Code::kDiskFull;
    run.end = is_full ? RunAhead::End::kDiskFull : RunAhead::End::kTrouble;
    run.error = bytes.error().text();
    return;
  }
  const bool is_out_of_steps = meter.exceeded() == Limit::kSteps && !ahead_->result.conflict;
  run.end = is_out_of_steps ? RunAhead::End::kOutOfSteps : RunAhead::End::kFinished;
  run.error = meter.excess().text;
  for (const command::StatementResult& each : ahead_->result.statements) {
    if (run.error.empty() && each.codes == sqlite::kTooBigError) run.error = each.error;
  }
  run.exceeds_disk_budget = meter.exceeded() == Limit::kDisk;
  run.adds_rows = meter.growth() > 0;
  run.file_growth = *bytes - std::min(*bytes, bytes_before);
  const Result<std::uint64_t> page_bytes = connection.page_bytes();
  run.wal_bytes = writer_.written_pages().size() * (page_bytes.ok() ? *page_bytes : 0);
  run.captured_bytes = writer_.captured() - ahead_->mark.captured;
}

Status GroupApply::undo_run_ahead() {
  if (!ahead_) return {};
  const Status status = writer_.put_back(std::exchange(ahead_, std::nullopt)->mark);
  writer_.running().end();
  if (status.ok()) return writer_.publish();  // nothing is pending any more
  if (writer_.is_open()) writer_.close();
  return {Code::kFailed, status.text()};
}

Status GroupApply::take_over_run_ahead() {
  const Item& item = items_[next_];
  command::RequestResult known;
  if (!item.has_request || answered_unrun(request_of(item), known) ||
      ahead_->with_effects != with_effects_) {
    RETURN_IF_ERROR(undo_run_ahead());
    return writer_.hold_commits();
  }
  Ahead ahead = *std::exchange(ahead_, std::nullopt);
  result_of(item) = std::move(ahead.result);
  RETURN_IF_ERROR(end_alone(ahead.mark));
  next_++;
  return {};
}

Status GroupApply::in_running_request(const Status& error) {
  const std::optional<RunningRequest::Report> request = writer_.running().report();
  return request ? Status(error.code(), error.text() + ", in request " + request->name()) : error;
}

Status GroupApply::run_items(const std::function<bool()>& stays_open) {
  while (!is_open() && has_item(next_)) {
    const Item& first = items_[next_];
    if (first.has_request) {
      RETURN_IF_ERROR(writer_.set_up_for(header_of(first)));
      // A higher level counts more as a change of the session.
      if (writer_.connection().session_changed()) RETURN_IF_ERROR(writer_.reconnect());
    }
    RETURN_IF_ERROR(is_groupable(first) ? run_group(SIZE_MAX, stays_open) : run_alone(next_ + 1));
  }
  return {};
}

void GroupApply::enter(const Item& item) {
  if (item.begins_entry) writer_.begin_entry(header_of(item));
  if (item.has_request) {
    writer_.running().begin(header_of(item).index, item.request + 1, request_of(item));
  }
}

BytesView GroupApply::request_of(const Item& item) const {
  return work_[item.work].command.requests[item.request];
}

command::RequestResult& GroupApply::result_of(const Item& item) {
  return work_[item.work].results[item.request];
}

bool GroupApply::is_groupable(const Item& item) {
  if (options_.group_max == 0) return false;
  if (!item.has_request) return true;
  return may_share_transaction(header_of(item), request_of(item));
}

bool GroupApply::may_share_transaction(const command::Header& header, BytesView request) {
  // Only a request that runs alone can be deferred.
  if (header.spare_bytes) return false;
  // A few commits cost less than the journals of large statements, or a second run alone.
  constexpr std::size_t kStatementsMin = 16;
  if (header.is_open) {
    const command::RequestReader reader(request);
    if (!command::long_writes_share_commit(header.level) || reader.flags().transaction ||
        reader.count_up_to(kStatementsMin) < kStatementsMin) {
      return false;
    }
  }
  return runner_.is_groupable(request);
}

Status GroupApply::run_group(std::size_t end, const std::function<bool()>& stays_open) {
  const Result<Writer::Mark> mark = writer_.mark();
  if (!mark.ok()) return mark.error();
  const sqlite::Error begun = writer_.connection().execute_prepared("BEGIN");
  if (!begun.ok()) return give_up(*mark, next_, sqlite::status_of(begun, "apply"));
  return continue_group({*mark, next_}, end, stays_open);
}

Status GroupApply::continue_group(Group group, std::size_t end,
                                  const std::function<bool()>& stays_open) {
  auto& [mark, at] = group;
  // run() has checked the first.
  while (at == next_ ||
         (at < end && at - next_ < options_.group_max && has_item(at) && fits(items_[at]))) {
    const Item& item = items_[at++];
    enter(item);
    if (!item.has_request || answered_unrun(request_of(item), result_of(item))) continue;
    RequestRunner::Outcome outcome = runner_.run_in_group(request_of(item), result_of(item));
    if (outcome != RequestRunner::Outcome::kTrouble && writer_.defers_request()) {
      if (writer_.is_long_request() && runner_.would_exceed_alone(request_of(item))) {
        long_item_ = at - 1;
      }
      runner_.abandon();  // so that the statement runs again, and exceeds the budget alone, too
      outcome = RequestRunner::Outcome::kUngroup;
    }
    switch (outcome) {
      case RequestRunner::Outcome::kDone:
        keep(item);
        limit_results(item);
        note_changes(item);
        break;
      case RequestRunner::Outcome::kTrouble:
        if (runner_.trouble().code() != Code::kDiskFull) {
          return give_up(mark, at, in_running_request(runner_.trouble()));
        }
        // Alone, its statements need no journal.
        [[fallthrough]];
      case RequestRunner::Outcome::kUngroup:
        RETURN_IF_ERROR(give_up(mark, at, {}));
        if (at - 1 > next_) RETURN_IF_ERROR(run_group(at - 1));
        return run_alone(at);
    }
  }
  if (at == items_.size() && has_no_more_ && stays_open && stays_open()) {
    open_group_ = group;
    return {};
  }
  const sqlite::Error committed = writer_.commit();
  if (!committed.ok()) {
    const Status error = sqlite::status_of(committed, "apply");
    const bool is_one_request = at - next_ == 1 && items_[next_].has_request;
    return give_up(mark, at, is_one_request ? in_running_request(error) : error);
  }
  commit_kept();
  next_ = at;
  return {};
}

bool GroupApply::answered_unrun(BytesView request, command::RequestResult& result) {
  const command::RequestReader reader(request);
  if (!reader.refusal().empty()) {
    result.error = reader.refusal();
    result.is_refused = command::has_detailed_outcomes(writer_.level());
    return true;
  }
  if (options_.purpose != Purpose::kApply) return false;
  std::optional<command::RequestResult> known = outcomes_.keys().find(reader);
  if (!known) return false;
  result = std::move(*known);
  return true;
}

void GroupApply::keep(const Item& item) {
  const command::RequestReader reader(request_of(item));
  const command::RequestResult& result = result_of(item);
  add_to(counts_, reader.flags(), result);
  if (std::vector<RequestEffect>& effects = work_[item.work].effects; !effects.empty()) {
    RequestEffect& effect = effects[item.request];
    effect.has_run = true;
    note_first_shared_error(result, effect);
    effect.is_void = command::effect_of(result) == command::Effect::kRolledBack ||
                     writer_.has_changed_nothing(effect.error != 0);
    effect.dropped_rows = writer_.summary().dropped_rows;
    effect.rows = writer_.summary().rows;
    effect.last_rowid = writer_.summary().last_rowid;
    effect.tables = writer_.summary().tables;
    effect.ids = writer_.summary().ids.encode(effect.last_rowid);
  }
  if (options_.purpose != Purpose::kApply && !options_.keeps_keys) return;
  // The client of a refused transaction tries again with the same key.
  if (reader.key().empty() || (reader.flags().replayed && !result.ok())) return;
  outcomes_.keys().add(reader, header_of(item), result);
}

void GroupApply::limit_results(const Item& item) {
  constexpr std::uint64_t kSmallBytes = 4096;
  command::RequestResult& result = result_of(item);
  std::uint64_t bytes = 0;
  for (const command::StatementResult& each : result.statements) bytes += each.bytes();
  // Members keep the result of a forwarded request, so it must not depend on the batch.
  if (bytes <= kSmallBytes || result_bytes_ + bytes <= header_of(item).budget.result_bytes() ||
      work_[item.work].command.origin) {
    result_bytes_ += bytes;
    return;
  }
  for (command::StatementResult& each : result.statements) {
    if (!each.rows || !each.error.empty()) continue;
    each = {.error =
                "the statement was executed, but the rows of other requests have the memory "
                "that its rows need",
            .is_local = true};
  }
}

void GroupApply::note_changes(const Item& item) {
  if (writer_.capture() == nullptr) return;
  captured_.emplace_back(item.work, writer_.captured());
}

void GroupApply::commit_kept() {
  for (const auto& [index, end] : std::exchange(captured_, {})) {
    // Those of one entry are next to each other.
    Work& work = work_[index];
    if (work.changes_begin == work.changes_end) work.changes_begin = committed_changes_;
    work.changes_end = committed_changes_ = end;
  }
  committed_result_bytes_ = result_bytes_;
  outcomes_.commit_keys();
  SlowestStatements::of_process().count(runner_.take_attempts());
  writer_.count(std::exchange(counts_, {}));
}

// Undoes the items before `end` that are not committed. Returns `why`, or the error of undoing it.
Status GroupApply::give_up(const Writer::Mark& mark, std::size_t end, const Status& why) {
  outcomes_.roll_back_keys();
  (void)runner_.take_attempts();
  // A text that has exceeded its budget may have committed a part, which has to run again.
  if (!why.ok()) runner_.abandon();
  counts_ = {};
  result_bytes_ = committed_result_bytes_;
  captured_.clear();
  for (std::size_t i = next_; i < end; i++) {
    const Item& item = items_[i];
    if (!item.has_request) continue;
    result_of(item) = {};
    if (!work_[item.work].effects.empty()) work_[item.work].effects[item.request] = {};
  }
  if (writer_.is_open()) RETURN_IF_ERROR(writer_.put_back(mark));
  return why;
}

void GroupApply::log_schema_changes(const Item& item) {
  const SchemaLog& noted = runner_.schema_log();
  if (noted.empty() || options_.purpose != Purpose::kApply) return;
  const std::int64_t version = writer_.connection().schema_version();
  const command::UserView user = command::RequestReader(request_of(item)).user();
  for (const std::string& line : noted.lines(user, header_of(item).index, version))
    log("store", "{}", line);
}

Status GroupApply::run_alone(std::size_t end) {
  while (next_ < end) {
    const Item& item = items_[next_];
    if (options_.reconnects && item.begins_entry) RETURN_IF_ERROR(writer_.reconnect());
    enter(item);
    if (item.has_request && !answered_unrun(request_of(item), result_of(item))) {
      const Result<Writer::Mark> mark = writer_.mark();
      if (!mark.ok()) return mark.error();
      const bool must_wait = next_ == long_item_ || writer_.defers_entry() ||
                             must_not_be_tried(header_of(item), request_of(item));
      const Status status =
          must_wait ? Status() : runner_.run_alone(request_of(item), result_of(item));
      if (must_wait || (status.ok() && writer_.defers_request())) {
        runner_.abandon();
        RETURN_IF_ERROR(give_up(*mark, next_ + 1, {}));
        defer_rest();
        return {};
      }
      if (!status.ok()) return give_up(*mark, next_ + 1, in_running_request(status));
      RETURN_IF_ERROR(end_alone(*mark));
    }
    next_++;
  }
  return {};
}

Status GroupApply::end_alone(const Writer::Mark& mark) {
  const Item& item = items_[next_];
  const Status status = runner_.end_request(request_of(item), mark, result_of(item));
  if (!status.ok()) return give_up(mark, next_ + 1, in_running_request(status));
  keep(item);
  limit_results(item);
  note_changes(item);
  commit_kept();
  log_schema_changes(item);
  return {};
}

}  // namespace rqlite::execution
