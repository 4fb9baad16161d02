#include "simulation/sim_tellers.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

#include "simulation/system_random.h"
#include "storage/command/request.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::simulation {
namespace {

using transactions::Call;
using transactions::Reply;
using transactions::State;

constexpr std::string_view kTakenId = "INSERT INTO savings VALUES(0, 1)";

struct PlannedStatement {
  bank::Statement statement;
  // The result of this earlier statement is added to the first value.
  std::optional<std::size_t> adds = std::nullopt;
};

// What a client is going to do in a transaction.
struct Plan {
  void add(std::string_view sql, std::vector<std::optional<std::int64_t>> values = {},
           std::optional<std::size_t> adds = std::nullopt) {
    statements.push_back({{std::string(sql), std::move(values)}, adds});
  }

  std::vector<PlannedStatement> statements;
  Call::End end = Call::End::kCommit;
  bool stores = false;  // if it commits
  bool reads_only = false;
};

void plan_transfer(Random& random, Plan& plan) {
  const std::array tables{"checking", "savings"};
  const auto any_account = [&random] {
    return static_cast<std::int64_t>(random.below(bank::kAccounts));
  };
  const std::array accounts{any_account(), any_account()};
  const std::int64_t amount = static_cast<std::int64_t>(random.below(41)) - 20;
  const std::array amounts{amount, -amount};
  if (random.chance(0.2)) {
    for (std::size_t i = 0; i < tables.size(); i++) {
      plan.add(fmt::format("UPDATE {} SET balance = balance + ? WHERE id = ?", tables[i]),
               {amounts[i], accounts[i]});
    }
    return;
  }
  const std::size_t reads = plan.statements.size();
  for (std::size_t i = 0; i < tables.size(); i++) {
    plan.add(fmt::format("SELECT balance FROM {} WHERE id = ?", tables[i]), {accounts[i]});
  }
  for (std::size_t i = 0; i < tables.size(); i++) {
    plan.add(fmt::format("UPDATE {} SET balance = ? WHERE id = ?", tables[i]),
             {amounts[i], accounts[i]}, reads + i);
  }
}

// Statements that leave nothing behind.
void plan_detour(Random& random, Plan& plan) {
  if (random.chance(0.2)) plan.add(bank::kSum);
  if (random.chance(0.05)) plan.add(kTakenId);
  if (!random.chance(0.05)) return;
  plan.add("SAVEPOINT s");
  plan.add("UPDATE checking SET balance = 0");
  plan.add("ROLLBACK TO s");
}

Plan plan_commit(Random& random, std::size_t number) {
  Plan plan;
  plan.stores = true;
  const auto sign = [&plan, number] {
    plan.add(bank::kSign, {std::nullopt, static_cast<std::int64_t>(number)});
  };
  const bool signs_first = random.chance(0.3);
  if (signs_first) sign();
  plan_detour(random, plan);
  plan_transfer(random, plan);
  plan_detour(random, plan);
  if (!signs_first) sign();
  return plan;
}

// An audit, perhaps after a transfer that is rolled back.
Plan plan_audit(Random& random) {
  Plan plan;
  plan.add(bank::kPlace);
  if (random.chance(0.3)) {
    plan_transfer(random, plan);
    plan.end = Call::End::kRollBack;
  } else {
    plan.reads_only = random.chance(0.7);
  }
  plan.add("SELECT balance FROM checking ORDER BY id");
  plan.add("SELECT balance FROM savings ORDER BY id");
  plan.add(bank::kSum);
  plan.add("SELECT * FROM commits ORDER BY id DESC LIMIT 2");
  return plan;
}

// A node that joins has none at first, nor has one that awaits its backup.
bool has_tables(const SimDatabase& database, const SimWorld& world) {
  return database.index() != raft::Index() && database.index().value() >= world.tables_index &&
         !database.awaits_backup();
}

// Its limits allow all plans, but its statements and its commits take the paths of a limited user.
command::User limited_teller() {
  using enum sqlite::Right;
  constexpr std::uint64_t kRowsMax = 20;
  return {"teller", sqlite::UserLimits::encode({{"checking", {kRead, kUpdate}},
                                                {"savings", {kRead, kInsert, kUpdate}},
                                                {"commits", {kRead, kInsert}}},
                                               kRowsMax)};
}

void add_statement(const bank::Statement& statement, command::RequestBuilder& to) {
  to.begin_statement(statement.sql);
  for (const std::optional<std::int64_t>& value : statement.values) {
    to.add_value(value ? sqlite::ValueView::of_integer(*value) : sqlite::ValueView::null());
  }
}

bank::StatementResult bank_result_of(const command::StatementResult& result) {
  bank::StatementResult seen{result.error, {}, result.rows_affected, result.last_insert_id};
  command::ValuesReader values(result.rows ? BytesView(result.rows->values) : BytesView());
  while (values.has_next()) seen.values.push_back(values.next().integer);
  return seen;
}

}  // namespace

