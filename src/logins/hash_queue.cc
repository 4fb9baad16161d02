#include "logins/hash_queue.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace rqlite::logins {

HashQueue::Placement HashQueue::push(Attempt attempt, std::function<void()> check) {
  std::size_t requests = 0;
  std::size_t of_client = 0;
  std::size_t passwords = 0;
  Waiting* equal = nullptr;
  // Newcomers come after all who wait now.
  const std::uint64_t turn = ++last_turn_;
  Waiting added{std::move(attempt), {}, turn, turn};
  for (Waiting& each : waiting_) {
    requests += each.checks.size();
    if (each.attempt.client != added.attempt.client) continue;
    of_client += each.checks.size();
    added.turn_of_client = each.turn_of_client;
    if (each.attempt.user != added.attempt.user) continue;
    passwords++;
    added.turn_of_user = each.turn_of_user;
    if (each.attempt == added.attempt) equal = &each;
  }
  if (requests >= limits_.requests) return Placement::kFull;
  if (of_client >= limits_.requests_of_client) return Placement::kClientHasTooMany;
  if (equal != nullptr) {
    equal->checks.push_back(std::move(check));
    return Placement::kJoined;
  }
  if (passwords >= limits_.passwords_of_client) return Placement::kClientHasTooMany;
  added.checks.push_back(std::move(check));
  waiting_.push_back(std::move(added));
  return Placement::kNew;
}

std::vector<std::function<void()>> HashQueue::next() {
  const auto first = std::ranges::min_element(waiting_, {}, [](const Waiting& each) {
    return std::tuple(each.turn_of_client, each.turn_of_user);
  });
  if (first == waiting_.end()) return {};
  const Waiting taken = std::move(*first);
  waiting_.erase(first);
  const std::uint64_t turn = ++last_turn_;
  for (Waiting& each : waiting_) {
    if (each.attempt.client != taken.attempt.client) continue;
    each.turn_of_client = turn;
    if (each.attempt.user == taken.attempt.user) each.turn_of_user = turn;
  }
  return taken.checks;
}

}  // namespace rqlite::logins
