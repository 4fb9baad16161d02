#include "services/restore/handover_service.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "common/base/result.h"
#include "services/backup/succession.h"
#include "services/restore/restore_checks.h"
#include "storage/replica/store.h"

namespace rqlite::restore {
namespace {

using archive::Handover;

// How long a start waits for a storage that may be out of order, and a stop at least.
constexpr Nanos kHandoverCallTimeout = std::chrono::seconds(5);
constexpr Nanos kLookAtNodeEvery = std::chrono::milliseconds(20);
constexpr Nanos kLeaveAgainAfter = std::chrono::milliseconds(200);

constexpr const char* kNotClaimedYet =
    "this node takes no writes until the storage of its backups has shown that no other cluster "
    "does";

}  // namespace

HandoverService::HandoverService(const backup::BackupConfig& config, archive::NodeNames names,
                                 const Context& context)
    : place_(config.place),
      leave_timeout_(std::max(config.stop_timeout, kHandoverCallTimeout)),
      has_archive_(config.history > Nanos::zero()),
      is_requested_(config.handover.has_value()),
      names_(std::move(names)),
      context_(context),
      clock_(context.clock),
      pause_(std::make_shared<Pause>(clock_)),
      storage_(place_, 1, context_.storage(names_.member)),
      thread_("handover", [this] { run(); }) {}

archive::NodeNames HandoverService::names_in(std::string cluster) const {
  archive::NodeNames names = names_;
  names.cluster = std::move(cluster);
  return names;
}

Status HandoverService::take(const std::string& cluster, backup::StoragePool& storages,
                             Nanos timeout) {
  bool has_taken = false;
  pause_->change([&] { has_taken = !taken_for_.empty(); });
  if (has_taken) return {};
  archive::Takeover takeover({storages.front(), name_of(place_)}, names_in(cluster), clock_);
  const Status status = takeover.take(storages.sleeper(), timeout);
  if (!status.ok()) return status.with_context("failed to take over " + text_of(place_));
  pause_->change([&] { taken_for_ = cluster; });
  return {};
}

void HandoverService::start(Parts parts) {
  parts.node.hold_back_writes(kNotClaimedYet);
  parts.node.store.database().refuse_writes(true);
  pause_->change([&] { parts_.emplace(std::move(parts)); });
}

void HandoverService::await_claim(bool may_give_up) {
  (void)pause_->wait([this] { return is_decided_; }, later(clock_.now(), kHandoverCallTimeout));
  MutexLock lock(decision_mutex_);
  if (is_requested_ || !may_give_up || is_decided()) return;
  warn("uploader", "this node takes writes before {} has shown that no other cluster does",
       text_of(place_));
  has_unclaimed_writes_ = true;
  open_for_writes(backup::Owner::kUnknown);
}

bool HandoverService::has_missed() const {
  if (!handover_) return false;
  const bool has_lost_claim = handover_->state() != Handover::State::kClaiming;
  return handover_->has_missed() || (has_unclaimed_writes_ && has_lost_claim);
}

bool HandoverService::is_decided() {
  return pause_->wait([this] { return is_decided_; }, clock_.now());
}

Status HandoverService::stop(bool is_archived) {
  bool has_parts = false;
  pause_->change([&] {
    leaves_ = leaves_.value_or(is_archived);
    has_parts = parts_.has_value();
  });
  if (is_archived) {
    (void)pause_->wait([this] { return has_ended_; },
                       later(clock_.now(), has_parts ? leave_timeout_ : kHandoverCallTimeout));
  }
  pause_->stop();
  storage_.cancel();
  thread_.join();
  if (is_archived && has_unclaimed_writes_ && !has_missed()) {
    return {Code::kUnavailable, "the storage has not shown that no other cluster takes writes"};
  }
  // A node that has handed over has already looked.
  const bool must_look = handover_ && handover_->state() != Handover::State::kWaiting;
  return is_archived && must_look ? left_ : Status();
}

void HandoverService::run() {
  bool has_parts = false;
  bool is_failing = false;
  std::string taken_for;
  std::optional<bool> leaves;
  const auto is_stopping = [&] {
    has_parts = parts_.has_value();
    taken_for = taken_for_;
    leaves = leaves_;
    return leaves.has_value();
  };
  for (TimePoint next = clock_.now(); !pause_->wait(is_stopping, next) && !pause_->is_stopped();) {
    const TimePoint began = clock_.now();
    if (!takeover_ && !taken_for.empty()) takeover_.emplace(bucket(), names_in(taken_for), clock_);
    if (has_parts) find_cluster();
    if (takeover_ && (!handover_ || handover_->state() == Handover::State::kClaiming)) {
      // At worst, the cluster before takes the storage back, and this node does not serve.
      (void)takeover_->keep_heartbeat();
    }
    const Status status = handover_ ? poll() : Status();
    if (!status.ok() && !is_failing && !pause_->is_stopped()) {
      warn("uploader", "cannot take part in a handover through {} yet: {}", text_of(place_),
           status.text());
    }
    is_failing = !status.ok();
    next = later(began, handover_ ? Handover::kPollEvery : kLookAtNodeEvery);
  }
  if (leaves.value_or(false)) {
    if (has_parts) find_cluster();
    // The objects of a start that has failed.
    if (!handover_ && !taken_for.empty())
      handover_.emplace(bucket(), names_in(taken_for), self(), clock_);
    if (handover_) leave();
  }
  pause_->change([this] { has_ended_ = true; });
}

void HandoverService::leave() {
  Status status = handover_->leave();
  while (backup::is_temporary(status) && pause_->sleep(kLeaveAgainAfter))
    status = handover_->leave();
  if (status.ok() || !pause_->is_stopped()) pause_->change([&] { left_ = status; });
}

Status HandoverService::poll() {
  Status status = handover_->poll();
  if (handover_->is_owner()) owner_ = backup::Owner::kThis;
  resume_ = handover_->resume();
  // Followers may still deliver queued writes, and keep their markers until a backup has those.
  // Only the leader can take it, and its uploader logs a failure.
  if (!has_archive_ && handover_->state() == Handover::State::kWaiting &&
      parts_->node.store.member().is_leader()) {
    (void)parts_->archive_writes(later(clock_.now(), Handover::kPollEvery));
  }
  return status;
}

void HandoverService::find_cluster() {
  replica::Store& store = parts_->node.store;
  if (handover_ || store.member().waits() || store.view().awaits_backup()) return;
  archive::NodeNames names = names_in(store.member().cluster_id());
  if (names.cluster.empty()) return;
  for (const backup::Version& origin :
       backup::read_versions(context_.files, store.paths().backup_origins())) {
    // It was recovered with a peers file.
    if (origin.index == 0) names.replaced.push_back(origin.cluster);
  }
  handover_.emplace(bucket(), std::move(names), self(), clock_);
}

void HandoverService::admit_writes() {
  MutexLock lock(decision_mutex_);
  has_unclaimed_writes_ = false;
  open_for_writes(handover_->is_owner() ? backup::Owner::kThis : backup::Owner::kUnknown);
}

void HandoverService::open_for_writes(backup::Owner owner) {
  owner_ = owner;
  parts_->node.store.database().refuse_writes(false);
  parts_->node.hold_back_writes("");
  pause_->change([this] { is_decided_ = true; });
}

void HandoverService::end_writes(const std::string& why) {
  MutexLock lock(decision_mutex_);
  owner_ = backup::Owner::kAnother;
  parts_->node.refuse_writes(why);
  parts_->node.store.database().refuse_writes(true);
  pause_->change([this] { is_decided_ = true; });
}

Status HandoverService::archive_writes(TimePoint deadline) {
  replica::Database& database = parts_->node.store.database();
  while (parts_->node.has_queued_writes()) {
    if (clock_.now() >= deadline || !pause_->sleep(kLookAtNodeEvery)) {
      return {Code::kDeadline, "queued writes are left"};
    }
  }
  if (parts_->node.store.member().is_leader()) {
    // It waits for the writes that were on their way, and for those of earlier leaders.
    const Awaited<Status> applied(pause_);
    database.hold_writes([done = applied.taker()](const Result<replica::WriteGate::Hold>& hold) {
      done(hold.status());
    });
    RETURN_IF_ERROR(
        applied.wait_until(deadline).value_or(Status(Code::kDeadline, "a write is still running")));
  }
  return parts_->archive_writes(deadline);
}

std::optional<backup::Origin> HandoverService::origin() {
  return backup::Origin::parse(parts_->node.store.view().restored().origin);
}

Status HandoverService::may_restore() {
  if (!is_requested_) return invalid(R"(it gives up its data only with "handover": true)");
  // Members cannot agree to drop their data: one that did would join the others again.
  if (parts_->node.store.member().membership().entries().size() > 1) {
    return invalid("its cluster has several members");
  }
  return check_restores_all(context_, place_, storage_, names_);
}

}  // namespace rqlite::restore