// A client during one transaction.
struct SimTellers::Teller {
  [[nodiscard]] bool is_host_up() const { return host->runs() && host->life() == life; }

  std::size_t number = 0;
  SimNode* host = nullptr;
  std::uint64_t life = 0;  // of its host
  execution::Level level = execution::Level::kNone;
  Plan plan;

  std::string name;
  std::size_t answered = 0;  // statements
  std::uint64_t calls = 0;
  int awaited = 0;  // replies
  // Sent at `acts_at_ms` without waiting for the reply to the last call.
  std::optional<Call> hasty;
  std::uint64_t acts_at_ms = 0;
  bool has_sent_commit = false;
  std::optional<Outcome> told;  // kStored: it is committed, even if it has only read
  bool is_done = false;
};

void SimTellers::work() {
  for (Shared& teller : current_) {
    if (!teller) {
      if (active_ && world_.random.chance(0.04)) teller = begin();
    } else if (!teller->is_host_up()) {
      const bool is_in_doubt = teller->has_sent_commit && teller->plan.stores && !teller->told;
      if (is_in_doubt) world_.figures.transactions.unknown++;
      teller.reset();
    } else if (world_.now_ms < teller->acts_at_ms) {
      continue;
    } else if (teller->hasty) {
      send(teller, *std::exchange(teller->hasty, std::nullopt), &SimTellers::on_hasty_reply);
    } else if (teller->awaited == 0) {
      teller->is_done ? teller.reset() : call_next(teller);
    }
  }
}

SimTellers::Shared SimTellers::begin() {
  using execution::Level;
  Random& random = world_.random;
  const Level level =
      std::array{Level::kNone, Level::kWeak, Level::kLinearizable, Level::kStrong}[random.below(4)];
  SimNode* host = members_[random.below(members_.size())].get();
  if (!host->runs()) return nullptr;
  if (level != Level::kNone) {
    // This one may have lost its leadership.
    const std::optional<replica::Leader> leader = host->database().view().leader();
    if (!leader) return nullptr;
    host = world_.members[leader->id];
  }
  if (!host->runs() || !has_tables(host->database(), world_)) return nullptr;
  auto teller = std::make_shared<Teller>();
  teller->number = history_.size();
  teller->host = host;
  teller->life = host->life();
  teller->level = level;
  history_.push_back({.view_min = level >= Level::kLinearizable ? acknowledged_ : 0});
  if (random.chance(0.05)) {
    write_without_transaction(teller);
  } else {
    teller->plan = random.chance(0.7) ? plan_commit(random, teller->number) : plan_audit(random);
    call_next(teller);
  }
  return teller;
}

void SimTellers::write_without_transaction(const Shared& teller) {
  bank::Transaction& transaction = history_[teller->number];
  transaction.outcome = Outcome::kUnknown;
  transaction.statements.push_back(
      {std::string(bank::kSign), {std::nullopt, static_cast<std::int64_t>(teller->number)}});
  Bytes request;
  {
    command::RequestBuilder builder(request, {});
    add_statement(transaction.statements.front(), builder);
  }
  teller->is_done = true;
  teller->awaited++;
  teller->host->api().write(std::move(request), [this, teller](const Status& status) {
    if (!teller->is_host_up()) return;
    teller->awaited--;
    if (status.code() == Code::kUnknown) return;
    history_[teller->number].outcome = status.ok() ? Outcome::kStored : Outcome::kNotStored;
  });
}

