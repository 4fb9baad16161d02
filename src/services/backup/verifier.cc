#include "services/backup/verifier.h"

#include <memory>
#include <utility>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "services/backup/gentle_writer.h"
#include "services/backup/restore.h"
#include "services/backup/sha256.h"
#include "services/backup/succession.h"

namespace rqlite::backup {
namespace {

// Whether this is about the backup, and not about the moment.
bool is_verdict(const Status& outcome) {
  return outcome.ok() || outcome.code() == Code::kInvalid || outcome.code() == Code::kFailed;
}

// An error of this machine, which says nothing about the backup.
Status local(const Status& error) {
  return error.ok() ? Status() : Status(Code::kUnavailable, error.text());
}

}  // namespace

std::string Verification::text() const {
  if (!outcome.ok()) return outcome.text();
  return is_checksum_only ? "the checksum matches; a restore was not tried, because the backup is "
                            "encrypted and this node has no -auto-backup-identity"
                          : "a restore works";
}

Verifier::Verifier(const BackupConfig& config, Dependencies dependencies)
    : place_(text_of(config.place)),
      plain_name_(name_of(config.place)),
      timestamp_(config.timestamp),
      identities_(config.identities),
      deps_(std::move(dependencies)),
      next_(deps_.scratch.clock.now()) {}

std::optional<Verification> Verifier::last() const {
  MutexLock lock(mutex_);
  return last_;
}

bool Verifier::has_failed() const {
  MutexLock lock(mutex_);
  return last_ && !last_->outcome.ok();
}

void Verifier::watch() {
  if (deps_.database.leads()) return;
  MutexLock lock(mutex_);
  if (!last_ || last_->outcome.ok()) return;
  last_.reset();
  next_ = deps_.scratch.clock.now();
}

void Verifier::check() {
  const Clock& clock = deps_.scratch.clock;
  const bool is_due = clock.now() >= next_;
  if (!deps_.database.leads() || (!is_due && !unusable_)) return;
  // The uploader reports a storage that does not answer, and makes the first backup.
  const Result<std::optional<std::string>> name = last_name(deps_.storage, plain_name_, timestamp_);
  if (!name.ok() || !*name) return;
  const Result<std::optional<Stored>> there = deps_.storage.find(**name);
  if (!there.ok() || !*there || (!is_due && *there == unusable_)) return;
  const TimePoint began = clock.now();
  const bool is_checksum_only = identities_.empty() && !(*there)->version.seal.sha256.empty();
  Status outcome = is_checksum_only ? compare_checksum(**name, **there) : verify(**name);
  if (outcome.ok() && is_checksum_only && deps_.archive != nullptr) {
    outcome = deps_.archive->compare_checksums(deps_.storage, **name);
  }
  next_ = later(clock.now(), is_verdict(outcome) ? kInterval : kTryAgainAfter);
  unusable_ = is_verdict(outcome) && !outcome.ok() ? *there : std::nullopt;
  if (!is_verdict(outcome)) {
    return log("uploader", "cannot verify the backup {} in {} now: {}", **name, place_,
               outcome.text());
  }
  const Verification verification{clock.wall_now(), outcome, is_checksum_only};
  {
    MutexLock lock(mutex_);
    last_ = verification;
  }
  if (outcome.ok()) {
    log("uploader", "verified the backup {} in {} in {}: {}", **name, place_,
        format_duration(clock.now() - began), verification.text());
  } else {
    warn("uploader", "the backup {} in {} cannot be restored: {}", **name, place_, outcome.text());
  }
}

Status Verifier::verify(const std::string& name) {
  FileSystem& files = deps_.scratch.files;
  const std::string path = deps_.scratch_path();
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kCreatePrivate);
  if (!file.ok()) return local(file.error());
  const auto restore_and_check = [&](const std::string& backup) -> Status {
    free_gently(**file, deps_.scratch.clock, deps_.scratch.sleeper);
    RETURN_IF_ERROR(local((*file)->truncate(0)));
    RETURN_IF_ERROR(restore(backup, **file, parent_directory(path)));
    const Status checked = deps_.database.check_copy(path);
    return checked.code() == Code::kInvalid ? checked : local(checked);
  };
  Status outcome = deps_.archive == nullptr
                       ? restore_and_check(name)
                       : deps_.archive->verify(deps_.storage, name, path, restore_and_check);
  if (const Status removed = files.remove(path); !removed.ok()) {
    log("uploader", "cannot remove a temporary file: {}", removed.text());
  }
  free_gently(**file, deps_.scratch.clock, deps_.scratch.sleeper);
  return outcome;
}

Status Verifier::restore(const std::string& name, File& to, const std::string& folder) {
  ScratchWriter writer(deps_.scratch, to, folder);
  const auto take = [&](BytesView piece) {
    writer.waiting += piece;
    return local(writer.write_if_large());
  };
  const auto identities = [this]() -> Result<std::vector<age::Identity>> {
    if (identities_.empty()) return no_identity();
    return identities_;
  };
  RETURN_IF_ERROR(fetch(deps_.storage, name, identities, take, Nanos::zero()).status());
  return local(writer.write());
}

Status Verifier::compare_checksum(const std::string& name, const Stored& stored) {
  Sha256 checksum;
  const auto take = [&](BytesView piece) {
    checksum.add(piece);
    return Status();
  };
  RETURN_IF_ERROR(deps_.storage.get(name, take, Nanos::zero()));
  if (checksum.finish() == stored.version.seal.sha256) return {};
  const Result<std::optional<Stored>> now = deps_.storage.find(name);
  if (!now.ok()) return local(now.error());
  if (*now != stored) return local(replaced_meanwhile());
  return invalid("the encrypted file is truncated or altered: its checksum does not match");
}

}  // namespace rqlite::backup
