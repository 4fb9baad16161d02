#include "services/restore/handover_service.h"

#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "common/base/result.h"
#include "services/backup/succession.h"
#include "storage/replica/store.h"

namespace rqlite::restore {
namespace {

using archive::Handover;

// How long a start or a stop waits for a storage that may be out of order.
constexpr Nanos kHandoverCallTimeout = std::chrono::seconds(2);
// From the time when the node has its data. By then a deployment has stopped the cluster before.
constexpr Nanos kHeartbeatsFor = std::chrono::minutes(10);
constexpr Nanos kLookAtNodeEvery = std::chrono::milliseconds(20);

Handover::Names with_cluster(Handover::Names names, std::string cluster) {
  names.cluster = std::move(cluster);
  return names;
}

}  // namespace

HandoverService::HandoverService(const backup::BackupConfig& config, Handover::Names names,
                                 const Context& context)
    : place_(text_of(config.place)),
      name_(name_of(config.place)),
      names_(std::move(names)),
      context_(context),
      clock_(context.clock),
      pause_(std::make_shared<Pause>(clock_)),
      storage_(config.place, 1, {context_.files, clock_, context_.environment, names_.member}),
      thread_("handover", [this] { run(); }) {}

Status HandoverService::take(const std::string& cluster, backup::StoragePool& storages,
                             Nanos timeout) {
  bool has_taken = false;
  pause_->change([&] { has_taken = !taken_for_.empty(); });
  if (has_taken) return {};
  Handover handover({storages.front(), name_}, with_cluster(names_, cluster), clock_);
  const Status status = handover.take(storages.sleeper(), timeout);
  if (!status.ok()) return status.with_context("failed to take over " + place_);
  pause_->change([&] { taken_for_ = cluster; });
  return {};
}

void HandoverService::start(Parts parts) {
  pause_->change([&] { parts_.emplace(std::move(parts)); });
  (void)pause_->wait([this] { return has_polled_; }, later(clock_.now(), kHandoverCallTimeout));
}

void HandoverService::stop(bool is_archived) {
  pause_->change([&] { leaves_ = leaves_.value_or(is_archived); });
  if (is_archived) {
    (void)pause_->wait([this] { return has_ended_; }, later(clock_.now(), kHandoverCallTimeout));
  }
  pause_->stop();
  storage_.cancel();
  thread_.join();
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
  TimePoint restored_at = clock_.now();
  for (TimePoint next = clock_.now(); !pause_->wait(is_stopping, next) && !pause_->is_stopped();) {
    const TimePoint began = clock_.now();
    find_cluster(taken_for, has_parts);
    const Status status = handover_ && has_parts ? poll() : Status();
    if (!status.ok() && !is_failing && !pause_->is_stopped()) {
      warn("uploader", "cannot take part in a handover through {} yet: {}", place_, status.text());
    }
    is_failing = !status.ok();
    if (has_parts) pause_->change([this] { has_polled_ = true; });
    if (!has_parts || parts_->node.store.view().awaits_backup()) restored_at = began;
    if (handover_) {
      // At worst, the cluster before takes over again, as any new one may.
      (void)handover_->keep_heartbeat(owner_ != backup::Owner::kAnother &&
                                      began < restored_at + kHeartbeatsFor);
    }
    next = later(began, handover_ && has_parts ? Handover::kPollEvery : kLookAtNodeEvery);
  }
  find_cluster(taken_for, /*has_parts=*/false);
  // After a failure, the next cluster only waits longer.
  if (handover_ && leaves.value_or(false)) (void)handover_->leave();
  pause_->change([this] { has_ended_ = true; });
}

Status HandoverService::poll() {
  if (resume_.load() == Resume::kWithData) return {};
  const Status status = handover_->poll(*this);
  if (handover_->is_owner()) owner_ = backup::Owner::kThis;
  if (!status.ok() || !handover_->is_abandoned()) {
    resume_ = std::nullopt;
    return status;
  }
  if (resume_.load()) return {};
  const auto origin = backup::Origin::parse(parts_->node.store.view().restored().origin);
  const Result<Resume> resume = handover_->resume(storage_.sleeper(), origin);
  if (resume.ok()) resume_ = *resume;
  return resume.status();
}

void HandoverService::find_cluster(const std::string& taken_for, bool has_parts) {
  if (handover_) return;
  Handover::Names names = with_cluster(names_, taken_for);
  if (taken_for.empty()) {
    if (!has_parts || parts_->node.store.view().awaits_backup()) return;
    replica::Store& store = parts_->node.store;
    names.cluster = store.member().cluster_id();
    if (names.cluster.empty()) return;
    for (const backup::Version& origin :
         backup::read_versions(context_.files, store.paths().backup_origins())) {
      // It was recovered with a peers file.
      if (origin.index == 0) names.replaced.push_back(origin.cluster);
    }
  }
  handover_.emplace(archive::Bucket(storage_.front(), name_), std::move(names), clock_);
}

void HandoverService::end_writes(const std::string& why) {
  owner_ = backup::Owner::kAnother;
  parts_->node.refuse_writes(why);
  parts_->node.store.database().end_writes();
}

Status HandoverService::archive_writes(TimePoint deadline) {
  replica::Database& database = parts_->node.store.database();
  while (parts_->node.has_queued_writes()) {
    if (clock_.now() >= deadline || !pause_->sleep(kLookAtNodeEvery)) {
      return {Code::kDeadline, "queued writes are left"};
    }
  }
  if (parts_->node.store.view().awaits_backup()) return {};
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

}  // namespace rqlite::restore
