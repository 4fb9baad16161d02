#include "api/auth/hash_queue.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace rqlite::auth {

HashQueue::Placement HashQueue::push(Attempt attempt, std::function<void()> check) {
  std::size_t attempts_of_client = 0;
  std::size_t passwords = 0;
  std::size_t joined = 0;
  std::size_t joined_of_client = 0;
  Waiting* equal = nullptr;
  // Newcomers come after all who wait now.
  const std::uint64_t turn = ++last_turn_;
  Waiting added{std::move(attempt), {}, turn, turn};
  for (Waiting& each : waiting_) {
    joined += each.checks.size() - 1;
    if (each.attempt.client != added.attempt.client) continue;
    attempts_of_client++;
    joined_of_client += each.checks.size() - 1;
    added.turn_of_client = each.turn_of_client;
    if (each.attempt.user != added.attempt.user) continue;
    passwords++;
    added.turn_of_user = each.turn_of_user;
    if (each.attempt == added.attempt) equal = &each;
  }
  if (equal != nullptr) {
    if (joined >= limits_.joined) return Placement::kFull;
    if (joined_of_client >= limits_.joined_of_client) return Placement::kClientHasTooMany;
    equal->checks.push_back(std::move(check));
    return Placement::kJoined;
  }
  if (waiting_.size() >= limits_.attempts) return Placement::kFull;
  if (attempts_of_client >= limits_.attempts_of_client ||
      passwords >= limits_.passwords_of_client) {
    return Placement::kClientHasTooMany;
  }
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

}  // namespace rqlite::auth
