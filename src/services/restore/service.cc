#include "services/restore/service.h"

#include <functional>
#include <utility>

#include "common/base/log.h"
#include "storage/replica/store.h"

namespace rqlite::restore {

Service::Service(Context context) : context_(std::move(context)) {}

Status Service::prepare_restore(raft::RaftId member, bool may_restore) {
  handover_ = backups_.make_handover(member);
  if (handover_) restore_.take_over_with(*handover_);
  return may_restore ? restore_.prepare() : Status();
}

void Service::open(OpenNode node) {
  node_ = std::make_unique<OpenNode>(std::move(node));
  if (handover_) handover_->start({*node_, std::bind_front(&Service::archive_writes, this)});
}

void Service::start() {
  restore_.run(*node_);
  backups_.start(node_->store, node_->recorder,
                 [this] { return handover_ ? handover_->owner() : backup::Owner::kUnknown; });
}

Service::Resume Service::resume() {
  const std::optional<Resume> way = handover_ ? handover_->resume() : std::nullopt;
  if (!way) return Resume::kNot;
  // Members cannot agree to drop their data: one that did would join the others again.
  const bool is_alone = node_->store.member().membership().entries().size() == 1;
  if (*way == Resume::kWithData ||
      (*way == Resume::kByRestore && is_alone && restore_.restores_all_of(*handover_))) {
    warn("uploader", "the cluster that took over is gone, so this node {}",
         *way == Resume::kWithData ? "takes writes again" : "restores its backup");
    return *way;
  }
  if (!std::exchange(has_said_why_, true)) {
    warn("uploader",
         "the cluster that took over is gone, but has stored writes. Replace this cluster with "
         "one that restores the right data");
  }
  return Resume::kNot;
}

bool Service::end_handover(bool is_drained, bool had_cluster) {
  if (!handover_) return true;
  // A node that has served no client may still have writes of an earlier start.
  handover_->stop(final_upload_ != nullptr ? is_drained : !had_cluster && !node_);
  if (!node_) return true;
  if (handover_->has_missed()) {
    warn("uploader",
         "the next cluster has not waited for this node, and may lack its last writes. Get them "
         "with rqlite-history restore -cluster {}",
         node_->store.member().cluster_id());
  }
  const std::uint64_t letters = node_->dead_letters();
  if (letters > 0) {
    warn("uploader",
         "no backup has the {} dead letters of this node, so keep {}. A node that starts with that "
         "folder can resend them",
         letters, node_->store.paths().queue());
  }
  return !handover_->has_missed() && letters == 0;
}

}  // namespace rqlite::restore
