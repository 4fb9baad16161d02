#include "simulation/sim_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "simulation/bank.h"
#include "storage/command/effect.h"
#include "storage/command/request.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::simulation {
namespace {

constexpr std::uint64_t kClientsPerMember = 3;
constexpr BytesView kFailingStatement = "INSERT INTO no_such_table VALUES(1)";

// Whether the leader has replaced a long write by this error.
bool is_refusal(BytesView error) {
  return error == command::kCancelled || error == replica::kDoesNotFit;
}

Bytes insert(std::uint64_t client, std::uint64_t seq, bool fails_in_part) {
  Bytes request;
  const bool is_json = seq % 4 == 0 && !fails_in_part;
  // As a coding agent's write, it runs alone and counts its rows.
  const bool is_of_tool = seq % 16 == 1 && !fails_in_part;
  command::RequestBuilder builder(request, {.unified = is_of_tool,
                                            .script = is_of_tool,
                                            .is_all_or_nothing = is_of_tool,
                                            .spreads_keys = is_json,
                                            .is_of_tool = is_of_tool});
  if (client % kClientsPerMember == 0) {
    // It may do exactly this.
    const Bytes limits = sqlite::UserLimits::encode({{"w", {sqlite::Right::kInsert}}}, 1);
    const bool has_time_limit = seq % 2 == 0;
    builder.set_user({"limited", limits, std::chrono::hours(has_time_limit ? 1 : 0)});
  }
  if (is_json) {
    builder.begin_statement(R"(INSERT INTO "w"("r") VALUES(?))");
    builder.add_value(sqlite::ValueView::of_text(
        fmt::format(R"({{"seq":{},"new":true,"client":{}}})", seq, client)));
    return request;
  }
  // Under another client's name, it stores no row.
  builder.begin_statement(seq % 8 == 3
                              ? fmt::format("INSERT INTO w(client, seq, r) SELECT ?, ?, random() / "
                                            "2 + unixepoch('now', 'localtime') "
                                            "WHERE current_user() IS {}",
                                            client % kClientsPerMember == 0 ? "'limited'" : "NULL")
                              : "INSERT INTO w(client, seq, r) VALUES(?, ?, random())");
  for (const std::uint64_t value : {client, seq}) {
    builder.add_value(sqlite::ValueView::of_integer(static_cast<std::int64_t>(value)));
  }
  if (fails_in_part) builder.begin_statement(kFailingStatement);
  return request;
}

}  // namespace

std::vector<std::uint64_t> SimClients::rows_of(const std::string& content) {
  std::vector<std::uint64_t> rows;
  constexpr std::string_view kTable = "\nw:\n";
  std::size_t at = content.find(kTable);
  if (at == std::string::npos) return rows;  // while the cluster awaited its backup
  at += kTable.size();
  while (at < content.size() && content[at] >= '0' && content[at] <= '9') {
    const std::size_t client_at = content.find('|', at) + 1;
    rows.push_back(std::stoull(content.substr(content.find('|', client_at) + 1)));
    at = content.find('\n', at) + 1;
  }
  return rows;
}

std::vector<std::string> SimClients::schema(bool has_transactions) {
  std::vector<std::string> sql = {
      "CREATE TABLE IF NOT EXISTS w(id INTEGER PRIMARY KEY AUTOINCREMENT, client, seq, r)",
      // Keeps reads short: long ones move to a thread, whose pace no seed decides.
      "CREATE INDEX IF NOT EXISTS ws ON w(seq)",
      "CREATE TABLE IF NOT EXISTS sums(part INTEGER PRIMARY KEY, count, total, last_id)"};
  if (has_transactions) sql.insert(sql.end(), bank::schema().begin(), bank::schema().end());
  return sql;
}

class SimClients::QueueWaiter final : public queue::Waiter {
 public:
  QueueWaiter(SimClients& clients, Shared write) : clients_(clients), write_(std::move(write)) {}
  void applied(std::uint64_t, raft::Index, command::RequestResult result) override {
    if (is_refusal(result.error)) return clients_.end(*write_, {Code::kUnavailable, result.error});
    // Of a batch that was sent again, only failures are kept.
    const bool is_kept = !result.statements.empty();
    if (!result.error.empty() || (is_kept && result.statements[0].rows_affected != 1)) {
      clients_.world_.checker.fail("a queued write gets the result of another: " + result.error);
    }
    clients_.end(*write_, {});
  }
  void failed(std::uint64_t, const Status& why) override { clients_.end(*write_, why); }

 private:
  SimClients& clients_;
  const Shared write_;
};

SimClients::SimClients(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& members)
    : world_(world), members_(members) {}

