#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "services/transactions/call.h"
#include "simulation/bank.h"
#include "simulation/sim_node.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// Clients with transactions over several calls: they transfer money between the bank's few
// accounts, audit them, and roll back. They pause between calls, fall asleep, go away, send a
// commit twice, and roll back while a call is under way. Some write without a transaction, and so
// take ids that were set aside. A third of the transactions have a limited user.
//
// Promises: those of bank::check(). Each call gets one reply, unless its member ends. All replies
// of a transaction tell the same outcome. One that has only read has no conflict. None stays open.
class SimTellers {
 public:
  // Both must outlive it.
  SimTellers(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& members)
      : world_(world), members_(members) {}

  // If they are not active, they only finish what they have begun.
  void set_active(bool active) { active_ = active; }
  // What they do in a moment.
  void work();
  // Checks the promises above, at the end.
  void judge(const std::vector<bank::Database>& databases);

 private:
  static constexpr std::size_t kTellers = 8;
  struct Teller;
  using Shared = std::shared_ptr<Teller>;
  using Outcome = bank::Transaction::Outcome;

  // Null if there is no member to ask.
  Shared begin();
  void write_without_transaction(const Shared& teller);
  void call_next(const Shared& teller);
  // The statements of the next call, which become part of the history.
  Bytes take_statements(Teller& teller);
  using OnReply = void (SimTellers::*)(Teller&, const Result<transactions::Reply>&);
  void send(const Shared& teller, transactions::Call call, OnReply then);
  void on_reply(Teller& teller, const Result<transactions::Reply>& reply);
  // To a call that did not wait for the reply to the one before.
  void on_hasty_reply(Teller& teller, const Result<transactions::Reply>& reply);
  void note_results(Teller& teller, const transactions::Reply& reply);
  void note_end(Teller& teller, const transactions::Reply& reply);
  void note_outcome(Teller& teller, Outcome outcome);
  void fail(const Teller& teller, std::string_view what);

  SimWorld& world_;
  const std::vector<std::unique_ptr<SimNode>>& members_;
  std::vector<Shared> current_ = std::vector<Shared>(kTellers);
  std::vector<bank::Transaction> history_;  // by number
  std::uint64_t acknowledged_ = 0;          // the last entry of a commit that a client knows
  bool active_ = false;
};

}  // namespace rqlite::simulation
