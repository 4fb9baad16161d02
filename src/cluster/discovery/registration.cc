#include "cluster/discovery/registration.h"

#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/log.h"

namespace rqlite::discovery {

Registration::Registration(std::string key, Self self, Dependencies deps, Random random)
    : key_(std::move(key)),
      self_(std::move(self)),
      own_claim_{self_.id, self_.api_url, self_.raft_address, self_.founder},
      deps_(std::move(deps)),
      random_(random) {
  CHECK(!self_.founder.empty());
}

Status Registration::run() {
  log("disco", "no preexisting nodes, registering with discovery service");
  while (true) {
    const Result<std::optional<LeaderEntry>> entry = look();
    const Outcome outcome = entry.ok() ? act(*entry) : wait_for_next_look();
    if (outcome) return *outcome;
  }
}

Result<std::optional<LeaderEntry>> Registration::look() {
  const Result<std::optional<Bytes>> value = deps_.store.get(key_);
  deps_.figures.count(value.status());
  if (!value.ok()) {
    log("disco", "failed to get leader: {}", value.error().text());
    return value.error();
  }
  if (!*value) return std::optional<LeaderEntry>();
  Result<LeaderEntry> entry = LeaderEntry::parse(**value);
  if (!entry.ok()) {
    log("disco", "failed to get leader: {} does not hold a leader's entry: {}",
        deps_.store.place(key_), entry.error().text());
    return entry.error();
  }
  return std::optional<LeaderEntry>(*std::move(entry));
}

Registration::Outcome Registration::act(const std::optional<LeaderEntry>& entry) {
  if (!entry) {
    if (!self_.is_voter) return wait_for_next_look();
    return follow_claim(deps_.store.create_if_absent(key_, own_claim_.to_json()));
  }
  if (entry->is_claim() && entry->id == self_.id && self_.is_voter) {
    if (*entry == own_claim_) return confirm();
    const Status replaced = deps_.store.put(key_, own_claim_.to_json());
    return follow_claim(replaced.ok() ? Result<bool>(true) : replaced);
  }
  if (entry->addr != self_.raft_address) return join(*entry);
  if (!std::exchange(has_explained_own_, true)) {
    log("disco",
        "{} names this node's own address {} (node {}), but its data directory belongs to no "
        "cluster: it waits until another member leads and updates the key. If that cluster no "
        "longer exists, delete the key.",
        deps_.store.place(key_), entry->addr, entry->id);
  }
  return wait_for_next_look();
}

Registration::Outcome Registration::follow_claim(const Result<bool>& is_ours) {
  deps_.figures.count(is_ours.status());
  if (!is_ours.ok()) {
    log("disco", "failed to initialize as Leader: {}", is_ours.error().text());
    return wait_for_next_look();
  }
  // If another node was faster, join it.
  return *is_ours ? confirm() : std::nullopt;
}

Registration::Outcome Registration::confirm() {
  log("disco",
      "{} is claimed by this node, which checks it again in {} s before it bootstraps a cluster",
      deps_.store.place(key_),
      std::chrono::duration_cast<std::chrono::seconds>(kConfirmTime).count());
  if (Outcome stopped = wait(kConfirmTime)) return stopped;
  const Result<std::optional<LeaderEntry>> entry = look();
  if (!entry.ok()) return wait_for_next_look();
  if (*entry != own_claim_) {
    log("disco", "{} has changed in the meantime, so this node does not bootstrap a cluster",
        deps_.store.place(key_));
    // Two nodes that overwrite each other's claims must not do so in step.
    return wait_for_next_look();
  }
  log("disco", "node registered as leader using discovery service");
  return deps_.found();
}

Registration::Outcome Registration::join(const LeaderEntry& entry) {
  log("disco", "discovery service returned {} as join address", entry.addr);
  const Status status = deps_.join(entry.addr);
  if (status.ok() || status.code() == Code::kInvalid) return status;
  // A join that failed because of a stop needs no explanation.
  if (Outcome stopped = wait(kRejoinTime)) return stopped;
  explain_failed_join(entry, status);
  return std::nullopt;
}

void Registration::explain_failed_join(const LeaderEntry& entry, const Status& why) {
  if (entry != last_joined_) failed_joins_ = 0;
  last_joined_ = entry;
  failed_joins_++;
  log("disco",
      "could not join through {}, which {} names as {} ({} in a row): {}. This node keeps trying. "
      "If that cluster no longer exists, delete the key.",
      entry.addr, deps_.store.place(key_),
      entry.is_claim() ? "about to bootstrap a cluster" : "the leader", failed_joins_, why.text());
}

Registration::Outcome Registration::wait(Nanos time) {
  if (deps_.sleeper.sleep(time)) return std::nullopt;
  return Status(Code::kUnavailable, "discovery canceled");
}

Registration::Outcome Registration::wait_for_next_look() {
  const auto spread = static_cast<std::uint64_t>((kLookTimeMax - kLookTimeMin).count());
  return wait(kLookTimeMin + Nanos(random_.below(spread)));
}

}  // namespace rqlite::discovery
