#include "rqlited/drain.h"

#include <algorithm>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/result.h"
#include "services/backup/storage.h"

namespace rqlite::rqlited {
namespace {

constexpr std::chrono::milliseconds kArchiveRetryAfter{500};
constexpr std::chrono::milliseconds kAskVotersEvery{100};

}  // namespace

bool Drain::run() {
  const bool has_archive = archive_ != nullptr && archive_->has_archive();
  if (has_archive && can_transfer()) back_up_while_leading();
  const Queued queued = node_.drain_queue(options_.queue_timeout);
  node_.drain_clients(queued == Queued::kStored
                          ? options_.request_timeout
                          : std::min<Nanos>(options_.request_timeout, kStalledRequestTimeout));
  has_led_ = node_.leads();
  const bool cannot_leave = options_.leaves && !node_.leave() && options_.must_leave;
  const bool owes_backup = archive_ != nullptr && !has_archive && node_.votes();
  const OtherVoters others = owes_backup ? node_.ask_other_voters() : OtherVoters();
  // A voter that is about to exit would take the right to store the last backup with it.
  const bool has_successor = !owes_backup || others.serving > 0;
  if (options_.transfers_leadership && !cannot_leave && has_successor && can_transfer()) {
    node_.transfer_leadership();
  }
  // Only now, because a leader commits the queued writes of other members until the transfer.
  const bool is_stored = has_archive ? finish_archive(queued)
                                     : !owes_backup || others.go_on() || finish_backup(queued);
  return queued != Queued::kAtRisk && is_stored && !cannot_leave;
}

bool Drain::finish_backup(Queued queued) {
  const Nanos timeout = archive_->stop_timeout();
  const TimePoint deadline = later(clock_.now(), timeout);
  const TimePoint drained_by = later(clock_.now(), std::min<Nanos>(kShortUpload, timeout / 2));
  Status status;
  while (true) {
    // Before the storage is asked, so that a leader that is gone has already stored its backup.
    const OtherVoters others = node_.ask_other_voters();
    if (others.go_on()) return true;
    // Their queued writes need this node for a majority, and belong into the backup.
    if (others.draining > 0 && clock_.now() < drained_by && sleeper_.sleep(kAskVotersEvery))
      continue;
    status = try_upload(deadline);
    const bool needs_leader = status.code() == Code::kNoLeader;
    const Nanos pause = needs_leader ? kAskVotersEvery : kArchiveRetryAfter;
    const bool may_pass = needs_leader ? others.can_back_up() : backup::is_temporary(status);
    if (!may_pass || clock_.now() + pause >= deadline || !sleeper_.sleep(pause)) break;
  }
  if (status.ok() && queued != Queued::kStored) {
    status = {Code::kUnavailable, "queued writes are left"};
  }
  if (!status.ok()) {
    warn("uploader", "the last backup lacks the last writes, so keep the data directory: {}",
         status.text());
  }
  return status.ok();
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
  return try_upload(is_responsible() ? deadline
                                     : std::min<TimePoint>(deadline, clock_.now() + kShortUpload));
}

Status Drain::try_upload(TimePoint deadline) {
  const bool has_all = archive_->has_acknowledged_writes();
  RETURN_IF_ERROR(archive_->complete(deadline));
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
