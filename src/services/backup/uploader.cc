#include "services/backup/uploader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "services/backup/gentle_writer.h"
#include "services/backup/object_names.h"
#include "services/backup/packing.h"
#include "services/backup/scratch_writer.h"
#include "services/backup/sha256.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

constexpr int kCopyAttempts = 11;  // the first, and ten more
constexpr auto kCopyPause = 500ms;

constexpr Nanos kExtraPauseMin = 1s;
constexpr Nanos kExtraPauseMax = 5min;

constexpr std::string_view kCannotSee = "cannot see whose backup is there";

}  // namespace

bool Database::has_nothing_new() {
  const std::optional<Origin> restored = origin();
  return restored ? restored->is_unchanged : version().index == 0;
}

Uploader::Uploader(BackupConfig config, Dependencies dependencies)
    : config_(std::move(config)),
      place_(text_of(config_.place)),
      recipients_id_(config_.encryption.recipients_id()),
      deps_(std::move(dependencies)),
      sides_(deps_.storage, name_of(config_.place), place_,
             {deps_.files, deps_.clock, deps_.sleeper}, deps_.record_path),
      forks_(read_versions(deps_.files, deps_.forks_path)) {
  if (config_.keep.is_set()) {
    retention_.emplace(deps_.storage, name_of(config_.place), config_.keep,
                       config_.prune_predecessors);
  }
  if (config_.has_daily_copies)
    daily_copies_.emplace(deps_.storage, name_of(config_.place), deps_.clock);
}

UploadReport Uploader::report() const {
  MutexLock lock(mutex_);
  return report_;
}

void Uploader::count(const std::function<void(UploadReport&)>& change) {
  MutexLock lock(mutex_);
  change(report_);
}

void Uploader::skip(std::uint64_t UploadReport::* why) {
  count([&](UploadReport& report) {
    report.*why += 1;
    report.is_failing = false;
  });
}

bool Uploader::leads() {
  const bool leads = deps_.database.leads();
  if (std::exchange(leads_, leads) == leads) return leads;
  is_scheduled_ = false;
  next_look_ = {};
  count([](UploadReport& report) {
    report.is_failing = false;
    report.damage = {};
    report.complete_at.reset();
  });
  return leads;
}

Claim Uploader::claim_of(const Version& version) {
  Claim claim{version.cluster,         version.index,        deps_.database.seen(),
              deps_.origins,           config_.replaces,     forks_,
              deps_.database.origin(), deps_.recovered_from, deps_.name};
  if (claim.origin) claim.origins.push_back(claim.origin->last_backup);
  if (config_.prune_predecessors) {
    // If containers overlap, the old container may store a backup after the restore. The new
    // cluster must accept that backup as its predecessor, or it would archive nothing.
    for (Version& origin : claim.origins) {
      if (!origin.cluster.empty()) origin.index = 0;
    }
  }
  return claim;
}

bool Uploader::is_of_copy(const Version& stored, const Claim& claim) {
  const std::uint64_t start = deps_.database.term_start();
  if (stored.cluster != claim.cluster || stored.index <= std::max(start, sent_)) return false;
  // It could also be that of the next leader.
  return deps_.database.confirm_leadership().ok() && deps_.database.term_start() == start;
}