void SimTellers::call_next(const Shared& teller) {
  Random& random = world_.random;
  const Plan& plan = teller->plan;
  bank::Transaction& transaction = history_[teller->number];
  Call call{.name = teller->name,
            .begin = {.level = teller->level,
                      .reads_only = plan.reads_only,
                      .is_immediate = teller->number % 4 == 0},
            .number = teller->calls++,
            .request = take_statements(*teller)};
  const std::vector<bank::Statement>& sent = transaction.statements;
  // A commit may bring the last statements, if they succeed.
  const bool may_bring =
      plan.end == Call::End::kCommit && !call.name.empty() &&
      std::none_of(sent.begin() + static_cast<std::ptrdiff_t>(teller->answered), sent.end(),
                   [](const bank::Statement& each) { return each.sql == kTakenId; });
  if (sent.size() == plan.statements.size() &&
      (call.request.empty() || (may_bring && random.chance(0.5)))) {
    call.end = plan.end;
  }
  teller->has_sent_commit = call.end == Call::End::kCommit;
  if (teller->has_sent_commit && plan.stores) transaction.outcome = Outcome::kUnknown;
  if (!call.name.empty() && random.chance(teller->has_sent_commit ? 0.2 : 0.01)) {
    const bool repeats = teller->has_sent_commit && random.chance(0.7);
    teller->hasty = repeats ? call : Call{.name = call.name, .end = Call::End::kRollBack};
    teller->acts_at_ms = world_.now_ms + random.below(random.chance(0.5) ? 3 : 50);
  }
  send(teller, std::move(call), &SimTellers::on_reply);
}

Bytes SimTellers::take_statements(Teller& teller) {
  std::vector<bank::Statement>& sent = history_[teller.number].statements;
  const std::vector<PlannedStatement>& planned = teller.plan.statements;
  Bytes request;
  if (sent.size() == planned.size()) return request;
  {
    command::RequestBuilder builder(request, {.unified = true});
    do {
      auto [statement, adds] = planned[sent.size()];
      if (adds && *adds >= teller.answered) break;
      if (adds) *statement.values.front() += std::strtoll(sent[*adds].seen->c_str(), nullptr, 10);
      add_statement(statement, builder);
      sent.push_back(std::move(statement));
    } while (sent.size() < planned.size() && world_.random.chance(0.5));
  }
  return request;
}

void SimTellers::send(const Shared& teller, Call call, OnReply then) {
  teller->awaited++;
  if (teller->number % 3 == 0) call.sender = limited_teller();
  // A new transaction gets a random name and seed, which affect the history. They must not depend
  // on the numbers that libraries take once in a process.
  const SeededSystemRandom system_random(world_.random.next());
  const auto is_answered = std::make_shared<bool>(false);
  teller->host->transactions().host().call(
      std::move(call), [this, teller, then, is_answered](const Result<Reply>& reply) {
        // The client has lost its connection to a member that crashed.
        if (!teller->is_host_up()) return;
        if (std::exchange(*is_answered, true)) return fail(*teller, "gets a second reply");
        teller->awaited--;
        (this->*then)(*teller, reply);
      });
}

void SimTellers::on_reply(Teller& teller, const Result<Reply>& reply) {
  if (!reply.ok()) {
    if (!teller.name.empty()) fail(teller, "is refused a call: " + reply.error().text());
    teller.is_done = true;
    return;
  }
  if (reply->state == State::kOpen || reply->state == State::kCommitted) {
    note_results(teller, *reply);
  }
  if (reply->state != State::kOpen) return note_end(teller, *reply);
  if (teller.has_sent_commit || teller.told) return fail(teller, "is open after its end");
  teller.name = reply->name;
  if (teller.hasty) return;
  Random& random = world_.random;
  teller.is_done = random.chance(0.003);
  teller.acts_at_ms = world_.now_ms + random.below(random.chance(0.03) ? 1000 : 10);
}

void SimTellers::on_hasty_reply(Teller& teller, const Result<Reply>& reply) {
  // The transaction serves the other call.
  if (!reply.ok()) return;
  if (reply->state == State::kOpen) return fail(teller, "is open after its end");
  if (reply->state != State::kGone) return note_end(teller, *reply);
  if (reply->stored == transactions::Stored::kUnknown) return;
  const bool is_stored = reply->stored == transactions::Stored::kYes;
  // The reply to the commit itself has the index of the entry.
  if (!is_stored) note_end(teller, *reply);
  if (is_stored && teller.told.value_or(Outcome::kStored) != Outcome::kStored) {
    fail(teller, "is told two outcomes");
  }
}

