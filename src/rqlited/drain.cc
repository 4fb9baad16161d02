#include "rqlited/drain.h"

#include <algorithm>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/result.h"

namespace rqlite::rqlited {
namespace {

constexpr std::chrono::milliseconds kArchiveRetryAfter{500};

}  // namespace

bool Drain::run() {
  if (archive_ != nullptr && can_transfer()) back_up_while_leading();
  const Queued queued = node_.drain_queue(options_.queue_timeout);
  node_.drain_clients(queued == Queued::kStored
                          ? options_.request_timeout
                          : std::min<Nanos>(options_.request_timeout, kStalledRequestTimeout));
  has_led_ = node_.leads();
  const bool cannot_leave = options_.leaves && !node_.leave() && options_.must_leave;
  if (options_.transfers_leadership && !cannot_leave && can_transfer()) node_.transfer_leadership();
  // Only now, because a leader commits the queued writes of other members until the transfer.
  const bool is_archived = archive_ == nullptr || finish_archive(queued);
  return queued != Queued::kAtRisk && is_archived && !cannot_leave;
}

// Only a leader takes backups, and the node should still serve its cluster while it does.
void Drain::back_up_while_leading() {
  const TimePoint began = clock_.now();
  const Nanos timeout = archive_->has_backup()
                            ? std::min<Nanos>(kShortUpload, archive_->stop_timeout())
                            : archive_->stop_timeout();
  // finish_archive() tries again, and reports a failure.
  (void)archive_->complete(later(began, timeout));
  backup_took_ = clock_.now() - began;
}

bool Drain::finish_archive(Queued queued) {
  const Nanos timeout = archive_->stop_timeout();
  const TimePoint deadline =
      later(clock_.now(), std::max(timeout - backup_took_, std::min<Nanos>(timeout, kShortUpload)));
  Status status = try_archive(deadline);
  if (is_worth_retrying(status)) {
    log("uploader", "waiting up to {} for the archive before shutdown: {}",
        format_duration(timeout), status.text());
  }
  while (is_worth_retrying(status) && clock_.now() + kArchiveRetryAfter < deadline &&
         sleeper_.sleep(kArchiveRetryAfter)) {
    status = try_archive(deadline);
  }
  if (!is_responsible()) status = {};
  if (status.ok() && queued != Queued::kStored) {
    status = {Code::kUnavailable, "queued writes are left"};
  }
  if (!status.ok()) {
    warn("uploader", "the last writes are not archived, so keep the data directory: {}",
         status.text());
  }
  return status.ok();
}

// Every member tries, because the leader may have just failed.
Status Drain::try_archive(TimePoint deadline) {
  const bool has_all = archive_->has_acknowledged_writes();
  RETURN_IF_ERROR(archive_->complete(
      is_responsible() ? deadline : std::min<TimePoint>(deadline, clock_.now() + kShortUpload)));
  if (has_all) return {};
  return {Code::kNoLeader, "no leader has confirmed the last entries of this node's log"};
}

bool Drain::is_worth_retrying(const Status& failure) {
  const Code code = failure.code();
  // The leader may be stopping, too, and needs its quorum until it has taken the backup.
  if (code == Code::kNoLeader) return true;
  return is_responsible() &&
         (code == Code::kUnavailable || code == Code::kNotLeader || code == Code::kDeadline);
}

bool Drain::is_responsible() {
  return has_led_ || node_.leads() || (!node_.has_leader() && node_.is_member());
}

}  // namespace rqlite::rqlited
