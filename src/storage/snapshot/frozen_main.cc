#include "storage/snapshot/frozen_main.h"

#include <algorithm>
#include <utility>

#include "common/base/disk_space.h"
#include "common/base/log.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// How long a reader keeps the main file to itself while others wait for it.
constexpr auto kReadsAlone = 5s;

}  // namespace

Status readers_in_the_way() {
  return {Code::kUnavailable, "snapshot: a reader keeps an old view of the database"};
}

MainFileReaders::MainFileReaders(Dependencies dependencies)
    : deps_(std::move(dependencies)),
      hold_(std::make_shared<MainFileHold>(deps_.wake)),
      unread_(std::make_shared<UnreadCopies>(deps_.copier)) {}

void MainFileReaders::request(Nanos patience, MainFileReader reader, FreezeCallback done) {
  {
    MutexLock lock(mutex_);
    asked_.push_back({patience, reader, std::move(done)});
  }
  deps_.wake();
}

void MainFileReaders::take_requests() {
  MutexLock lock(mutex_);
  for (Request& each : std::exchange(asked_, {})) {
    each.deadline = deps_.clock.now() + each.timeout;
    waiting_.push_back(std::move(each));
  }
}

void MainFileReaders::hand_out(const std::shared_ptr<File>& main, const SnapshotRecord& record) {
  if (waiting_.empty() || is_read()) return;
  const Request next = std::move(waiting_.front());
  waiting_.erase(waiting_.begin());
  held_since_ = deps_.clock.now();
  is_copied_ = false;
  next.done(std::make_unique<FrozenMain>(hold_, std::make_shared<FrozenBytes>(main, next.reader),
                                         record));
}

TimePoint MainFileReaders::make_way(const std::shared_ptr<File>& main, const Others& others) {
  TimePoint next = TimePoint::max();
  if (const std::shared_ptr<FrozenBytes> holder = hold_->holder()) {
    const TimePoint alone_until = held_since_ + kReadsAlone;
    if (!holder->began_with(main)) {
      hold_->release(holder);
    } else if (deps_.clock.now() < alone_until) {
      next = alone_until;
    } else if (!is_copied_) {
      if (!waiting_.empty() || others.snapshot_waits()) begin_copy(main, holder);
    } else if (holder->has_no_copy() && holder->reader() == MainFileReader::kBackup &&
               (member_waits() || others.is_wal_over_limit())) {
      end_backup(holder);
    }
  }
  return std::min(next, refuse_late());
}

void MainFileReaders::begin_copy(const std::shared_ptr<File>& main,
                                 const std::shared_ptr<FrozenBytes>& holder) {
  is_copied_ = true;
  const std::uint64_t number = ++deps_.copies;
  if (holder->reader() == MainFileReader::kBackup) copies_.push_back(holder);
  const std::string path = deps_.scratch + "/copy-" + std::to_string(number);
  deps_.copier.post([&files = deps_.files, path, main, hold = hold_, unread = unread_, holder] {
    const auto is_held = [&] { return hold->holder() == holder; };
    Result<std::unique_ptr<File>> copy = copy_main_file(files, path, *main, is_held);
    if (copy.ok()) {
      holder->go_on_with(UnreadCopies::watch(unread, std::move(*copy)));
      hold->release(holder);
    } else if (is_held()) {
      log("snapshot", "cannot copy the database for a reader: {}", copy.error().text());
      holder->must_read_main();
    }
  });
}

bool MainFileReaders::member_waits() const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [](const Request& each) { return each.reader == MainFileReader::kMember; });
}

void MainFileReaders::end_backup(const std::shared_ptr<FrozenBytes>& holder) {
  log("snapshot",
      "canceled a backup: other operations need the database file, and there is no disk space for "
      "a copy");
  holder->end({Code::kDiskFull, "the backup took too long, and there is no disk space for a copy"});
  hold_->release(holder);
}

TimePoint MainFileReaders::refuse_late() {
  const TimePoint now = deps_.clock.now();
  TimePoint next = TimePoint::max();
  for (auto each = waiting_.begin(); each != waiting_.end();) {
    if (now < each->deadline) {
      next = std::min(next, (each++)->deadline);
      continue;
    }
    const Request late = std::move(*each);
    each = waiting_.erase(each);
    late.done(is_read() ? Status(Code::kUnavailable, "another backup is being read")
                        : readers_in_the_way());
  }
  return next;
}

void MainFileReaders::end_copies_if_full() {
  // A backup without a copy reads the main file, and takes no space.
  std::erase_if(copies_, [](const auto& each) {
    const std::shared_ptr<FrozenBytes> bytes = each.lock();
    return !bytes || bytes->has_no_copy();
  });
  if (copies_.empty()) return;
  if (DiskSpace(deps_.files, deps_.scratch).fits(DiskSpace::Use::kRunningCopy)) return;
  log("snapshot", "canceled {} backups: their copies of the database have nearly filled the disk",
      copies_.size());
  for (const auto& each : std::exchange(copies_, {})) {
    const std::shared_ptr<FrozenBytes> bytes = each.lock();
    if (!bytes) continue;
    bytes->end({Code::kDiskFull, "the disk is nearly full"});
    hold_->release(bytes);
  }
}

}  // namespace rqlite::snapshot
