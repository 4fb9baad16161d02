#include "services/undo/live_store.h"

#include <chrono>
#include <utility>

#include "common/base/check.h"
#include "services/history/awaiting.h"
#include "services/undo/database.h"
#include "storage/command/request.h"
#include "storage/replica/store.h"

namespace rqlite::undo {
namespace {

// For the earlier writes, while later ones are held.
constexpr std::chrono::seconds kHoldTimeout(10);

}  // namespace

LiveStore::LiveStore(replica::Store& store, command::User user, history::Service::Context& job,
                     const Clock& clock)
    : store_(store),
      user_(std::move(user)),
      progress_(job.progress()),
      recorder_(job.recorder()),
      clock_(clock),
      term_start_(store.view().term_start()) {}

Status LiveStore::begin_writing() {
  RETURN_IF_ERROR(progress_.update("waiting for earlier writes", 0, 0));
  const auto applied = history::await_value<Result<replica::Applied>>(
      progress_, clock_,
      [this](auto then) { store_.database().write({}, replica::on_outcome(then)); });
  return applied ? status_of_preparation(applied->status()) : progress_.check();
}

Status LiveStore::hold_writes() {
  auto hold = history::await_value<Result<replica::WriteGate::Hold>>(
      progress_, clock_, [this](auto then) { store_.database().hold_writes(then); },
      clock_.now() + kHoldTimeout);
  if (!hold) {
    RETURN_IF_ERROR(progress_.check());
    return {Code::kUnavailable, "earlier writes take too long"};
  }
  if (hold->ok()) hold_ = **std::move(hold);
  return status_of_preparation(hold->status());
}

Status LiveStore::open_reader(std::function<void()> cut_off) {
  auto taken = history::await_value<Result<execution::ReaderPool::Reader>>(
      progress_, clock_, [this](auto then) { store_.database().on_reader(then); });
  RETURN_IF_ERROR(taken ? taken->status() : progress_.check());
  reader_.emplace(**std::move(taken));
  reader_->on_stuck(std::move(cut_off));
  // After a setting that is prepared like a client's, the pool closes the connection, which deletes
  // its temporary tables. The main file stays read-only.
  Attempt attempt(progress_);
  Database database(reader(), attempt);
  database.query("PRAGMA temp.cache_size = -8192").next();
  RETURN_IF_ERROR(attempt.status());
  CHECK(reader().session_changed());
  database.execute("PRAGMA query_only = OFF");
  return attempt.status();
}

Bytes LiveStore::encode(const std::vector<Statement>& statements) const {
  Bytes request;
  {
    command::RequestBuilder builder(request,
                                    {.transaction = true, .unified = true, .native = true});
    builder.set_session({.foreign_keys = false});
    builder.set_user(user_.view());
    for (const Statement& each : statements) {
      builder.begin_statement(each.sql);
      for (command::ValuesReader values(each.parameters.values); values.has_next();) {
        builder.add_value(values.next());
      }
    }
  }
  return request;
}

Result<Live::Written> LiveStore::write(const std::vector<Statement>& statements) {
  RETURN_IF_ERROR(progress_.check());
  if (store_.view().term_start() != term_start_)
    return Status(Code::kUnavailable, "the leader has changed");
  const auto applied =
      history::await_value<Result<replica::Applied>>(progress_, clock_, [&](auto then) {
        store_.database().write_first(encode(statements), std::move(hold_),
                                      replica::on_outcome(then));
      });
  if (!applied) return Status(Code::kUnknown, "cancelled while a write was under way");
  if (!applied->ok()) return applied->error();
  const command::RequestResult& result = (*applied)->results.front();
  if (!result.error.empty()) return invalid(result.error);
  Written written{(*applied)->index.value()};
  for (const command::StatementResult& each : result.statements) {
    if (!each.error.empty()) {
      // A statement that fails ends the transaction. This one has only lost its rows to the limit
      // that it shares with other requests.
      if (&each != &result.statements.back()) return Status(Code::kUnknown, each.error);
      return invalid(each.error);
    }
    if (!each.rows || each.rows->values.empty()) continue;
    written.value = command::ValuesReader(each.rows->values).next().integer;
  }
  return written;
}

Status LiveStore::claim_space(std::uint64_t bytes) {
  constexpr std::uint64_t kOrdinaryWriteBytes = 1 << 20;
  RETURN_IF_ERROR(recorder_.allow_undo(bytes));
  if (bytes <= kOrdinaryWriteBytes) return {};
  return status_of_preparation(write({{history::UndoClaims::statement_for(bytes)}}).status());
}

void LiveStore::clean_up(const std::vector<Statement>& statements) {
  // If this fails, the Sweeper does it.
  store_.database().write_request(encode(statements), {}, replica::on_done([](const Status&) {}));
}

}  // namespace rqlite::undo
