#include "services/history/eraser.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "common/base/text.h"

namespace rqlite::history {
namespace {

// An attempt may take a snapshot, and hold up reads for a moment.
constexpr Nanos kRetryAfterMin = std::chrono::milliseconds(10);
constexpr Nanos kRetryAfterMax = std::chrono::seconds(2);

}  // namespace

Eraser::Eraser(Options options, FileSystem& files, const Clock& clock)
    : options_(std::move(options)), files_(files), pause_(std::make_shared<Pause>(clock)) {
  // If the file cannot be read, the last erasure is repeated, which does no harm.
  const Result<Bytes> done = files_.read_file(options_.done_file);
  MutexLock lock(mutex_);
  if (done.ok()) done_ = to_number(*done).value_or(0);
}

void Eraser::start() {
  thread_ = Thread("history-erase", [this] {
    Nanos retry_after{0};
    do {
      retry_after = work() ? Nanos(0) : std::clamp(2 * retry_after, kRetryAfterMin, kRetryAfterMax);
    } while (pause_->sleep(retry_after > Nanos(0) ? retry_after : std::chrono::hours(1)));
  });
}

void Eraser::stop() {
  pause_->stop();
  thread_.join();
}

void Eraser::follow(std::uint64_t index) {
  {
    MutexLock lock(mutex_);
    if (std::exchange(wanted_, index) == index) return;
  }
  pause_->wake();
}

bool Eraser::work() {
  std::uint64_t index = 0;
  {
    MutexLock lock(mutex_);
    if (wanted_ == 0 || wanted_ == done_) return true;
    index = wanted_;
  }
  if (std::exchange(begun_, index) != index) erased_places_ = 0;
  for (; erased_places_ < options_.places.size(); erased_places_++) {
    const Place& place = options_.places[erased_places_];
    note_obstacle(place.name);
    if (const Status status = erase(place, index); !status.ok()) {
      note_obstacle(status.with_context(place.name).text());
      return false;
    }
  }
  if (const Status status = files_.replace_file(options_.done_file, std::to_string(index));
      !status.ok()) {
    note_obstacle(status.text());
    return false;
  }
  log("history", "the erasure of write {} is complete on this node", index);
  MutexLock lock(mutex_);
  done_ = index;
  obstacle_.clear();
  return true;
}

Status Eraser::erase(const Place& place, std::uint64_t index) {
  RETURN_IF_ERROR(place.erase(index, pause_));
  // Otherwise a power cut could bring back the files that the place has deleted.
  const Result<bool> exists = files_.exists(place.directory);
  return exists.ok() && *exists ? files_.sync_directory(place.directory) : exists.status();
}

void Eraser::note_obstacle(std::string obstacle) {
  MutexLock lock(mutex_);
  obstacle_ = std::move(obstacle);
}

Status Eraser::state_of(std::uint64_t index) {
  MutexLock lock(mutex_);
  if (index == 0 || index == done_) return {};
  return {Code::kUnavailable, obstacle_.empty() ? "its start" : obstacle_};
}

}  // namespace rqlite::history
