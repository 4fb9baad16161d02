#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <unordered_map>
#include <utility>

#include "common/base/clock.h"
#include "services/transactions/call.h"
#include "storage/raft/types.h"

namespace rqlite::transactions {

// How a transaction has ended.
struct Ending {
  State state = State::kGone;
  std::string why = {};
  raft::Index index = {};
  command::RequestResult::Key key = command::RequestResult::Key::kFirst;

  // The reply to the call that has ended the transaction, with the results of its statements.
  [[nodiscard]] Reply reply(command::RequestResult result) const;
  // The reply to a call that came after that one.
  [[nodiscard]] Reply reply_to_later(Call::End wanted) const;
};

// The reply to a call for a transaction of another user, or for one that this node does not know.
Reply no_such_transaction(Stored stored);

// Remembers how transactions have ended, for clients that come too late or have lost a response.
// Not thread-safe.
class Outcomes {
 public:
  static constexpr std::chrono::minutes kKeptFor{1};
  static constexpr std::size_t kKeptMax = 100'000;

  void add(const std::string& name, const std::string& user, Ending ending, TimePoint now);
  // The reply to a call whose transaction is not open.
  [[nodiscard]] Reply reply_to(const Call& call) const;

  // Forgets old outcomes.
  void tidy(TimePoint now);
  [[nodiscard]] bool empty() const { return order_.empty(); }

 private:
  struct Kept {
    std::string user;
    Ending ending;
  };
  void drop_oldest();

  std::unordered_map<std::string, Kept> by_name_;
  std::deque<std::pair<TimePoint, const std::string*>> order_;  // when each was added, and its name
};

}  // namespace rqlite::transactions
