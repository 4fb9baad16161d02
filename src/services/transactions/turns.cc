#include "services/transactions/turns.h"

#include <xxhash.h>

#include <new>

#include "common/base/bytes.h"
#include "storage/command/result.h"

namespace rqlite::transactions {

Turns::Key Turns::key_of(const command::RequestReader& reader) {
  command::Rows values;
  for (const command::Parameter& parameter : reader.parameters()) {
    if (!values.add(parameter.value)) throw std::bad_alloc();
  }
  const BytesView sql = reader.sql();
  return XXH3_64bits_withSeed(values.values.data(), values.values.size(),
                              XXH3_64bits(sql.data(), sql.size()));
}

Turns::Answer Turns::take(Key key, Id id, TimePoint now) {
  const auto found = turns_.find(key);
  if (found == turns_.end()) return Answer::kGoOn;
  Turn& turn = found->second;
  if (turn.holder == id) return Answer::kGoOn;
  if (!turn.holder || (now - turn.taken >= kWaitMax && turn.waiting.empty())) {
    give(key, turn, id, now);
    return Answer::kTaken;
  }
  turn.until = now + kContestedFor;
  if (waits_for(*turn.holder, id)) return Answer::kGoOn;
  turn.waiting.push_back(id);
  awaited_.emplace(id, key);
  return Answer::kWait;
}

void Turns::give(Key key, Turn& turn, Id id, TimePoint now) {
  turn.holder = id;
  turn.taken = now;
  held_.emplace(id, key);
}

bool Turns::waits_for(Id waiter, Id holder) const {
  // A turn that changes hands may close a circle of others, which lasts until one stops waiting.
  for (std::size_t steps = 0; steps < awaited_.size(); steps++) {
    const auto awaited = awaited_.find(waiter);
    if (awaited == awaited_.end()) return false;
    waiter = turns_.at(awaited->second).holder.value_or(waiter);
    if (waiter == holder) return true;
  }
  return false;
}

void Turns::stop_waiting(Id id, TimePoint now) {
  const auto awaited = awaited_.extract(id);
  if (!awaited) return;
  Turn& turn = turns_.at(awaited.mapped());
  std::erase(turn.waiting, id);
  if (now - turn.taken >= kWaitMax) give(awaited.mapped(), turn, id, now);
}

std::vector<Turns::Id> Turns::leave(Id id, TimePoint now) {
  stop_waiting(id, now);
  std::vector<Id> next;
  while (const auto held = held_.extract(id)) {
    const auto found = turns_.find(held.mapped());
    if (found == turns_.end() || found->second.holder != id) continue;
    Turn& turn = found->second;
    turn.holder.reset();
    if (turn.waiting.empty()) continue;
    next.push_back(turn.waiting.front());
    turn.waiting.pop_front();
    awaited_.erase(next.back());
    give(held.mapped(), turn, next.back(), now);
  }
  return next;
}

void Turns::tidy(TimePoint now) {
  std::erase_if(
      turns_, [now](const auto& each) { return !each.second.holder && each.second.until <= now; });
}

}  // namespace rqlite::transactions
