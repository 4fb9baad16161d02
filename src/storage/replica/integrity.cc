#include "storage/replica/integrity.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/log.h"
#include "storage/replica/propose/proposer.h"

namespace rqlite::replica {

void Integrity::scrub(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback) {
  parts_.proposer.put(step, std::move(callback));
}

void Integrity::replace_damaged(std::vector<std::string> tables) {
  log("store",
      "tables that differ from those of the other members: {}. This node replaces its database",
      fmt::join(tables, ", "));
  if (parts_.observer != nullptr) parts_.observer->on_diverged();
  parts_.damage.found(std::move(tables), parts_.snapshotter.counters().exchanged);
}

void Integrity::replace_suspect() {
  log("store", "this node replaces its database, which another program may have changed");
  parts_.damage.found({"*"}, parts_.snapshotter.counters().exchanged);
}

void Integrity::repair() {
  if (!parts_.damage.is_known()) return;
  if (parts_.damage.is_over(parts_.snapshotter.counters().exchanged)) {
    log("store", "this node replaced its database with that of the other members");
  } else if (!parts_.view.is_leader()) {
    parts_.consensus.request_snapshot();
  }
}

}  // namespace rqlite::replica
