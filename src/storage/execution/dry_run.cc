#include "storage/execution/dry_run.h"

#include <algorithm>
#include <string_view>

#include "storage/command/request.h"

namespace rqlite::execution {

Result<std::optional<std::uint64_t>> DryRun::count_in_time(BytesView request,
                                                           const command::Header& header,
                                                           const std::function<bool()>& expired,
                                                           Nanos at_most) {
  if (expired()) return Status(Code::kDeadline, "context deadline exceeded");
  writer_.set_up_for(header);
  if (!runner_.runs_in_transaction(request)) {
    return Status(Code::kInvalid,
                  "db_timeout needs statements that run in a transaction, each on its own");
  }
  return run(request, header, expired, at_most, Changes::kStayInCache);
}

bool DryRun::has_loop(BytesView request, const command::Header& header, Loops loops) {
  writer_.set_up_for(header);
  writer_.connection().meter().start(header.budget);  // which limits preparing
  // To prepare a PRAGMA would run it.
  if (!runner_.runs_in_transaction(request)) return true;
  command::RequestReader reader(request);
  while (reader.next_sql()) {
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

Status DryRun::check_fit(BytesView request, const command::Header& header,
                         const std::function<bool()>& cancelled) {
  writer_.set_up_for(header);
  if (!runner_.runs_in_transaction(request)) return {};
  return run(request, header, cancelled, Nanos::max(), Changes::kGoToDisk).status();
}

Result<std::optional<std::uint64_t>> DryRun::run(BytesView request, const command::Header& header,
                                                 const std::function<bool()>& expired,
                                                 Nanos at_most, Changes changes) {
  sqlite::Connection& connection = writer_.connection();
  // Reading the schema is not a part of any statement.
  sqlite::Error error = connection.refresh_schema();
  if (error.ok()) error = connection.execute_prepared("BEGIN");
  if (!error.ok()) return sqlite::status_of(error, "apply");
  const Writer::Mark mark = writer_.mark();
  writer_.begin_entry(header);
  bool timed_out = false;
  runner_.watch([&] { return timed_out = timed_out || expired(); }, at_most);
  writer_.running().begin(0, 1, request);
  command::RequestResult result;
  const RequestRunner::Outcome outcome = runner_.run_in_group(request, result);
  writer_.running().end();
  runner_.watch(nullptr);
  // The time may have run out during a step.
  timed_out = timed_out || (outcome == RequestRunner::Outcome::kTrouble && expired());

  Status fit;
  if (changes == Changes::kGoToDisk && !timed_out) {
    if (connection.meter().exceeded() == sqlite::Meter::Limit::kDisk) {
      fit = {Code::kDiskFull, connection.meter().excess().text};
    } else if (connection.meter().exceeded() != sqlite::Meter::Limit::kNone) {
      fit = {Code::kTooLarge, connection.meter().excess().text};
    } else if (const auto too_big = std::ranges::find(result.statements, sqlite::kTooBigError,
                                                      &command::StatementResult::codes);
               too_big != result.statements.end()) {
      fit = {Code::kTooLarge, too_big->error};
    } else if (!connection.is_autocommit()) {
      fit = sqlite::status_of(connection.write_out(), "apply");
    }
  }
  RETURN_IF_ERROR(sqlite::status_of(connection.roll_back(), "roll back"));
  RETURN_IF_ERROR(writer_.put_back(mark));
  RETURN_IF_ERROR(fit);
  // A replayed request has no results of statements, and fails as a whole.
  if (timed_out) return std::optional(std::max<std::uint64_t>(result.statements.size(), 1) - 1);
  if (outcome == RequestRunner::Outcome::kTrouble) return runner_.trouble();
  // With kUngroup, nothing more can be learnt.
  return std::optional<std::uint64_t>();
}

}  // namespace rqlite::execution
