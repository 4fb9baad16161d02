#include "services/archive/archive_service.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "services/archive/branches.h"
#include "services/archive/pruning.h"
#include "services/archive/verification.h"

namespace rqlite::archive {
namespace {

using namespace std::chrono_literals;

// How soon the thread notices that its node leads.
constexpr Nanos kPollEvery = 100ms;
constexpr Nanos kRetryAfter = 1s;
constexpr Nanos kRetryForkAfter = 10s;
// A new cluster, or an erasure, leaves a node without history for a moment.
constexpr Nanos kWarnAfter = 2s;
constexpr Nanos kWarnEvery = 10min;

}  // namespace

ArchiveService::ArchiveService(backup::BackupConfig config, Dependencies dependencies)
    : config_(std::move(config)),
      deps_(std::move(dependencies)),
      clock_(deps_.storage.clock),
      storage_(config_.place, 1, deps_.storage),
      bucket_(storage_.front(), name_of(config_.place)),
      pause_(clock_),
      archiver_(config_.encryption, {deps_.database, deps_.history, bucket_, clock_}),
      thread_("archive", [this] { run(); }) {}

Status ArchiveService::flush(TimePoint deadline) {
  const int wanted = ++flushes_wanted_;
  pause_.wake();
  Status outcome;
  const auto is_done = [&] {
    outcome = flushed_;
    return flushes_done_ >= wanted;
  };
  if (pause_.wait(is_done, deadline)) return outcome;
  return {Code::kDeadline, "the upload takes longer than stop_timeout"};
}

void ArchiveService::stop() {
  pause_.stop();
  verification_.cancel();
  storage_.cancel();
  thread_.join();
}

ArchiveService::Report ArchiveService::report() const {
  MutexLock lock(mutex_);
  return report_;
}

void ArchiveService::run() {
  log("uploader", "archiving writes every {}", format_duration(config_.history));
  TimePoint next;
  while (pause_.sleep(kPollEvery)) {
    const TimePoint now = clock_.now();
    if (const int wanted = flushes_wanted_; wanted != flushes_done_) {
      const Status outcome = last_round();
      pause_.change([&] {
        flushes_done_ = wanted;
        flushed_ = outcome;
      });
    } else if (!deps_.database.leads()) {
      next = now;
      warn_at_.reset();
      MutexLock lock(mutex_);
      report_ = {report_.objects, report_.bytes, 0, {}, {}, std::nullopt};
    } else if (now >= next) {
      next = later(now, round());
    }
  }
}

Status ArchiveService::last_round() {
  if (deps_.database.leads()) {
    round();
    // Not `last_index`: a backup that has ended since need not have the last writes.
    const Report now = report();
    if (now.failure.ok() && is_complete_) return {};
    if (now.failure.ok()) return {Code::kUnavailable, "the archive needs a new backup"};
    if (deps_.database.leads()) return now.failure;
  }
  MutexLock lock(archiver_mutex_);
  return archiver_.upload_as_follower();
}

Nanos ArchiveService::round() {
  const TimePoint began = clock_.now();
  const bool is_empty = deps_.database.has_nothing_new();
  {
    MutexLock lock(mutex_);
    if (!report_.complete_at) report_.complete_at = began;
  }
  MutexLock archiver_lock(archiver_mutex_);
  const Status outcome = archiver_.upload();
  if (archiver_.is_forked() && !warn_at_) warn_at_ = began;
  if (!pause_.is_stopped()) log_outcome(outcome);
  publish();
  MutexLock lock(mutex_);
  report_.failure = outcome;
  if (!outcome.ok()) return archiver_.is_forked() ? kRetryForkAfter : kRetryAfter;
  is_complete_ = is_empty || archiver_.is_restorable();
  if (is_complete_) report_.complete_at = began;
  // The first change needs a backup at once, and until then a round sends no request.
  return is_empty ? kPollEvery : config_.history;
}

void ArchiveService::log_outcome(const Status& outcome) {
  if (outcome.ok()) {
    warn_at_.reset();
    if (std::exchange(has_warned_, false)) log("uploader", "archiving writes again");
    return;
  }
  if (!warn_at_) warn_at_ = later(clock_.now(), kWarnAfter);
  if (clock_.now() < *warn_at_) return;
  warn("uploader", "cannot archive writes in {}: {}", text_of(config_.place), outcome.text());
  warn_at_ = later(clock_.now(), kWarnEvery);
  has_warned_ = true;
}

void ArchiveService::publish() {
  std::string reason = archiver_.backup_reason(deps_.apply_time());
  if (!reason.empty() && reason != report().backup_reason) {
    log("uploader", "the archive needs a new backup: {}", reason);
  }
  MutexLock lock(mutex_);
  report_.objects = archiver_.objects();
  report_.bytes = archiver_.bytes();
  report_.last_index = archiver_.is_restorable() && !archiver_.is_forked() ? archiver_.last() : 0;
  report_.backup_reason = std::move(reason);
}

void ArchiveService::on_copy(std::uint64_t index, const execution::SessionState& session,
                             Bytes keys) {
  copy_ = {index, unix_milliseconds_of(clock_.wall_now()), session, std::move(keys)};
  apply_time_at_copy_ = deps_.apply_time();
}

bool ArchiveService::wants_backup() {
  const Report now = report();
  return now.failure.ok() && !now.backup_reason.empty();
}

Status ArchiveService::before_backup(const std::string& name, const std::string& sha256,
                                     bool is_extra,
                                     const std::optional<backup::Version>& continued) {
  base_of_copy_.reset();
  // The next leader may use the same name, for which it stores another base.
  if (!deps_.database.leads()) return {Code::kNotLeader, "this node is no longer the leader"};
  MutexLock lock(archiver_mutex_);
  const Result<Object> base = archiver_.add_base(copy_, name, sha256, continued);
  if (base.ok()) base_of_copy_ = *base;
  if (base.ok() || is_extra || archiver_.is_forked()) return base.status();
  // A backup alone is better than none.
  warn("uploader", "no writes can be replayed on the backup {}: {}", name, base.error().text());
  return {};
}

Result<std::vector<std::string>> ArchiveService::backups_of_branches(backup::Storage& storage) {
  const Result<std::vector<Branch>> branches = find_branches({storage, bucket_.name()});
  if (!branches.ok()) return branches.error();
  std::vector<std::string> names;
  for (const Branch& each : *branches) {
    if (each.is_open()) names.push_back(bucket_.backup_of(each.base));
  }
  return names;
}

Result<bool> ArchiveService::may_fork(backup::Storage& storage, const std::string& origin,
                                      const std::string& other) {
  const Bucket bucket(storage, bucket_.name());
  const std::string own = deps_.database.version().cluster;
  const Result<Bucket::Inventory> found = bucket.inventory(own);
  if (!found.ok()) return found.error();
  const Result<std::vector<Link>> links = read_links(bucket);
  if (!links.ok()) return links.error();
  // `keep` deletes a cluster's last backup only if another one continues it.
  if (!found->bases.empty() || std::ranges::count(*links, own, &Link::predecessor) > 0)
    return false;
  return relatives_of(other, *links).contains(origin);
}

Result<bool> ArchiveService::is_related(backup::Storage& storage, const std::string& other) {
  const Result<std::vector<Link>> links = read_links(Bucket(storage, bucket_.name()));
  if (!links.ok()) return links.error();
  return relatives_of(other, *links).contains(deps_.database.version().cluster);
}

void ArchiveService::after_backup() {
  Bytes().swap(copy_.keys);  // frees megabytes until the next backup
  MutexLock lock(archiver_mutex_);
  archiver_.on_backup(base_of_copy_, apply_time_at_copy_);
  publish();
}

void ArchiveService::prune(backup::Storage& storage, const std::string& name,
                           const std::set<std::string>& alone) {
  const Status pruned = archive::prune({storage, bucket_.name()}, deps_.database.version().cluster,
                                       name, copy_.index, config_.prune_predecessors, alone);
  if (!pruned.ok()) warn("uploader", "cannot delete old archived writes: {}", pruned.text());
}

std::vector<Object> ArchiveService::bases_to_verify(const Bucket::Inventory& found,
                                                    const std::string& name) const {
  const auto base = std::ranges::find_if(
      found.bases, [&](const Object& each) { return bucket_.backup_of(each) == name; });
  if (base == found.bases.end()) return {};
  const bool has_earlier = base != found.bases.begin() && std::prev(base)->engine == base->engine;
  return {has_earlier ? std::prev(base) : base, std::next(base)};
}

Status ArchiveService::verify(backup::Storage& storage, const std::string& name,
                              const std::string& path, const Restore& restore) {
  if (wants_backup()) return {Code::kUnavailable, "the archive waits for a new backup"};
  const auto identities = [this]() -> Result<std::vector<age::Identity>> {
    if (config_.identities.empty()) return backup::no_identity();
    return config_.identities;
  };
  const Reader reader{{&storage}, bucket_.name(), identities, verification_};
  const Result<Bucket::Inventory> found =
      reader.bucket().inventory(deps_.database.version().cluster);
  if (!found.ok()) return found.error();
  std::vector<Object> bases = bases_to_verify(*found, name);
  if (bases.empty()) return restore(name);
  // The backup before may be for a key that the operator has replaced since.
  if (const Result<Bytes> first = reader.bucket().get(bases.front());
      bases.size() > 1 && first.ok() && !reader.open(bases.front(), first).ok()) {
    bases.erase(bases.begin());
  }
  Status outcome;
  verify_replays(reader, *found, bases,
                 {deps_.storage.files, path, deps_.replay, DiskSpace::Use::kCopy}, restore,
                 [&](const Result<std::string>& each) {
                   if (each.ok()) log("uploader", "verified {}", *each);
                   if (outcome.ok()) outcome = each.status();
                 });
  return outcome;
}

Status ArchiveService::compare_checksums(backup::Storage& storage, const std::string& name) {
  const Bucket bucket(storage, bucket_.name());
  const Result<Bucket::Inventory> found = bucket.inventory(deps_.database.version().cluster);
  if (!found.ok()) return found.error();
  const std::vector<Object> bases = bases_to_verify(*found, name);
  return bases.empty() ? Status() : verify_checksums(bucket, bases);
}

}  // namespace rqlite::archive
