#include "services/backup/daily_copies.h"

#include <cstdint>
#include <utility>

#include "common/base/log.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {

DailyCopies::DailyCopies(Storage& storage, std::string name, const Clock& clock)
    : storage_(storage), name_(std::move(name)), clock_(clock) {}

bool DailyCopies::is_due() {
  // After an error, store() asks again, and reports it.
  const Result<std::optional<Slot>> slot = due_slot();
  return !slot.ok() || slot->has_value();
}

void DailyCopies::store(File& content, const Version& version) {
  const Status stored = store_if_due(content, version);
  if (stored.ok()) return;
  warn("uploader", "cannot store a daily copy of the backup {}: {}", name_, stored.text());
  // A key may be allowed to write only the backup itself, and must not upload each one twice.
  if (!is_temporary(stored)) not_before_ = later(clock_.now(), kApart);
}

Result<std::optional<DailyCopies::Slot>> DailyCopies::due_slot() {
  if (clock_.now() < not_before_) return std::optional<Slot>();
  std::optional<Slot> oldest;
  const auto time_of = [](const std::optional<Stored>& copy) {
    return copy ? copy->at : WallTime::min();
  };
  for (const std::string& name : daily_names(name_)) {
    const Result<std::optional<Stored>> stored = storage_.find(name);
    if (!stored.ok()) return stored.error();
    const Nanos age = *stored ? clock_.wall_now() - (*stored)->at : kApart;
    // A copy that a wrong clock has dated far ahead must not hold up the others.
    if (std::chrono::abs(age) < kApart) {
      not_before_ = later(clock_.now(), kApart - age);
      return std::optional<Slot>();
    }
    if (!oldest || time_of(*stored) < time_of(oldest->stored)) oldest = Slot{name, *stored};
  }
  return oldest;
}

Status DailyCopies::store_if_due(File& content, const Version& version) {
  const Result<std::optional<Slot>> due = due_slot();
  if (!due.ok()) return due.error();
  const std::optional<Slot>& slot = *due;
  if (!slot) return {};
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  // The next backup needs space beside the last one, and matters more than another copy.
  if (!slot->stored) RETURN_IF_ERROR(storage_.check_space(2 * *size));
  RETURN_IF_ERROR(storage_.put(slot->name, content, version, slot->stored));
  not_before_ = later(clock_.now(), kApart);
  log("uploader", "stored the daily copy {}", slot->name);
  return {};
}

}  // namespace rqlite::backup
