#include "services/transactions/outcomes.h"

namespace rqlite::transactions {

Reply Ending::reply(command::RequestResult result) const {
  result.key = key;
  return {.state = state,
          .why = why,
          .result = std::move(result),
          .index = index,
          .stored = state == State::kGone ? Stored::kNo : Stored::kUnknown};
}

Reply Ending::reply_to_later(Call::End wanted) const {
  if (state == State::kRolledBack) {
    if (wanted == Call::End::kRollBack) return {.state = state};
    return {.why = "the transaction was rolled back", .stored = Stored::kNo};
  }
  // Only a commit may have come before, with the same statements.
  if (wanted == Call::End::kCommit || state == State::kUnknown) return reply({});
  if (state != State::kCommitted) return {.why = why, .stored = Stored::kNo};
  return {.why = "the transaction is committed", .stored = Stored::kYes};
}

Reply no_such_transaction(Stored stored) {
  return {.why = "there is no such transaction: it has ended, or its node has restarted",
          .stored = stored};
}

void Outcomes::add(const std::string& name, const std::string& user, Ending ending, TimePoint now) {
  const auto [kept, is_new] = by_name_.emplace(name, Kept{user, std::move(ending)});
  if (is_new) order_.emplace_back(now, &kept->first);
  if (order_.size() > kKeptMax) drop_oldest();
}

Reply Outcomes::reply_to(const Call& call) const {
  const auto found = by_name_.find(call.name);
  if (found == by_name_.end()) return no_such_transaction(Stored::kUnknown);
  if (found->second.user != call.user) return no_such_transaction(Stored::kNo);
  return found->second.ending.reply_to_later(call.end);
}

void Outcomes::tidy(TimePoint now) {
  while (!order_.empty() && now - order_.front().first >= kKeptFor) drop_oldest();
}

void Outcomes::drop_oldest() {
  by_name_.erase(by_name_.find(*order_.front().second));
  order_.pop_front();
}

}  // namespace rqlite::transactions