Result<std::optional<Stored>> Uploader::look(Claim& claim) {
  Result<std::optional<Stored>> last = last_backup();
  if (leads_ && last.ok() && *last && forks_ != std::vector{(*last)->version} &&
      is_of_copy((*last)->version, claim)) {
    claim.forks = forks_ = {(*last)->version};
    if (const Status kept = write_versions(deps_.files, deps_.forks_path, forks_); !kept.ok()) {
      warn("uploader", "cannot record that the last backup is of other data: {}", kept.text());
    }
  }
  next_look_ = later(deps_.clock.now(), kLookAgainAfter);
  is_scheduled_ |= last.ok() || is_listing_denied(last.error());
  if (last.ok()) {
    const bool counts =
        *last && ((*last)->version.cluster == claim.cluster || has_all((*last)->version, claim));
    newest_ = counts ? *last : std::nullopt;
  }
  if (last.ok() && *last) {
    const Version& version = (*last)->version;
    if (is_own(version, claim)) sides_.note_stored(version);
    if (is_origin(version, claim)) sides_.note_stored({0, claim.cluster});
  }
  const WallTime now = deps_.clock.wall_now();
  count([&](UploadReport& report) {
    if (last.ok()) {
      report.has_looked = true;
      report.newest_at =
          newest_ && newest_->at != WallTime() ? std::optional(newest_->at) : std::nullopt;
    }
    if (!leads_) return;
    if (newest_ && has_all(newest_->version, claim)) report.complete_at = now;
    if (!report.complete_at) report.complete_at = report.newest_at.value_or(now);
  });
  return last;
}

bool Uploader::expects_newer(const Version& version) const {
  if (!newest_ || newest_->version.cluster != version.cluster) return true;
  return newest_->version.index < version.index &&
         deps_.clock.wall_now() - newest_->at >= config_.interval;
}

std::optional<std::chrono::nanoseconds> Uploader::watch() {
  const bool is_leader = leads();
  if ((is_leader && is_scheduled_) || deps_.clock.now() < next_look_) return std::nullopt;
  const Version version = deps_.database.version();
  if (version.index == 0 || (!is_leader && !expects_newer(version))) return std::nullopt;
  Claim claim = claim_of(version);
  const Result<std::optional<Stored>> last = look(claim);
  if (!is_leader) return std::nullopt;
  count([&](UploadReport& report) { report.is_failing = !is_scheduled_; });
  if (!is_scheduled_) {
    log("uploader", "cannot see the last backup in {}: {}", place_, last.error().text());
    return std::nullopt;
  }
  if (!newest_ || has_other_recipients(*newest_)) return Nanos::zero();
  const Nanos age = deps_.clock.wall_now() - newest_->at;
  return config_.interval - std::clamp(age, Nanos::zero(), config_.interval);
}

void Uploader::check() {
  if (!leads() || deps_.owner() == Owner::kAnother) return;
  const Version version = deps_.database.version();
  count([](UploadReport& report) { report.checks++; });
  if (version.index == 0) return skip(&UploadReport::skipped);
  Claim claim = claim_of(version);
  const Result<std::optional<Stored>> last = look(claim);
  const bool is_there =
      last.ok() && *last && has_all((*last)->version, claim) && !has_other_recipients(**last);
  // The backup of an idle database is made again if the last one was deleted or replaced.
  const bool is_idle = version.index <= report().last_index;
  if (is_idle && (is_there || !last.ok())) return skip(&UploadReport::skipped);
  if (is_there) return skip(&UploadReport::skipped_there);
  if (report().uploads == 0 && !(last.ok() && *last)) {
    log("uploader", "failed to get current ID from {}: {}", place_,
        last.ok() ? "there is no backup yet" : last.error().text());
    count([](UploadReport& report) { report.unknown_there++; });
  }
  report_attempt(make_backup(claim, last, Occasion::kDue));
}

void Uploader::serve_archive(bool is_urgent) {
  if (deps_.archive == nullptr || (!is_urgent && deps_.clock.now() < next_extra_)) return;
  if (!deps_.archive->wants_backup() || !leads()) return;
  const Version version = deps_.database.version();
  if (version.index == 0) return;
  Claim claim = claim_of(version);
  const Result<std::optional<Stored>> last = look(claim);
  const Status status =
      make_backup(claim, last, is_urgent ? Occasion::kUrgentArchive : Occasion::kArchive);
  report_attempt(status);
  const bool has_helped = status.ok() && !deps_.archive->wants_backup();
  extra_pause_ =
      has_helped ? Nanos::zero() : std::clamp(2 * extra_pause_, kExtraPauseMin, kExtraPauseMax);
  next_extra_ = later(deps_.clock.now(), extra_pause_);
}

