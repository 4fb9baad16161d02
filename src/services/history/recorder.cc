#include "services/history/recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <utility>

#include "common/base/date_time.h"
#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "common/base/transient_files.h"
#include "services/history/folder.h"
#include "services/history/point.h"
#include "services/history/scan.h"
#include "services/history/stored_intervals.h"

namespace rqlite::history {
namespace {

constexpr std::chrono::seconds kWorkEvery(1);
constexpr std::chrono::seconds kRequestSnapshotEvery(5);
// Waiting writes that make work() due. On a busy machine, each call takes the apply thread's core
// and its cache, so fewer calls are cheaper. But a snapshot may have to compress this much.
constexpr std::size_t kDueBytes = 2 << 20;
// Beyond this, the apply thread stores the waiting writes itself.
constexpr std::size_t kWaitingBytesMax = 32 << 20;
constexpr std::size_t kPagesBlockBytes = 256 << 10;
// How much of the main file is read for its checksum: in one piece, which is all that writes wait
// for after a snapshot; in one call of work(); and when the node stops.
constexpr std::uint64_t kSummedPieceBytes = 256 << 10;
constexpr std::uint64_t kSummedByWorkBytes = 64 << 20;
constexpr std::uint64_t kSummedByCloseBytes = 1 << 30;

Status no_memory_for_history() { return {Code::kFull, "out of memory"}; }

}  // namespace

Recorder::Recorder(Options options, FileSystem& files, const Clock& clock)
    : options_(std::move(options)),
      paths_(options_.directory),
      files_(files),
      clock_(clock),
      folder_(std::make_unique<Folder>(files, paths_)) {}

Recorder::~Recorder() = default;

void Recorder::before_recovery() {
  MutexLock lock(folder_mutex_);
  is_recovering_ = true;
}

void Recorder::before_new_cluster(const std::string& cluster_id) {
  MutexLock lock(folder_mutex_);
  if (!is_recording_) return;
  attempt([&]() REQUIRES(folder_mutex_) { return folder_->add_cluster_id(cluster_id); });
}

void Recorder::on_open(const snapshot::SnapshotRecord& record, snapshot::MainFile main) {
  MutexLock lock(folder_mutex_);
  main_ = std::move(main);
  snapshot_ = record;
  erased_ = record.state.history_erased_at.value();
  follow(record.state);
  StoredIntervals found = find_intervals(files_, paths_, record, main_.file.get());
  if (!found.loss.ok()) warn("history", "earlier history is discarded: {}", found.loss.text());
  attempt([&]() REQUIRES(folder_mutex_) -> Status {
    RETURN_IF_ERROR(resume(std::move(found)));
    return store_checksum();  // with the file's new time, if it is a copy
  });
}

Status Recorder::resume(StoredIntervals found) {
  RETURN_IF_ERROR(restart_sum(found.checksum ? std::optional(found.checksum->sum) : std::nullopt));
  // This run may compute other data from the same entries.
  if (found.tail && !options_.engine.can_replay(found.tail->start.engine).ok()) found.tail.reset();
  const std::optional<Interval> open = found.open;
  RETURN_IF_ERROR(folder_->adopt(std::move(found)));
  if (open) return begin_interval(open->base.digest, open->base.unix_milliseconds);
  // A tail may be all that a crash during the last start has left.
  if (folder_->intervals().empty() && folder_->tail() != nullptr) {
    return begin_interval(Digest::random(options_.random()),
                          unix_milliseconds_of(clock_.wall_now()));
  }
  if (folder_->intervals().empty()) return begin_from_nothing();
  const Interval& newest = folder_->intervals().back();
  const Result<Digest> digest = digest_in(files_, newest, newest.last);
  return digest.ok() ? begin_next(*digest) : digest.error();
}

void Recorder::on_close() {
  sum_missing_pages(kSummedByCloseBytes);
  MutexLock lock(folder_mutex_);
  if (is_recording_) {
    attempt([this]() REQUIRES(folder_mutex_) {
      RETURN_IF_ERROR(store_writes());
      return folder_->sync_checksum();
    });
  }
  main_ = {};
  is_recovering_ = false;
  publish();
}

void Recorder::on_applied(std::span<const execution::GroupApply::Work> entries, raft::Index index,
                          const snapshot::ReplicatedState& state, Nanos took) {
  if (!is_recording_) {
    // So that work() asks for a snapshot once the cluster has level 4.
    MutexLock lock(folder_mutex_);
    return follow(state);
  }
  for (const execution::GroupApply::Work& each : entries) note_undo_claim(each);
  if (checks_tail_) {
    MutexLock lock(folder_mutex_);
    attempt([&]() REQUIRES(folder_mutex_) { return check_tail(entries, index); });
  }
  const Result<std::size_t> waiting = enqueue(entries, index, state.time_zone, took);
  if (waiting.ok() && *waiting < kWaitingBytesMax && state.history_erased_at.value() == erased_) {
    return;
  }
  MutexLock lock(folder_mutex_);
  follow(state);
  attempt([this]() REQUIRES(folder_mutex_) { return store_writes(); });
}

Status Recorder::check_tail(std::span<const execution::GroupApply::Work> entries,
                            raft::Index index) {
  if (folder_->tail() == nullptr) return {};
  const Result<bool> agrees = folder_->tail()->agrees_with(entries, index.value());
  if (!agrees.ok() || *agrees) return agrees.status();
  warn("history",
       "the entries up to {} differ from those that this node applied before its "
       "restart. History has the new ones",
       index.value());
  contradicted_tails_++;
  return folder_->drop_tail();
}

Result<std::size_t> Recorder::enqueue(std::span<const execution::GroupApply::Work> entries,
                                      raft::Index index, const TimeZone& zone, Nanos took) {
  MutexLock lock(mutex_);
  if (!is_recording_) return std::size_t{0};
  try {
    for (const execution::GroupApply::Work& each : entries) {
      // History has begun while this batch waited for disk space.
      if (each.effects.size() != each.command.requests.size()) {
        return lost_writes_ = {Code::kFailed, "it began in the middle of a batch of writes"};
      }
      if (std::ranges::none_of(each.effects, &execution::RequestEffect::has_run)) continue;
      if (waiting_.empty() || waiting_.back().is_full()) waiting_.emplace_back();
      waiting_.back().add(each.command.header, each.command.requests, each.effects, zone);
      last_entry_ = each.command.header;
      report_.last_write = last_entry_.index;
      report_.apply_time += std::exchange(took, {});
    }
  } catch (const std::bad_alloc&) {
    return lost_writes_ = no_memory_for_history();
  }
  applied_ = index.value();
  const std::size_t bytes = waiting_bytes();
  if (bytes >= kDueBytes) due_.notify_all();
  return bytes;
}

std::size_t Recorder::waiting_bytes() const {
  std::size_t bytes = 0;
  for (const WritesBlock& each : waiting_) bytes += each.plain_bytes();
  return bytes;
}

void Recorder::before_snapshot(raft::Index index, snapshot::Lineage lineage,
                               const std::optional<sqlite::WalPages>& pages) {
  make_room_for_pages();
  MutexLock lock(folder_mutex_);
  if (!is_recording_) return;
  attempt([&]() REQUIRES(folder_mutex_) -> Status {
    if (!pages) return {Code::kFailed, "the index of the WAL cannot be read"};
    RETURN_IF_ERROR(store_writes());
    const std::uint64_t applied = folder_->intervals().back().last;
    if (lineage != snapshot::Lineage::kApplied && index.value() <= applied) {
      return {Code::kFailed, "a snapshot replaces entries that this node has applied"};
    }
    if (lineage != snapshot::Lineage::kApplied && folder_->tail() != nullptr) {
      RETURN_IF_ERROR(folder_->drop_tail());
    }
    RETURN_IF_ERROR(save_pages(*pages));
    RETURN_IF_ERROR(page_sum_.remove(*pages, *main_.file, main_.page_bytes));
    const WallTime time = lineage == snapshot::Lineage::kLoaded ? load_time_ : clock_.wall_now();
    return folder_->seal(
        {index.value(), unix_milliseconds_of(time), lineage, std::min(applied, index.value())});
  });
}

void Recorder::on_snapshot(const snapshot::SnapshotRecord& record, snapshot::MainFile main,
                           bool replaced) {
  follow_snapshot(record, std::move(main), replaced);
  sum_missing_pages(kSummedPieceBytes);
}

void Recorder::follow_snapshot(const snapshot::SnapshotRecord& record, snapshot::MainFile main,
                               bool replaced) {
  MutexLock lock(folder_mutex_);
  const std::shared_ptr<File> old_main = std::exchange(main_, std::move(main)).file;
  snapshot_ = record;
  if (replaced) last_entry_ = {};
  follow(record.state);
  if (replaced && has_diverged_.exchange(false)) discard();
  attempt([&]() REQUIRES(folder_mutex_) -> Status {
    if (!folder_->is_open()) return begin_from_nothing();
    if (!is_at_snapshot()) return {Code::kFailed, "it was not complete for a snapshot"};
    const Base& base = folder_->intervals().back().base;
    snapshot_digest_ = last_entry_.index > base.index ? Digest::of(last_entry_) : base.digest;
    if (replaced || is_interval_due()) RETURN_IF_ERROR(next_interval(old_main));
    if (replaced) return restart_sum(std::nullopt);
    const Result<std::uint64_t> bytes = main_.file->size();
    if (!bytes.ok()) return bytes.error();
    page_sum_.settle(*bytes / main_.page_bytes);
    return store_checksum();
  });
}

void Recorder::on_nothing_new() {
  MutexLock lock(folder_mutex_);
  if (!folder_->is_open())
    attempt([this]() REQUIRES(folder_mutex_) { return begin_from_nothing(); });
}

void Recorder::on_diverged() { has_diverged_ = true; }

bool Recorder::wait() {
  const TimePoint deadline = clock_.now() + kWorkEvery;
  MutexLock lock(mutex_);
  while (!is_stopped_ && !lacks_pages_ && waiting_bytes() < kDueBytes && clock_.now() < deadline) {
    clock_.wait_until(due_, mutex_, deadline);
  }
  return !is_stopped_;
}

void Recorder::stop() {
  MutexLock lock(mutex_);
  is_stopped_ = true;
  due_.notify_all();
}

bool Recorder::work() {
  sum_missing_pages(kSummedByWorkBytes);
  MutexLock freeing(freeing_mutex_);
  Folder::Chores chores;
  bool wants_snapshot = false;
  {
    MutexLock lock(folder_mutex_);
    if (!main_.file || options_.retention == Nanos(0)) return false;
    attempt([this]() REQUIRES(folder_mutex_) {
      RETURN_IF_ERROR(store_writes());
      // An idle node takes no snapshots, but its history must expire, too.
      if (is_at_snapshot() && is_interval_due()) RETURN_IF_ERROR(next_interval(main_.file));
      return trim(0);
    });
    wants_snapshot = clock_.now() >= next_request_ &&
                     (folder_->is_open() ? is_interval_due() : obstacle().empty());
    if (wants_snapshot) next_request_ = clock_.now() + kRequestSnapshotEvery;
    freeing_bytes_ = deleted_bytes_.exchange(0);
    chores = folder_->take_chores();
  }
  if (const Status synced = chores.to_sync ? chores.to_sync->sync_data() : Status(); !synced.ok()) {
    MutexLock lock(folder_mutex_);
    attempt([&] { return synced; });
  }
  for (const std::unique_ptr<File>& file : chores.to_free) {
    free_in_pieces(*file, [this] {
      MutexLock lock(mutex_);
      return !is_stopped_ && waiting_for_space_ == 0;
    });
  }
  chores.to_free.clear();
  freeing_bytes_ = 0;
  return wants_snapshot;
}

std::uint64_t Recorder::spare_bytes() {
  return report().bytes + deleted_bytes_ + freeing_bytes_ +
         (copies_share_blocks_ ? 0 : idle_copy_bytes_.load());
}

bool Recorder::release() {
  const bool was_freeing = freeing_bytes_ > 0;
  waiting_for_space_++;
  MutexLock freeing(freeing_mutex_);
  waiting_for_space_--;
  if (was_freeing) return true;
  if (idle_copy_bytes_ > 0 && delete_idle_copies_) {
    delete_idle_copies_();
    return true;
  }
  MutexLock lock(folder_mutex_);
  if (folder_->intervals().empty()) return false;
  attempt([this]() REQUIRES(folder_mutex_) -> Status {
    if (folder_->deleted_bytes() == 0) {
      if (!folder_->intervals().front().end)
        return {Code::kDiskFull, "a write needs its disk space"};
      RETURN_IF_ERROR(shrink("a write needs its disk space"));
    }
    folder_->free_deleted();
    return {};
  });
  return true;
}

void Recorder::set_idle_copies_deleter(std::function<void()> deleter) {
  MutexLock freeing(freeing_mutex_);
  delete_idle_copies_ = std::move(deleter);
}

Status Recorder::allow_undo(std::uint64_t bytes) {
  return DiskSpace(files_, paths_.directory)
      .may_take(DiskSpace::Use::kHistory, bytes + owed_bytes(), "the undo");
}

void Recorder::note_undo_claim(const execution::GroupApply::Work& entry) {
  if (entry.effects.size() != 1 || !entry.effects.front().tables.empty()) return;
  if (const auto bytes = UndoClaims::claimed_by(entry.command.requests.front())) {
    MutexLock lock(folder_mutex_);
    undos_.add(entry.command.header.index, *bytes, clock_.wall_now());
  }
}

std::uint64_t Recorder::owed_bytes() {
  {
    MutexLock lock(mutex_);
    if (report_.last_write <= saved_) return 0;
  }
  const Result<FileStamp> wal = files_.stamp(paths_.wal());
  return wal.ok() ? wal->size : 0;
}

void Recorder::make_room_for_pages() {
  if (idle_copy_bytes_ == 0) return;
  if (DiskSpace(files_, paths_.directory).fits(DiskSpace::Use::kHistory, owed_bytes())) return;
  waiting_for_space_++;
  MutexLock freeing(freeing_mutex_);
  waiting_for_space_--;
  if (delete_idle_copies_) delete_idle_copies_();
}

Recorder::Report Recorder::report() {
  MutexLock lock(mutex_);
  return report_;
}

Result<Catalog> Recorder::catalog() {
  MutexLock lock(folder_mutex_);
  if (!main_.file) return Status(Code::kUnavailable, "store not open");
  attempt([this]() REQUIRES(folder_mutex_) { return store_writes(); });
  if (!folder_->is_open()) {
    const std::string why = obstacle();
    return invalid("this node has no history: " +
                   (why.empty() ? "it begins at the next snapshot" : why));
  }
  Catalog all{&files_, {folder_->intervals().begin(), folder_->intervals().end()}, main_.file};
  if (const TailCheck* check = folder_->tail()) all.intervals.back().extend_by(check->tail());
  return all;
}

void Recorder::attempt(const std::function<Status()>& step) {
  Status status;
  try {
    status = step();
  } catch (const std::bad_alloc&) {
    status = no_memory_for_history();
  }
  if (status.ok()) return publish();
  warn("history", "history is discarded, and begins again at a later snapshot: {}", status.text());
  discard();
  MutexLock lock(mutex_);
  report_.discards++;
}

void Recorder::discard() {
  // No later snapshot has a seal in files that stay, so the next start deletes them.
  const Status cleared = folder_->clear();
  if (!cleared.ok()) warn("history", "cannot delete history: {}", cleared.text());
  {
    MutexLock lock(mutex_);
    report_.deletion = cleared;
  }
  publish();
}

void Recorder::publish() {
  const std::deque<Interval>& intervals = folder_->intervals();
  const std::uint64_t bytes = folder_->bytes();
  deleted_bytes_ = folder_->deleted_bytes();
  MutexLock lock(mutex_);
  is_recording_ = report_.is_recording = folder_->is_open() && main_.file;
  if (!is_recording_) {
    waiting_.clear();
    lost_writes_ = {};
    applied_ = 0;
  }
  checks_tail_ = folder_->tail() != nullptr && !is_recovering_;
  const bool lacks_pages = is_recording_ && page_sum_.missing() > 0;
  if (!std::exchange(lacks_pages_, lacks_pages) && lacks_pages) due_.notify_all();
  saved_ = snapshot_.index.value();
  report_.retention = options_.retention;
  report_.bytes = bytes;
  report_.budget_bytes = space_.budget();
  report_.intervals = intervals.size();
  report_.oldest_index = intervals.empty() ? 0 : intervals.front().base.index;
  report_.oldest_unix_milliseconds =
      intervals.empty() ? 0 : intervals.front().base.unix_milliseconds;
  report_.erased_index = erased_;
  report_.revision = erased_ + contradicted_tails_;
}

void Recorder::follow(const snapshot::ReplicatedState& state) {
  level_ = state.level;
  const std::uint64_t erased = state.history_erased_at.value();
  if (erased_.exchange(erased) == erased) return;
  if (folder_->is_open()) log("history", "history up to write {} is erased", erased);
  discard();
}

std::string Recorder::obstacle() {
  if (options_.retention == Nanos(0)) return "the flag -history is 0";
  if (!command::has_history(level_)) return "the cluster does not have level 4 yet";
  if (has_diverged_) return "its database differs from that of the other members";
  update_budget();
  return space_.usual_budget() == 0 ? "its disk is nearly full" : "";
}

bool Recorder::is_at_snapshot() {
  const Seal* seal = folder_->last_seal();
  return seal != nullptr && seal->index == snapshot_.index.value();
}

bool Recorder::is_interval_due() {
  const Interval& open = folder_->intervals().back();
  const std::chrono::milliseconds age(unix_milliseconds_of(clock_.wall_now()) -
                                      open.base.unix_milliseconds);
  const IntervalSize size{open.base.file_bytes, folder_->write_bytes(), open.bytes, age};
  return size.is_enough(space_.usual_budget(), options_.retention) || level_ != open.base.level ||
         report().apply_time - apply_time_before_ >= options_.apply_time_max;
}

Status Recorder::next_interval(std::shared_ptr<File> old_main) {
  RETURN_IF_ERROR(folder_->end(std::move(old_main)));
  return begin_next(snapshot_digest_);
}

Status Recorder::begin_from_nothing() {
  if (!obstacle().empty()) return {};
  RETURN_IF_ERROR(folder_->clear());  // in case that has failed before
  RETURN_IF_ERROR(restart_sum(std::nullopt));
  return begin_interval(Digest::random(options_.random()), unix_milliseconds_of(clock_.wall_now()));
}

Status Recorder::begin_next(Digest last) {
  const Interval& before = folder_->intervals().back();
  CHECK(before.end.has_value());
  return begin_interval(before.was_replaced() ? Digest::random(options_.random()) : last,
                        before.end->unix_milliseconds);
}

Status Recorder::begin_interval(Digest digest, std::int64_t unix_milliseconds) {
  if (const std::string why = obstacle(); !why.empty()) {
    log("history", "this node deletes its history: {}", why);
    if (options_.retention != Nanos(0)) {
      MutexLock lock(mutex_);
      report_.discards++;
    }
    return folder_->clear();
  }
  const Result<std::uint64_t> file_bytes = main_.file->size();
  if (!file_bytes.ok()) return file_bytes.error();
  RETURN_IF_ERROR(folder_->begin({.cluster_id = snapshot_.state.cluster_id,
                                  .index = snapshot_.index.value(),
                                  .unix_milliseconds = unix_milliseconds,
                                  .digest = digest,
                                  .file_bytes = *file_bytes,
                                  .page_bytes = main_.page_bytes,
                                  .session = snapshot_.state.session,
                                  .level = snapshot_.state.level,
                                  .engine = options_.engine,
                                  .may_be_uncommitted = is_recovering_}));
  MutexLock lock(mutex_);
  applied_ = std::max(applied_, snapshot_.index.value());
  apply_time_before_ = report_.apply_time;
  report_.deletion = {};
  return {};
}

Status Recorder::store_writes() {
  if (!folder_->is_open()) return {};
  if (has_diverged_) return {Code::kFailed, "the database differs from that of the other members"};
  std::deque<WritesBlock> blocks;
  {
    MutexLock lock(mutex_);
    RETURN_IF_ERROR(lost_writes_);
    blocks.swap(waiting_);
    folder_->reach(applied_);
  }
  for (; !blocks.empty(); blocks.pop_front()) RETURN_IF_ERROR(folder_->append(blocks.front()));
  // A recovery that fails leaves none of its writes in history.
  const TailCheck* check = is_recovering_ ? nullptr : folder_->tail();
  const bool has_tail_again =
      check != nullptr && check->tail()->last() <= folder_->intervals().back().last;
  return has_tail_again ? folder_->drop_tail() : Status();
}

Status Recorder::save_pages(const sqlite::WalPages& pages) {
  const std::vector<std::uint32_t> unsaved = folder_->take_unsaved(pages);
  if (unsaved.empty()) return {};
  RETURN_IF_ERROR(trim(unsaved.size() * main_.page_bytes));
  // The budget has counted deleted files as free.
  if (space_.budget() + folder_->deleted_bytes() > space_.usable_bytes) folder_->free_deleted();
  for (std::span<const std::uint32_t> left = unsaved; !left.empty();) {
    const std::size_t count = std::min(left.size(), kPagesBlockBytes / main_.page_bytes);
    RETURN_IF_ERROR(folder_->save(left.first(count), *main_.file));
    left = left.subspan(count);
    RETURN_IF_ERROR(store_writes());  // which continue meanwhile
  }
  return {};
}

Status Recorder::restart_sum(std::optional<std::uint64_t> sum) {
  const Result<std::uint64_t> bytes = main_.file->size();
  if (bytes.ok()) page_sum_.restart(*bytes / main_.page_bytes, sum);
  return bytes.status();
}

void Recorder::sum_missing_pages(std::uint64_t bytes_max) {
  for (std::uint64_t bytes = 0; bytes < bytes_max; bytes += kSummedPieceBytes) {
    snapshot::MainFile main;
    PageSum::Piece piece;
    {
      MutexLock lock(folder_mutex_);
      if (!is_recording_ || page_sum_.missing() == 0) return;
      main = main_;
      piece = page_sum_.next(kSummedPieceBytes / main.page_bytes);
    }
    const Result<std::uint64_t> sum = sum_pages(*main.file, main.page_bytes, piece.numbers);
    MutexLock lock(folder_mutex_);
    if (!is_recording_ || !page_sum_.wants(piece)) continue;
    attempt([&]() REQUIRES(folder_mutex_) -> Status {
      if (!sum.ok()) return sum.error();
      page_sum_.add(piece, *sum);
      return store_checksum();
    });
  }
}

Status Recorder::store_checksum() {
  const std::optional<std::uint64_t> sum = page_sum_.sum();
  if (!sum || !folder_->is_open()) return {};
  const Result<FileStamp> stamp = files_.stamp(paths_.main());
  if (!stamp.ok()) return stamp.error();
  return folder_->put_checksum({snapshot_.index.value(), stamp->size, main_.page_bytes, *sum,
                                modified_nanoseconds_of(*stamp)});
}

Status Recorder::trim(std::uint64_t more_bytes) {
  update_budget(more_bytes);
  const std::uint64_t budget = space_.budget();
  const std::int64_t expired = unix_milliseconds_of(clock_.wall_now() - options_.retention);
  if (const TailCheck* check = folder_->tail();
      check != nullptr && check->tail()->blocks.back().header.block.unix_milliseconds <= expired) {
    RETURN_IF_ERROR(folder_->drop_tail());
  }
  while (!folder_->intervals().empty()) {
    const std::optional<Seal>& end = folder_->intervals().front().end;
    const std::uint64_t bytes = folder_->bytes() + more_bytes;
    const bool has_expired = end && end->unix_milliseconds <= expired;
    if (bytes <= budget && !has_expired) break;
    if (!end && folder_->tail() != nullptr) {
      RETURN_IF_ERROR(folder_->drop_tail());
      continue;
    }
    if (!end) {
      return {Code::kFull, fmt::format("the latest writes need {}, and its budget is {}",
                                       format_bytes(bytes), format_bytes(budget))};
    }
    RETURN_IF_ERROR(has_expired ? folder_->drop_oldest()
                                : shrink("its budget is " + format_bytes(budget)));
  }
  return {};
}

Status Recorder::shrink(std::string_view why) {
  const std::optional<Seal>& end = folder_->intervals().front().end;
  CHECK(end.has_value());
  warn("history", "history shrinks, and now begins after write {}, at {}: {}", end->index,
       format_unix_milliseconds(end->unix_milliseconds), why);
  RETURN_IF_ERROR(folder_->drop_oldest());
  MutexLock lock(mutex_);
  report_.shrinks++;
  return {};
}

void Recorder::update_budget(std::uint64_t more_bytes) {
  // Counted twice, because such a file may grow or go while the disk is measured.
  const std::uint64_t transient_before = transient_bytes();
  const DiskSpace disk(files_, paths_.directory);
  const std::uint64_t free = disk.free_bytes();
  const Result<std::uint64_t> main_bytes = main_.file->size();
  if (!main_bytes.ok()) return;  // the last budget stays
  const std::uint64_t own = folder_->bytes() + folder_->deleted_bytes() +
                            static_cast<std::uint64_t>(copy_bytes_) +
                            std::max(transient_before, transient_bytes());
  const std::uint64_t all = std::min(free, UINT64_MAX - own) + own;
  Space space{options_.bytes_max, *main_bytes,
              all - std::min(all, disk.margin_of(DiskSpace::Use::kHistory))};
  for (const Interval& each : folder_->intervals()) {
    space.database_bytes =
        std::max({space.database_bytes, each.base.file_bytes, each.old_main_bytes});
    space.largest_bytes =
        std::max(space.largest_bytes, each.bytes + (each.end ? each.old_main_bytes : more_bytes));
  }
  space.undo_bytes = undos_.bytes(clock_.wall_now());
  space_ = space;
}

}  // namespace rqlite::history