void SimTellers::note_results(Teller& teller, const Reply& reply) {
  bank::Transaction& transaction = history_[teller.number];
  const std::vector<command::StatementResult>& results = reply.result.statements;
  if (teller.answered + results.size() != transaction.statements.size()) {
    return fail(teller, "does not get one result for each statement");
  }
  for (const command::StatementResult& result : results) {
    bank::Statement& statement = transaction.statements[teller.answered++];
    statement.seen = bank::text_of(statement.sql, bank_result_of(result));
    if (result.error.empty() || statement.sql == kTakenId) continue;
    fail(teller, fmt::format("gets '{}' for {}", result.error, statement.sql));
  }
  if (reply.state == State::kCommitted && teller.plan.stores) return;  // with its entry's index
  const std::uint64_t before = std::exchange(transaction.view, reply.index.value());
  if (before != 0 && before != transaction.view) world_.figures.transactions.moved++;
}

void SimTellers::note_end(Teller& teller, const Reply& reply) {
  SimWorld::Figures::Transactions& figures = world_.figures.transactions;
  const std::uint64_t is_news = teller.told ? 0 : 1;
  const auto says = [&reply](const char* words) {
    return reply.why.find(words) != std::string::npos;
  };
  teller.is_done = true;
  switch (reply.state) {
    case State::kOpen:
      return;
    case State::kCommitted:
      (teller.plan.stores ? figures.commits : figures.audits) += is_news;
      if (teller.plan.stores) {
        const std::uint64_t entry = reply.index.value();
        const std::uint64_t before = std::exchange(history_[teller.number].entry, entry);
        if (entry == 0 || (before != 0 && before != entry)) fail(teller, "has not one entry");
        acknowledged_ = std::max(acknowledged_, entry);
      }
      return note_outcome(teller, Outcome::kStored);
    case State::kRolledBack:
      figures.rollbacks += is_news;
      return note_outcome(teller, Outcome::kNotStored);
    case State::kConflict:
      if (!teller.plan.stores) fail(teller, "has only read, and has a conflict");
      figures.conflicts += is_news;
      return note_outcome(teller, Outcome::kNotStored);
    case State::kGone:
      if (says("malformed") || says("not a database")) fail(teller, "has a bad view: " + reply.why);
      if (says("it had no request")) figures.expired += is_news;
      if (says("has changed since it began") || says("were replaced")) figures.lost += is_news;
      return note_outcome(teller, Outcome::kNotStored);
    case State::kUnknown:
      figures.unknown += is_news;
      return note_outcome(teller, Outcome::kUnknown);
  }
}

void SimTellers::note_outcome(Teller& teller, Outcome outcome) {
  if (teller.told.value_or(outcome) != outcome) fail(teller, "is told two outcomes");
  if (!teller.has_sent_commit && outcome != Outcome::kNotStored) fail(teller, "commits by itself");
  teller.told = outcome;
  if (teller.plan.stores) history_[teller.number].outcome = outcome;
}

void SimTellers::fail(const Teller& teller, std::string_view what) {
  world_.checker.fail(
      fmt::format("transaction {} on {} {}", teller.number, teller.host->id().value(), what));
}

void SimTellers::judge(const std::vector<bank::Database>& databases) {
  for (const Shared& teller : current_) {
    if (teller && teller->is_host_up() && teller->awaited > 0) fail(*teller, "gets no reply");
  }
  for (const auto& member : members_) {
    if (!member->runs()) continue;
    member->transactions().count_waits();
    if (member->transactions().host().report().open == 0) continue;
    world_.checker.fail(fmt::format("a transaction stays open on {}", member->id().value()));
  }
  if (const std::string wrong = bank::check(history_, databases); !wrong.empty()) {
    return world_.checker.fail(wrong);
  }
  if (!world_.captures_changes) return;
  const std::vector<int> times = bank::times_stored(history_.size(), databases);
  for (std::size_t number = 0; number < times.size(); number++) {
    if (world_.receiver.commits(number) == times[number]) continue;
    world_.checker.fail(
        fmt::format("transaction {} is stored {} times, and the receiver of changes got {}", number,
                    times[number], world_.receiver.commits(number)));
  }
}

}  // namespace rqlite::simulation