Status Uploader::back_up_last() {
  const Version version = deps_.database.version();
  const bool is_stored =
      deps_.database.has_nothing_new() || sides_.stored_index(version.cluster) >= version.index;
  if (!is_stored) RETURN_IF_ERROR(store_last(version));
  count([&](UploadReport& report) { report.stored_index = version.index; });
  return {};
}

Status Uploader::store_last(const Version& version) {
  // A leader would take a follower's backup for a fork (is_of_copy()). It is asked after `version`
  // was read, so that `version` has no entry of a later leader's term.
  const bool may_back_up = deps_.database.led_last();
  const bool is_leader = leads();
  Claim claim = claim_of(version);
  const Result<std::optional<Stored>> last = look(claim);
  if (last.ok() && *last) {
    Claim of_cluster = claim;
    // The leader may be ahead of this node.
    if (!is_leader) of_cluster.seen = UINT64_MAX;
    if (has_all((*last)->version, of_cluster)) return {};
  }
  if (!may_back_up) {
    return {Code::kNoLeader, "only the node that has led last can store the last backup"};
  }
  Status status = make_backup(claim, last, Occasion::kDue);
  // A handover tries again every second.
  if (std::exchange(last_backup_failure_, status.text()) != status.text() || status.ok()) {
    report_attempt(status);
  }
  if (status.code() != Code::kFailed || !last.ok()) return status;
  // The next attempt decides anew if another node has stored a backup meanwhile.
  const Result<std::optional<Stored>> now = last_backup();
  return now.ok() && *now == *last ? status : Status(Code::kUnavailable, status.text());
}

void Uploader::report_attempt(const Status& status) {
  if (!status.ok()) log("uploader", "failed to upload to {}: {}", place_, status.text());
  count([&](UploadReport& report) { report.is_failing = !status.ok(); });
}

Result<std::optional<Stored>> Uploader::last_backup() {
  return backup::last_backup(deps_.storage, name_of(config_.place), config_.timestamp);
}

Status Uploader::may_store(const Result<std::optional<Stored>>& last, const Claim& claim) {
  if (!last.ok()) {
    // The right to list objects is optional, and a new name replaces nothing.
    return is_listing_denied(last.error()) ? Status() : last.error().with_context(kCannotSee);
  }
  if (!*last) return {};
  RETURN_IF_ERROR(check_name((*last)->version, claim));
  RETURN_IF_ERROR(config_.encryption.may_follow((*last)->version.seal.recipients));
  if ((*last)->is_stray) return {};
  if (!config_.timestamp) return may_replace(**last, claim);
  Status follows = may_follow((*last)->version, claim);
  if (follows.ok() || deps_.archive == nullptr) return follows;
  // The owner of the storage goes on after the late backup of a failed successor.
  if (deps_.owner() == Owner::kThis && (*last)->version.cluster != claim.cluster) {
    const Result<bool> is_related =
        deps_.archive->is_related(deps_.storage, (*last)->version.cluster);
    if (is_related.ok() && *is_related) return {};
  }
  if (!claim.origin || !claim.origin->end) return follows;
  // The first backup waits for a change, so an overlapping container may have been faster.
  const Result<bool> may_fork =
      deps_.archive->may_fork(deps_.storage, claim.origin->end->cluster, (*last)->version.cluster);
  return may_fork.ok() && *may_fork ? Status() : follows;
}

bool Uploader::has_other_recipients(const Stored& stored) const {
  const bool has_flag = !recipients_id_.empty() || config_.encryption.is_turned_off;
  return has_flag && stored.version.seal.recipients != recipients_id_;
}

