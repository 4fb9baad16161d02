#include "services/restore/service.h"

#include <chrono>
#include <functional>
#include <utility>

#include "common/base/log.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/store.h"

namespace rqlite::restore {

Service::Service(Context context) : context_(std::move(context)) {}

Status Service::prepare_restore(raft::RaftId member, bool may_restore) {
  may_restore_ = may_restore;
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
  // First, or an overdue backup would be skipped.
  if (handover_ && !context_.stop.stop_requested()) handover_->await_claim(!may_restore_);
  backups_.start(*node_,
                 [this] { return handover_ ? handover_->owner() : backup::Owner::kUnknown; });
}

bool Service::should_step_down() {
  // The next leader may be in the same state.
  constexpr auto kStepDownsApart = std::chrono::seconds(15);
  replica::ClusterMember& member = node_->store.member();
  if (!handover_ || handover_->is_decided() || !member.is_leader() ||
      member.membership().voters() < 2 || context_.clock.now() < next_step_down_) {
    return false;
  }
  next_step_down_ = later(context_.clock.now(), kStepDownsApart);
  log("uploader", "this leader has not reached the storage yet, so it transfers its leadership");
  return true;
}

Result<bool> Service::resumes() {
  using Resume = HandoverService::Resume;
  const Resume way = handover_ ? handover_->resume() : Resume::kNot;
  if (way == Resume::kNot) return false;
  warn("uploader", "the cluster that took over is gone, so this node {}",
       way == Resume::kWithData ? "takes writes again" : "restores its backup");
  if (way == Resume::kWithData) return true;
  const snapshot::DatabaseFiles& paths = node_->store.paths();
  RETURN_IF_ERROR(context_.files.replace_file(paths.handed_over(), {}));
  RETURN_IF_ERROR(
      replica::decide_fresh_start(context_.files, paths, node_->store.member().cluster_id())
          .status());
  return true;
}

bool Service::end_stop(bool is_drained, bool had_cluster) {
  const bool has_left_nothing = !handover_ || end_handover(is_drained, had_cluster);
  if (final_upload_ != nullptr && is_drained) backups_.finish_pruning();
  return has_left_nothing;
}

bool Service::end_handover(bool is_drained, bool had_cluster) {
  // A node that has served no client may still have writes of an earlier start.
  const Status left =
      handover_->stop(final_upload_ != nullptr ? is_drained : !had_cluster && !node_);
  if (!node_) return true;
  if (handover_->has_missed()) {
    warn("uploader",
         "the next cluster has not waited for this node, and may lack its last writes. Get them "
         "with rqlite-history restore -cluster {}",
         node_->store.member().cluster_id());
  } else if (!left.ok()) {
    warn("uploader",
         "cannot tell whether the next cluster has waited for this node, and a cluster before "
         "will not resume: {}",
         left.text());
  }
  const std::uint64_t letters = node_->dead_letters();
  if (letters > 0) {
    warn("uploader",
         "no backup has the {} dead letters of this node, so keep {}. A node that starts with that "
         "folder can resend them",
         letters, node_->store.paths().queue());
  }
  return !handover_->has_missed() && left.ok() && letters == 0;
}

}  // namespace rqlite::restore
