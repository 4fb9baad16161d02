#include "api/http/local_node.h"

#include <utility>

#include "common/base/text.h"
#include "services/queue/spaced_numbers.h"
#include "storage/replica/consensus.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/store.h"

namespace rqlite::http {

LocalNode::LocalNode(Options options, net::Handler& api, Users& users, const Clock& clock)
    : options_(std::move(options)),
      api_(api),
      users_(users),
      clock_(clock),
      activity_(clock, options_.slow_log) {}

void LocalNode::open(const Parts& parts) {
  parts_.emplace(parts);
  encoded_id_ = percent_encode(parts.store.member().node_id());
  log_end_at_open_ = parts.store.consensus().status().last;
  is_open_ = true;
}

std::uint64_t LocalNode::shown_number(std::uint64_t contiguous) const {
  if (!shows_spaced_numbers_) {
    // A new node accepts requests before it has learned the level of its cluster.
    const bool is_new = member().level() == command::kFirstLevel && !member().has_data().ok();
    if ((is_new ? options_.level_max : member().level()) < command::kNinthLevel) return contiguous;
    shows_spaced_numbers_ = true;
  }
  return queue::spaced(contiguous);
}

replica::Database& LocalNode::database() const { return parts_->store.database(); }
replica::ClusterMember& LocalNode::member() const { return parts_->store.member(); }
replica::DataDirectory& LocalNode::directory() const { return parts_->store.directory(); }

RequestCost LocalNode::cost(RequestCost::Form form, bool may_write) const {
  const std::size_t members = may_write && is_open() ? member().membership().entries().size() : 0;
  return {form, members > 0 ? members - 1 : 0, options_.memory.counts_untouched};
}

std::shared_ptr<Upload> LocalNode::new_upload() {
  if (!is_open()) return nullptr;
  return std::make_shared<Upload>(uploads_, directory().files(), directory().scratch_path());
}

std::optional<WallTime> LocalNode::last_backup() const {
  const WallTime at = last_backup_;
  return at == WallTime() ? std::nullopt : std::optional(at);
}

}  // namespace rqlite::http