Status Uploader::make_backup(Claim claim, const Result<std::optional<Stored>>& last,
                             Occasion occasion) {
  const std::optional<Stored> previous = last.ok() ? *last : std::nullopt;
  // With an archive, may_store() knows more about the other cluster.
  const bool follows_late =
      previous && deps_.archive == nullptr && is_late(previous->version, claim);
  if (follows_late) claim.origins.push_back(previous->version);
  if (Status allowed = may_store(last, claim); !allowed.ok()) {
    // The archive asks for its backup too often, and cannot continue from a side backup.
    if (previous && occasion != Occasion::kArchive) {
      allowed = store_beside(allowed, previous->version, claim);
    }
    count([](UploadReport& report) { report.failed_uploads++; });
    return allowed;
  }
  if (follows_late) RETURN_IF_ERROR(spare(*previous));
  const bool displaces = retention_ || (daily_copies_ && daily_copies_->is_due());
  Result<Copy> made = copy(/*checks=*/displaces);
  if (!made.ok()) return made.error();
  made->is_extra = occasion != Occasion::kDue;
  made->displaces = displaces;
  const Status status = upload(*made, claim, previous);
  free_gently(*made->content, deps_.clock, deps_.sleeper);
  return status;
}

Status Uploader::spare(const Stored& late) {
  const std::string& name = name_of(config_.place);
  if (!config_.timestamp) {
    RETURN_IF_ERROR(sides_.copy_aside(late, deps_.scratch_path())
                        .with_context("cannot keep the last backup of the cluster before"));
  }
  warn("uploader",
       "the cluster before has stored a backup since this one was restored. This cluster lacks its "
       "last writes, which stay in the backup {}",
       config_.timestamp ? with_stamp(name, late.stamp)
                         : side_name(name, Side::kSuperseded, late.version.cluster));
  return {};
}

std::optional<Side> Uploader::side_for(const Version& last, const Claim& claim) {
  // A copy of this cluster would use the same name, and another database has no business there.
  if (last.cluster == claim.cluster || !check_name(last, claim).ok() ||
      !config_.encryption.may_follow(last.seal.recipients).ok()) {
    return std::nullopt;
  }
  const std::optional<std::uint64_t> stored = sides_.stored_index(claim.cluster);
  if (stored && (*stored >= claim.changed || deps_.database.has_nothing_new())) return std::nullopt;
  // Without a handover, the other cluster may be a copy that the operator will discard.
  const Side side = deps_.owner() == Owner::kAnother ? Side::kSuperseded : Side::kUndecided;
  if (deps_.archive == nullptr) return side;
  // Restores have rules for the clusters that the archive connects.
  if (stored) return std::nullopt;
  Result<bool> is_related = deps_.archive->is_related(deps_.storage, last.cluster);
  if (is_related.ok() && !*is_related && claim.origin) {
    is_related =
        deps_.archive->may_fork(deps_.storage, claim.origin->last_backup.cluster, last.cluster);
  }
  return is_related.ok() && !*is_related ? std::optional(side) : std::nullopt;
}

Status Uploader::store_beside(const Status& refusal, const Version& last, const Claim& claim) {
  const std::optional<Side> side = side_for(last, claim);
  if (!side) return refusal;
  const std::string name = side_name(name_of(config_.place), *side, claim.cluster);
  if (const Status stored = store_side_backup(name, claim); !stored.ok()) {
    return {stored.code(), fmt::format("{}. The side backup {} has failed, too: {}", refusal.text(),
                                       name, stored.text())};
  }
  if (side == Side::kSuperseded) sides_.remove_undecided(claim.cluster);
  return {refusal.code(),
          fmt::format("{}. This cluster's data is in the side backup {}", refusal.text(), name)};
}

Status Uploader::store_side_backup(const std::string& name, const Claim& claim) {
  const Result<std::optional<Stored>> found = deps_.storage.find(name);
  if (!found.ok()) return found.error();
  if (const std::optional<Stored>& there = *found) {
    if (has_all(there->version, claim) && !has_other_recipients(*there)) return {};
    RETURN_IF_ERROR(config_.encryption.may_follow(there->version.seal.recipients));
    RETURN_IF_ERROR(may_follow(there->version, claim));
  }
  const Result<Copy> made = copy(/*checks=*/false);
  if (!made.ok()) return made.error();
  Status status = deps_.storage.put(
      name, *made->content, {claim.changed, claim.cluster, made->seal, claim.database}, *found);
  free_gently(*made->content, deps_.clock, deps_.sleeper);
  return status;
}

