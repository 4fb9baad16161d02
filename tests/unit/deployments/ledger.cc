#include "deployments/ledger.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/base/log.h"
#include "services/archive/takeover.h"

namespace rqlite::deployments {

void fail(const std::string& why) {
  log("test", "FAILED: {}", why);
  std::_Exit(1);
}

void Ledger::on_log(std::string_view line) {
  has_backup_without_base_ |= line.contains("no writes can be replayed on the backup");
  // One that has handed over has no excuse for later.
  if (line.find("all writes of this node are archived") != std::string::npos) {
    std::erase_if(hidden_,
                  [](const Container* each) { return each->id() == scheduler::current_group(); });
  }
  const bool gives_up_on_others = line.contains("WARNING: the cluster before has not handed over");
  // Without the key `handover`, a node with data does not depend on the storage.
  const bool hides_itself = line.contains("WARNING: this node takes writes before");
  if (!gives_up_on_others && !hides_itself) return;
  for (Container& each : containers_) {
    const bool was_disturbed =
        each.life() == Container::Life::kPaused ||
        each.link().disturbed_until > scheduler::elapsed() - archive::Takeover::kSilentAfter;
    const bool is_speaker = each.id() == scheduler::current_group();
    if (was_disturbed && is_speaker == hides_itself) hidden_.insert(&each);
  }
}

void Ledger::on_acknowledged(Container& container, const std::string& row) {
  log("client", "stored {}", row);
  writes_.emplace(row, Write{&container.volume()});
  for (Container& other : containers_) {
    if (&other == &container || !other.takes_writes()) continue;
    if (!hidden_.contains(&container) && !hidden_.contains(&other))
      fail(fmt::format("containers {} and {} both take writes", container.id(), other.id()));
  }
}

void Ledger::on_exit(Container& container) {
  if (container.exit_status() != 0) return;
  for (auto& [row, write] : writes_) write.is_promised |= write.volume == &container.volume();
}

void Ledger::check_restore(Container& last, bool has_archive) {
  std::vector<std::string> rows;
  rows.reserve(writes_.size());
  for (const auto& [row, write] : writes_) rows.push_back(row);
  const std::vector<std::string> lacking = last.lacks(rows);
  for (const std::string& row : lacking) {
    const Write& write = writes_.at(row);
    if (write.is_promised) fail(row + " is lost, although its container has exited with status 0");
    if (!write.volume->has(row)) fail(row + " is lost, and its container has deleted it");
  }
  for (const std::string& row : rows) {
    if (writes_.at(row).volume == &last.volume()) continue;  // its queue is still at work
    const bool is_stored = !std::ranges::contains(lacking, row);
    const bool has_key = last.knows_key_of(row);
    if (has_key && !is_stored) fail(row + " is lost, but a retry does not store it");
    if (is_stored && !has_key && has_archive && !has_backup_without_base_)
      fail("the key of " + row + " is lost");
  }
}

}  // namespace rqlite::deployments
