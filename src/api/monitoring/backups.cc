#include "api/monitoring/backups.h"

#include <algorithm>
#include <string>

#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "services/backup/object_names.h"

namespace rqlite::monitoring {
namespace {

using ArchiveReport = archive::ArchiveService::Report;

void add_archive_status(JsonTree& status, const ArchiveReport& report, Nanos interval) {
  status["upload_interval"] = format_duration(interval);
  status["objects"] = report.objects;
  status["bytes"] = report.bytes;
  status["last_index"] = report.last_index;
  if (!report.failure.ok()) status["error"] = report.failure.text();
  if (!report.backup_reason.empty()) {
    status["needs_backup"] = report.backup_reason;
  }
}

void add_archive_metrics(MetricsText& text, const ArchiveReport& report, Nanos interval,
                         TimePoint now) {
  text.counter("rqlite_backup_history_objects_total",
               "Objects that this node added to the archive of writes.", report.objects);
  text.counter("rqlite_backup_history_bytes_total",
               "Bytes that this node added to the archive of writes.", report.bytes);
  text.gauge("rqlite_backup_history_failing",
             "1 if this node is the leader and its last attempt to archive writes failed.",
             report.failure.ok() ? 0 : 1);
  const Nanos behind = report.complete_at ? now - *report.complete_at : Nanos::zero();
  text.gauge("rqlite_backup_history_overdue_seconds",
             "Time by which the archive of writes lags more than configured, on the leader.",
             std::max(behind, interval) - interval);
}

}  // namespace

void Backups::add_to(JsonTree& tree) const {
  const auto running = service_.backup_report();
  if (!running) return;
  const backup::UploadReport& report = running->uploads;
  JsonTree& backups = tree["auto_backups"];
  backups["upload_destination"] = text_of(running->config.place);
  backups["upload_interval"] = format_duration(running->config.interval);
  backups["last_upload_time"] =
      report.uploads == 0 ? "0001-01-01T00:00:00Z" : format_time(report.last_at);
  backups["last_upload_duration"] = format_duration(report.last_took);
  backups["last_index"] = std::to_string(report.last_index);
  std::string recipients;
  for (const age::Recipient& each : running->config.encryption.recipients) {
    recipients += (recipients.empty() ? "" : ",") + each.text();
  }
  if (!recipients.empty()) backups["recipients"] = recipients;
  if (report.has_looked) {
    backups["newest_backup_time"] = report.newest_at ? format_time(*report.newest_at) : "";
  }
  if (const auto& last = running->verification) {
    backups["last_verification_time"] = format_time(last->at);
    backups["last_verification"] = last->text();
  }
  if (running->archive)
    add_archive_status(backups["history"], *running->archive, running->config.history);
}

void Backups::add_to(MetricsText& text) const {
  const auto running = service_.backup_report();
  if (!running) return;
  const backup::UploadReport& report = running->uploads;
  text.counter("rqlite_backups_total", "Automatic backups that this node uploaded.",
               report.uploads);
  text.counter("rqlite_backup_failures_total", "Failed automatic backup attempts.",
               report.failed_copies + report.failed_uploads);
  text.gauge("rqlite_backup_failing",
             "1 if this node is the leader and its last automatic backup attempt failed.",
             report.is_failing ? 1 : 0);
  text.gauge("rqlite_backup_last_timestamp_seconds",
             "Unix time of the last automatic backup since this node started; 0 if there is none.",
             report.last_at.time_since_epoch());
  text.gauge("rqlite_backup_newest_timestamp_seconds",
             "Unix time of the cluster's newest stored backup; 0 if none is known.",
             report.newest_at.value_or(WallTime()).time_since_epoch());
  const Nanos incomplete_for =
      report.complete_at ? clock_.wall_now() - *report.complete_at : Nanos::zero();
  const Nanos interval = running->config.interval;
  text.gauge("rqlite_backup_overdue_seconds",
             "Time by which the next automatic backup is overdue, on the leader.",
             std::max(incomplete_for, interval) - interval);
  text.gauge("rqlite_backup_last_bytes", "Size of the last automatic backup.", report.last_bytes);
  text.gauge("rqlite_backup_last_seconds",
             "Time that the upload of the last automatic backup took.", report.last_took);
  const auto& verification = running->verification;
  text.gauge(
      "rqlite_backup_unusable",
      "1 if this node is the leader and the last backup that it verified cannot be restored.",
      verification && !verification->outcome.ok() ? 1 : 0);
  add_archive_metrics(text, running->archive.value_or(ArchiveReport()), running->config.history,
                      clock_.now());
}

void Backups::add_to(CounterMaps& maps) const {
  const restore::AutoRestore::Counters& restores = service_.restore_counters();
  put(maps["downloader"], {{"num_downloads_ok", restores.downloads.done},
                           {"num_downloads_fail", restores.downloads.failed},
                           {"download_bytes", restores.downloads.bytes}});
  put(maps["store"], {{"num_auto_restores", restores.done},
                      {"num_auto_restores_failed", restores.failed},
                      {"num_auto_restores_skipped", restores.skipped}});
  const auto running = service_.backup_report();
  if (!running) return;
  const backup::UploadReport& report = running->uploads;
  put(maps["uploader"], {{"num_uploads_ok", report.uploads},
                         {"num_uploads_fail", report.failed_uploads},
                         {"num_uploads_skipped", report.skipped},
                         {"num_uploads_skipped_id", report.skipped_there},
                         {"num_sum_get_fail", report.unknown_there},
                         {"total_upload_bytes", report.bytes},
                         {"last_upload_bytes", report.last_bytes}});
  put(maps["store"], {{"num_provider_checks", report.checks},
                      {"num_provider_provides", report.copies},
                      {"num_provider_provides_fail", report.failed_copies}});
}

}  // namespace rqlite::monitoring