Result<Uploader::Copy> Uploader::copy(bool checks) {
  for (int attempt = 1;; attempt++) {
    Result<Copy> made = copy_once(checks);
    if (made.ok()) {
      count([](UploadReport& report) { report.copies++; });
      return made;
    }
    const bool may_recover = made.error().code() != Code::kDiskFull && attempt < kCopyAttempts;
    if (!may_recover || !deps_.sleeper.sleep(kCopyPause)) {
      count([](UploadReport& report) { report.failed_copies++; });
      return made;
    }
  }
}

Result<Uploader::Copy> Uploader::copy_once(bool checks) {
  const std::string path = deps_.scratch_path();
  Result<std::unique_ptr<File>> file = deps_.files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  // An unlinked file is freed when it is closed, however this process ends.
  const Status removed = deps_.files.remove(path);
  Result<Copy> made = removed.ok() ? write_copy(**file, parent_directory(path), checks) : removed;
  if (made.ok()) {
    made->content = std::move(*file);
  } else {
    free_gently(**file, deps_.clock, deps_.sleeper);
  }
  return made;
}

Result<Uploader::Copy> Uploader::write_copy(File& to, const std::string& folder, bool checks) {
  Sha256 plain;
  ScratchWriter writer({deps_.files, deps_.clock, deps_.sleeper}, to, folder);
  Packer packer(config_.compress, writer.waiting);
  RETURN_IF_ERROR(packer.begin(config_.encryption.recipients));
  const auto take = [&](BytesView piece) {
    if (deps_.archive != nullptr) plain.add(piece);
    RETURN_IF_ERROR(packer.add(piece));
    return writer.write_if_large();
  };
  const Result<Database::Copied> copied =
      deps_.database.copy({.vacuum = config_.vacuum, .checks = checks}, take);
  if (!copied.ok()) return copied.error();
  const Result<std::string> sha256 = packer.finish();
  if (!sha256.ok()) return sha256.error();
  RETURN_IF_ERROR(writer.write());
  return Copy{.content = nullptr,
              .seal = {recipients_id_, *sha256},
              .plain_sha256 = plain.finish(),
              .copied = *copied};
}

Status Uploader::upload(const Copy& made, const Claim& claim, const std::optional<Stored>& last) {
  const Result<std::uint64_t> size = made.content->size();
  if (!size.ok()) return size.error();
  // The name tells the time of the data, however long the copy has taken.
  WallTime stamp = std::chrono::floor<std::chrono::seconds>(made.copied.at);
  if (deps_.archive != nullptr) {
    // The archive needs a name that is used once, with a time after all writes in the backup.
    stamp += 1s;
    const Nanos wait = std::clamp<Nanos>(stamp - deps_.clock.wall_now(), 0s, 1s);
    if (!deps_.sleeper.sleep(wait)) return {Code::kUnavailable, "the node stops"};
  }
  const std::string& plain_name = name_of(config_.place);
  // Restores and `keep` go by the order of the names, even if a clock has gone back.
  const WallTime last_stamp = last ? last->stamp : WallTime();
  if (last_stamp > stamp || (last_stamp == stamp && deps_.archive != nullptr)) {
    stamp = last_stamp + 1s;
  }
  const std::string name = config_.timestamp ? with_stamp(plain_name, stamp) : plain_name;
  const TimePoint began = deps_.clock.now();
  const Status stored = store(name, made, claim, last);
  if (!stored.ok()) {
    count([](UploadReport& report) { report.failed_uploads++; });
    return stored;
  }
  const std::chrono::nanoseconds took = deps_.clock.now() - began;
  newest_ = Stored{.version = {claim.changed, claim.cluster, made.seal},
                   .mark = "",
                   .at = deps_.clock.wall_now()};
  sides_.note_stored(newest_->version);
  // Before the report, for which a stop waits.
  sides_.remove_undecided(claim.cluster);
  count([&](UploadReport& report) {
    report.has_looked = true;
    report.newest_at = report.complete_at = newest_->at;
    report.uploads++;
    report.bytes += *size;
    report.last_bytes = *size;
    report.last_index = report.stored_index = claim.changed;
    report.last_at = newest_->at;
    report.last_took = took;
  });
  log("uploader", "completed auto upload of {} to {} in {}", format_bytes(*size), place_,
      format_duration(took));
  // First, because a node that stops has little time for its last writes.
  if (deps_.archive != nullptr) deps_.archive->after_backup();
  sides_.warn_of_others();
  if (!made.displaces || !is_sound(name, made.copied.check)) return {};
  if (retention_) prune(name, claim);
  if (daily_copies_) {
    daily_copies_->store(*made.content, {claim.changed, claim.cluster, made.seal, claim.database});
  }
  return {};
}