void SimClients::set_active(bool active) {
  active_ = active;
  current_.resize(members_.size() * kClientsPerMember);
  if (!active) return;
  do {
    flooder_ = world_.random.below(current_.size());
  } while (!members_[flooder_ % members_.size()]->is_in_use());
}

bool SimClients::floods(std::uint64_t client) const {
  return client == flooder_ && world_.waits.is_fault_free();
}

void SimClients::work() {
  // Some transactions must have no other write between their view and their commit.
  const double eagerness = world_.has_transactions ? 0.001 : 0.05;
  for (std::uint64_t client = 0; client < current_.size(); client++) {
    const Shared& write = current_[client];
    if (write && write->outcome == Outcome::kWaits) {
      if (is_home_up(*write)) continue;
      write->outcome = Outcome::kUnknown;
      world_.figures.unknown++;
    }
    if (active_ && (floods(client) || world_.random.chance(eagerness))) begin(client);
  }
  std::erase_if(timed_, [this](const Shared& write) {
    if (!is_home_up(*write) || !write->home->api().queue().is_settled(write->number)) return false;
    world_.waits.end(write->wait, {});
    return true;
  });
}

void SimClients::begin(std::uint64_t client) {
  SimNode& home = *members_[client % members_.size()];
  if (!home.runs()) return;
  auto write = std::make_shared<Write>(Write{.seq = all_.size(),
                                             .client = client,
                                             .home = &home,
                                             .life = home.life(),
                                             .begun_ms = world_.now_ms});
  all_.push_back(write);
  current_[client] = write;
  if (!floods(client) && !world_.random.chance(0.4))
    return write_plain(home, write, insert(client, write->seq, false));
  const bool waits = !floods(client) && world_.random.chance(0.5);
  write->fails_in_part = !waits && world_.random.chance(0.1);
  push(home, write, insert(client, write->seq, write->fails_in_part), waits);
}

void SimClients::write_plain(SimNode& home, const Shared& write, Bytes request) {
  const auto send = [this, &home, write, request = std::move(request)] {
    const std::uint64_t wait =
        home.is_member() ? world_.waits.begin(SimWaits::Kind::kPlainWrite) : 0;
    home.api().write(request, [this, write, wait](const Status& told) {
      world_.waits.end(wait, told);
      end(*write, told);
    });
  };
  // Transactions and libSQL's clients do not wait for the queue.
  if (world_.random.chance(0.8)) return send();
  write->after_number = home.api().queue().flush();
  home.api().queue().when_settled(write->after_number, [&home, write, send] {
    if (!is_home_up(*write) || !home.api().queue().is_settled(write->after_number)) return;
    home.calls().later(0, send);
  });
}

void SimClients::accept(Write& write, std::uint64_t number) {
  write.number = number;
  if (write.home->is_member()) write.wait = world_.waits.begin(SimWaits::Kind::kQueuedWrite);
  if (write.wait != 0) timed_.push_back(all_[write.seq]);
}

void SimClients::acknowledge(Write& write) {
  write.accepted_ms = world_.now_ms;
  const bool is_spooled = write.home->api().queue().may_acknowledge(write.number);
  write.outcome = is_spooled ? Outcome::kQueued : Outcome::kUnknown;
}

void SimClients::push(SimNode& home, const Shared& write, Bytes request, bool waits) {
  world_.figures.queued++;
  std::unique_ptr<queue::Waiter> waiter;
  if (waits) waiter = std::make_unique<QueueWaiter>(*this, write);
  const bool is_hasty = !floods(write->client) && world_.random.chance(0.3);
  const std::chrono::milliseconds patience(is_hasty ? 0 : world_.random.below(2000));
  home.api().queue().push({std::move(request), std::move(waiter), world_.clock.now() + patience,
                           [this, write, waits](const Result<std::uint64_t>& number) {
                             if (!number.ok()) return end(*write, number.error());
                             accept(*write, *number);
                             if (!waits) acknowledge(*write);
                           }});
}

void SimClients::end(Write& write, const Status& status) {
  // The client has lost its connection to a member that crashed.
  if (!is_home_up(write)) return;
  if (write.outcome != Outcome::kWaits) {
    return world_.checker.fail(fmt::format("write {} gets a second verdict", write.seq));
  }
  if (status.ok()) {
    write.outcome = Outcome::kStored;
    last_stored_ = Stored{write.seq, write.begun_ms};
    world_.figures.acknowledged++;
  } else if (status.code() == Code::kUnknown) {
    write.outcome = Outcome::kUnknown;
    world_.figures.unknown++;
  } else {
    write.outcome = Outcome::kNotStored;
    world_.figures.refused++;
  }
}

