#include "transactions/outcomes.h"

namespace rqlite::transactions {

void Outcomes::add(const std::string& name, const std::string& user, Ending ending, TimePoint now) {
  const auto [kept, is_new] = by_name_.emplace(name, Kept{user, std::move(ending)});
  if (is_new) order_.emplace_back(now, &kept->first);
  if (order_.size() > kKeptMax) drop_oldest();
}

Reply Outcomes::reply_to(const Call& call) const {
  const auto found = by_name_.find(call.name);
  if (found == by_name_.end() || found->second.user != call.user) {
    return {.why = "there is no such transaction: it has ended, or its node has restarted"};
  }
  const auto& [state, why, index, key] = found->second.ending;
  if (state == State::kRolledBack) {
    if (call.end == Call::End::kRollBack) return {.state = state};
    return {.why = "the transaction was rolled back"};
  }
  // Only a commit may have come before, with the same statements.
  if (call.end == Call::End::kCommit)
    return {.state = state,
            .why = why,
            .result = {.statements = {}, .error = {}, .key = key},
            .index = index};
  return {.why = state == State::kCommitted ? "the transaction is committed" : why};
}

void Outcomes::tidy(TimePoint now) {
  while (!order_.empty() && now - order_.front().first >= kKeptFor) drop_oldest();
}

void Outcomes::drop_oldest() {
  by_name_.erase(by_name_.find(*order_.front().second));
  order_.pop_front();
}

}  // namespace rqlite::transactions