bool Uploader::is_sound(const std::string& name, const Status& check) {
  const bool is_damaged = check.code() == Code::kInvalid;
  if (check.ok() || is_damaged) count([&](UploadReport& report) { report.damage = check; });
  if (is_damaged) {
    warn("uploader", "the database is corrupt, and so is its backup {}. All older backups stay: {}",
         name, check.text());
  } else if (!check.ok()) {
    log("uploader", "cannot check the backup {}, so all older backups stay: {}", name,
        check.text());
  } else if (deps_.has_failed_verification()) {
    log("uploader", "the last verification has failed, so all older backups stay");
  } else {
    return true;
  }
  return false;
}

void Uploader::prune(const std::string& newest, const Claim& claim) {
  if (deps_.owner() == Owner::kAnother) return;
  const Result<std::set<std::string>> alone = delete_outdated(newest, claim);
  if (!alone.ok()) {
    log("uploader", "cannot list the backups in {}, to delete old ones: {}", place_,
        alone.error().text());
  }
  if (deps_.archive != nullptr && deps_.owner() != Owner::kAnother) {
    deps_.archive->prune(deps_.storage, newest, alone.ok() ? *alone : std::set<std::string>());
  }
}

Result<std::set<std::string>> Uploader::delete_outdated(const std::string& newest,
                                                        const Claim& claim) {
  if (!config_.prune_predecessors || deps_.archive == nullptr) {
    return retention_->delete_outdated(newest, claim);
  }
  const Result<std::vector<std::string>> spared = deps_.archive->backups_of_branches(deps_.storage);
  return spared.ok() ? retention_->delete_outdated(newest, claim, *spared) : spared.error();
}

Status Uploader::store(const std::string& name, const Copy& made, const Claim& claim,
                       const std::optional<Stored>& last) {
  // The copy may have taken long enough for another node to lead and to store its backup.
  Result<std::optional<Stored>> there = last_backup();
  RETURN_IF_ERROR(may_store(there, claim));
  // A node reads the index before it copies, so the other backup may be newer than its index says.
  if (there.ok() && *there && *there != last) return replaced_meanwhile();
  std::optional<Version> continued;
  if (there.ok()) continued = *there ? continued_state((*there)->version, claim) : empty_state();
  if (config_.timestamp) {
    // A backup of the same second has the same name.
    there = deps_.storage.find(name);
    if (!there.ok()) return there.error().with_context(kCannotSee);
    if (*there) RETURN_IF_ERROR(may_replace(**there, claim));
  }
  if (deps_.archive != nullptr) {
    if (*there) return replaced_meanwhile();
    RETURN_IF_ERROR(
        deps_.archive->before_backup(name, made.plain_sha256, made.is_extra, continued));
  }
  sent_ = claim.changed;  // the storage may have it even if put() fails
  return deps_.storage.put(name, *made.content,
                           {claim.changed, claim.cluster, made.seal, claim.database}, *there);
}

TimePoint next_check(TimePoint start, std::chrono::nanoseconds interval, TimePoint now) {
  const auto passed = (now - start) / interval;
  return later(start + passed * interval, interval);
}

}  // namespace rqlite::backup