void SimClients::stopped(const SimNode& node, const queue::WriteQueue::Left& left) {
  for (const Shared& write : all_) {
    if (write->home != &node || write->outcome != Outcome::kQueued) continue;
    if (write->number >= left.not_stored.first && write->number <= left.not_stored.last) {
      write->outcome = Outcome::kNotStored;
    }
  }
}

void SimClients::judge(const std::vector<std::string>& contents) {
  std::vector<std::uint64_t> rows;
  for (const std::string& content : contents) {
    for (const std::uint64_t seq : rows_of(content)) rows.push_back(seq);
  }
  for (const auto& node : members_) {
    if (node->runs()) check_dead_letters(*node);
  }
  std::map<std::uint64_t, int> times;
  for (const std::uint64_t seq : rows) times[seq]++;
  for (const Shared& write : all_) {
    judge(*write, times[write->seq]);
    const int captured = world_.receiver.inserts(write->seq);
    if (!world_.captures_changes || captured == times[write->seq]) continue;
    world_.checker.fail(fmt::format("write {} has {} rows, and the receiver of changes got {}",
                                    write->seq, times[write->seq], captured));
  }
  judge_order(rows);
}

bool SimClients::is_promised(const Write& write) {
  return write.outcome == Outcome::kQueued &&
         (is_home_up(write) ||
          (write.home->runs() && !write.home->may_have_lost(write.accepted_ms)));
}

void SimClients::check_dead_letters(SimNode& node) {
  std::map<std::uint64_t, int> letters;
  std::set<std::uint64_t> refused;
  const auto take = [&](const std::vector<queue::DeadLetter>& some) {
    for (const queue::DeadLetter& each : some) {
      command::RequestReader reader(command::first_request(each.encoded));
      if (is_refusal(each.error)) refused.insert(each.number);
      const bool is_exact = reader.next() && reader.sql() == kFailingStatement && !reader.next() &&
                            !each.may_have_been_stored;
      if (!(is_exact || is_refusal(each.error)) || ++letters[each.number] > 1) {
        world_.checker.fail("a dead letter is wrong or repeated: " + each.error);
      }
    }
    return true;
  };
  CHECK(node.api().queue().dead_letters().read({}, take).ok());
  world_.figures.dead_letters += letters.size();
  for (const Shared& write : all_) {
    if (write->home == &node && refused.contains(write->number)) {
      if (write->outcome == Outcome::kStored)
        world_.checker.fail("a stored write is a dead letter");
      write->outcome = Outcome::kNotStored;
    }
    if (write->home == &node && write->fails_in_part && is_promised(*write) &&
        !letters.contains(write->number)) {
      world_.checker.fail(fmt::format("write {} has no dead letter", write->seq));
    }
  }
}

void SimClients::judge(const Write& write, int rows) {
  const auto fail = [this, &write, rows](const char* what) {
    world_.checker.fail(fmt::format("write {} of client {} {}, and has {} rows", write.seq,
                                    write.client, what, rows));
  };
  switch (write.outcome) {
    case Outcome::kWaits:
      return fail("has no answer");
    case Outcome::kStored:
      return rows == 1 ? void() : fail("was acknowledged");
    case Outcome::kNotStored:
      return rows == 0 ? void() : fail("was refused");
    case Outcome::kQueued:
      if (is_promised(write) && rows != 1) return fail("was queued");
      [[fallthrough]];
    case Outcome::kUnknown:
      return rows <= 1 ? void() : fail("has an unknown outcome");
  }
}

void SimClients::judge_order(const std::vector<std::uint64_t>& rows) {
  std::map<std::uint64_t, std::uint64_t> stored;    // the last one, by client
  std::map<const SimNode*, std::uint64_t> queued;   // the last number
  std::map<const SimNode*, std::uint64_t> awaited;  // the highest after_number
  for (const std::uint64_t seq : rows) {
    const Write& write = *all_[seq];
    if (write.outcome == Outcome::kStored) {
      std::uint64_t& last = stored[write.client];
      if (seq < last) {
        world_.checker.fail(fmt::format("client {} wrote {} before {}", write.client, seq, last));
      }
      last = seq;
    }
    awaited[write.home] = std::max(awaited[write.home], write.after_number);
    if (write.number == 0) continue;
    if (write.number <= awaited[write.home] && is_promised(write)) {
      world_.checker.fail(fmt::format("a plain write has overtaken the queued write {}", seq));
    }
    std::uint64_t& last = queued[write.home];
    if (write.number < last) {
      world_.checker.fail(fmt::format("write {} was queued before one that it follows", seq));
    }
    last = write.number;
  }
}

}  // namespace rqlite::simulation
