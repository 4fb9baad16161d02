#include "storage/execution/preflight.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "storage/command/request.h"
#include "storage/execution/user_scope.h"

namespace rqlite::execution {

Result<std::optional<std::uint64_t>> Preflight::count_in_time(BytesView request,
                                                              const command::Header& header,
                                                              const std::function<bool()>& expired,
                                                              Nanos at_most) {
  if (expired()) return Status(Code::kDeadline, "context deadline exceeded");
  RETURN_IF_ERROR(writer_.set_up_for(header));
  if (!runner_.runs_in_transaction(request)) {
    return Status(Code::kInvalid,
                  "db_timeout needs statements that run in a transaction, each on its own");
  }
  std::optional<std::uint64_t> count;
  runner_.set_purpose(Purpose::kTiming);
  const Status status =
      run(request, header, expired, at_most, Mode::kInTransaction, [&](const Run& done) {
        if (!done.timed_out) return done.trouble;
        // A replayed request has no results of statements, and fails as a whole.
        count = std::max<std::uint64_t>(done.result.statements.size(), 1) - 1;
        return Status();
      });
  if (!status.ok()) return status;
  return count;
}

bool Preflight::has_loop(BytesView request, const command::Header& header, Loops loops) {
  if (!writer_.set_up_for(header).ok()) return true;
  writer_.connection().meter().start(header.budget);  // which limits preparing
  // To prepare a PRAGMA would run it.
  if (!runner_.runs_in_transaction(request)) return true;
  command::RequestReader reader(request);
  const UserScope user(writer_.connection(), writer_.cache(), reader.user());
  while (reader.next_text()) {
    sqlite::StatementCache::Entry* cached = writer_.cache().find(reader.sql());
    sqlite::Statement uncached;
    sqlite::Statement& statement = cached != nullptr ? cached->statement : uncached;
    if (!statement.has_value()) {
      sqlite::Error error;
      std::string_view sql = reader.sql();
      statement = writer_.connection().prepare(sql, cached != nullptr, error);
      if (!error.ok()) return true;
    }
    if (!statement.has_value() || (loops == Loops::kOfWrites && statement.is_read_only())) continue;
    if (statement.has_loop()) return true;
  }
  return false;
}

Status Preflight::check_fit(BytesView request, command::Header& header,
                            const std::function<bool()>& cancelled, const SpareBytes& spare_bytes) {
  Status fit = check_once(request, header, cancelled, spare_bytes);
  if (!std::exchange(has_failed_by_estimate_, false) || !writer_.is_open()) return fit;
  command::Header unestimated = header;
  unestimated.budget = header.budget.without_estimates();
  runner_.abandon();
  fit = check_once(request, unestimated, cancelled, spare_bytes);
  if (fit.code() != Code::kDiskFull) {
    const std::uint64_t budget = header.budget.disk_bytes;
    header.budget.rewritten_bytes = std::min(
        header.budget.rewritten_bytes, budget - std::min(budget, counted_bytes_ + spare_bytes_));
    header.budget.database_bytes = 0;
  }
  return fit;
}

Status Preflight::measure(BytesView request, command::Header& header,
                          const std::function<bool()>& cancelled, const SpareBytes& spare_bytes) {
  header.budget = header.budget.for_measuring();
  if (header.is_tentative) header.spare_bytes = 0;
  Status fit = check_once(request, header, cancelled, spare_bytes);
  header.budget.disk_bytes = counted_bytes_ + spare_bytes_ + 1;  // 0 would mean no limit
  if (header.is_tentative) header.spare_bytes = spare_bytes_;
  return fit;
}

Status Preflight::check_once(BytesView request, const command::Header& header,
                             const std::function<bool()>& cancelled,
                             const SpareBytes& spare_bytes) {
  RETURN_IF_ERROR(writer_.set_up_for(header));
  runner_.set_purpose(Purpose::kTrial);
  // As on the members: in a group if possible, and otherwise once more, alone.
  bool must_run_alone = header.spare_bytes || !runner_.is_groupable(request);
  const auto fit_in = [&](Mode mode) {
    return run(request, header, cancelled, Nanos::max(), mode, [&](const Run& done) {
      must_run_alone = done.must_run_alone;
      return done.timed_out ? Status() : fit_of(done, spare_bytes);
    });
  };
  const Status in_group = must_run_alone ? Status() : fit_in(Mode::kInTransaction);
  if (!must_run_alone || (!in_group.ok() && in_group.code() != Code::kTooLarge)) return in_group;
  // A statement that has exceeded its budget does not run again.
  const Status alone = fit_in(Mode::kAlone);
  return alone.ok() ? in_group : alone;
}

Status Preflight::fit_of(const Run& run, const SpareBytes& spare_bytes) {
  sqlite::Connection& connection = writer_.connection();
  const sqlite::Meter& meter = connection.meter();
  if (writer_.is_long_request())
    return {Code::kDeadline, "the request is too long for a preflight"};
  // The disk comes first, because the members store a part of a request that exceeds another limit.
  if (meter.exceeded() == sqlite::Meter::Limit::kDisk) {
    has_failed_by_estimate_ = meter.exceeded_by_estimate();
    return {Code::kDiskFull, meter.excess().text};
  }
  if (run.trouble.code() == Code::kDiskFull) return {Code::kDiskFull, "disk is full"};
  RETURN_IF_ERROR(run.trouble);
  if (!connection.is_autocommit())
    RETURN_IF_ERROR(sqlite::status_of(connection.write_out(), "apply"));
  const Result<std::uint64_t> bytes = connection.database_bytes();
  if (!bytes.ok()) return bytes.error();
  const std::optional<std::uint64_t> spare =
      spare_bytes(*bytes - std::min(*bytes, run.bytes_before));
  if (!spare) return {Code::kDiskFull, "disk is full"};
  counted_bytes_ = meter.disk_bytes_peak();
  spare_bytes_ = *spare;
  if (!meter.excess().ok()) return {Code::kTooLarge, meter.excess().text};
  const auto& results = run.result.statements;
  const auto too_big =
      std::ranges::find(results, sqlite::kTooBigError, &command::StatementResult::codes);
  return too_big == results.end() ? Status() : Status(Code::kTooLarge, too_big->error);
}

Status Preflight::run(BytesView request, const command::Header& header,
                      const std::function<bool()>& expired, Nanos at_most, Mode mode,
                      const std::function<Status(const Run&)>& inspect) {
  // Reading the schema is not a part of any statement.
  RETURN_IF_ERROR(sqlite::status_of(writer_.connection().refresh_schema(), "apply"));
  const Result<std::uint64_t> bytes = writer_.connection().database_bytes();
  if (!bytes.ok()) return bytes.error();
  RETURN_IF_ERROR(writer_.hold_commits());
  const Result<Writer::Mark> mark = writer_.mark();
  if (!mark.ok()) return mark.error();
  Run run;
  run.bytes_before = *bytes;
  if (mode == Mode::kInTransaction) {
    run.trouble = sqlite::status_of(writer_.connection().execute_prepared("BEGIN"), "apply");
  }
  if (run.trouble.ok()) {
    writer_.begin_entry(header);
    runner_.watch([&] { return run.timed_out = run.timed_out || expired(); }, at_most);
    writer_.running().begin(0, 1, request);
    if (mode == Mode::kAlone) {
      run.trouble = runner_.run_alone(request, run.result);
    } else {
      const RequestRunner::Outcome outcome = runner_.run_in_group(request, run.result);
      if (outcome == RequestRunner::Outcome::kTrouble) run.trouble = runner_.trouble();
      run.must_run_alone = outcome == RequestRunner::Outcome::kUngroup;
    }
    writer_.running().end();
    runner_.watch(nullptr);
  }
  // The time may have run out during a step.
  run.timed_out = run.timed_out || (!run.trouble.ok() && expired());
  const Status inspected = inspect(run);
  if (const Status undone = writer_.put_back(*mark); !undone.ok()) {
    writer_.close();
    return undone;
  }
  RETURN_IF_ERROR(writer_.publish());  // nothing is pending any more
  return inspected;
}

}  // namespace rqlite::execution
