#include "services/restore/service.h"

#include <functional>
#include <utility>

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
                 [this] { return handover_ && handover_->is_superseded(); });
}

void Service::end_handover(bool is_drained, bool had_cluster) {
  // A node that has served no client may still have writes of an earlier start.
  if (handover_) handover_->stop(final_upload_ != nullptr ? is_drained : !had_cluster && !node_);
}

}  // namespace rqlite::restore
