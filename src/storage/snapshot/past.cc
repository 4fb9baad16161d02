#include "storage/snapshot/past.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace rqlite::snapshot {
namespace {

using sqlite::DatabaseFile;

constexpr const char* kTooMuchChanged = "too much of the database has changed since it began";
constexpr const char* kPastUnreadable = "the database's files could not be read";

std::size_t slot_of(DatabaseFile file) { return static_cast<std::size_t>(file); }

// Behind the end of the file, there are zeros.
bool read_or_zero(File& file, std::uint64_t offset, char* to, std::size_t size) {
  const Result<std::size_t> got = file.read(offset, to, size);
  if (got.ok()) std::memset(to + *got, 0, size - *got);
  return got.ok();
}

}  // namespace

View::~View() { past_->leave(*this); }

bool View::read(DatabaseFile file, std::uint64_t offset, char* to, std::size_t size) const {
  return past_->read(*this, file, offset, to, size);
}

void Past::open(std::shared_ptr<File> main, std::shared_ptr<File> wal) {
  MutexLock lock(mutex_);
  parts_[slot_of(DatabaseFile::kMain)].file = std::move(main);
  parts_[slot_of(DatabaseFile::kWal)].file = std::move(wal);
}

void Past::close(const char* why) {
  MutexLock lock(mutex_);
  lose_up_to(last_number_, why);
  parts_ = {};
}

Result<std::unique_ptr<View>> Past::take_view(Bytes wal_index, std::uint64_t wal_bytes,
                                              const View::State& state, std::uint64_t extra_bytes) {
  std::shared_ptr<File> main;
  {
    MutexLock lock(mutex_);
    main = parts_[slot_of(DatabaseFile::kMain)].file;
  }
  const Result<std::uint64_t> main_bytes = main->size();
  if (!main_bytes.ok()) return main_bytes.error();
  std::unique_ptr<View> view(new View());
  view->past_ = shared_from_this();
  view->sizes_ = {*main_bytes, wal_bytes};
  view->wal_index_ = std::move(wal_index);
  view->state_ = state;
  view->kept_bytes_max_ = kept_bytes_max_ + std::min(wal_bytes, extra_bytes);
  MutexLock lock(mutex_);
  view->number_ = ++last_number_;
  view->wal_restarts_ = wal_restarts_;
  views_.emplace(view->number_, view.get());
  update_needs();
  return view;
}

void Past::leave(const View& view) {
  MutexLock lock(mutex_);
  if (views_.erase(view.number_) > 0) update_needs();
}

void Past::lose_up_to(std::uint64_t number, const char* why) {
  while (!views_.empty() && views_.begin()->first <= number) {
    views_.begin()->second->why_lost_ = why;
    views_.erase(views_.begin());
  }
  update_needs();
}

void Past::begin_checkpoint(std::uint64_t wal_bytes) {
  MutexLock lock(mutex_);
  checkpoint_bytes_ = wal_bytes;
  update_needs();
}

void Past::update_needs() {
  for (const DatabaseFile file : {DatabaseFile::kMain, DatabaseFile::kWal}) {
    std::uint64_t bytes = 0;
    std::uint64_t newest = 0;
    for (const auto& [number, view] : views_) {
      const bool has_old_wal = view->wal_restarts_ != wal_restarts_;
      const bool lacks_frames = view->size(DatabaseFile::kWal) < checkpoint_bytes_;
      if (!has_old_wal && !(file == DatabaseFile::kMain && lacks_frames)) continue;
      bytes = std::max(bytes, view->size(file));
      newest = number;
    }
    needed_bytes_[slot_of(file)] = bytes;
    parts_[slot_of(file)].newest_in_need = newest;
  }
  const std::uint64_t oldest = views_.empty() ? UINT64_MAX : views_.begin()->first;
  while (!by_until_.empty() && by_until_.begin()->first < oldest) {
    for (const BlockId id : by_until_.begin()->second) {
      const auto copies = copies_.find(id);
      copies->second.erase(copies->second.begin());
      if (copies->second.empty()) copies_.erase(copies);
      kept_bytes_ -= kBlockBytes;
    }
    by_until_.erase(by_until_.begin());
  }
}

void Past::note_wal_restart() {
  MutexLock lock(mutex_);
  wal_restarts_++;
  update_needs();
}

bool Past::has_views() {
  MutexLock lock(mutex_);
  return !views_.empty();
}

void Past::before_write(DatabaseFile file, std::uint64_t offset, std::uint64_t size) {
  if (file == DatabaseFile::kWal && offset == 0) note_wal_restart();
  keep(file, offset, offset + size);
}

void Past::keep(DatabaseFile file, std::uint64_t begin, std::uint64_t end) {
  // The need does not grow meanwhile: a new view is not harmed by this write.
  const std::atomic<std::uint64_t>& needed = needed_bytes_[slot_of(file)];
  for (std::uint64_t at = begin; at < std::min(end, needed.load());) {
    const std::uint64_t block = at - at % kBlockBytes;
    keep_block(file, block);
    at = block + kBlockBytes;
  }
}

void Past::keep_block(DatabaseFile file, std::uint64_t offset) {
  const BlockId id = id_of(file, offset);
  Part part;
  {
    MutexLock lock(mutex_);
    part = parts_[slot_of(file)];
    const auto copies = copies_.find(id);
    const std::uint64_t covered = copies == copies_.end() ? 0 : copies->second.back()->until;
    if (covered >= part.newest_in_need) return;
  }
  // Without the lock: only this thread changes the file, or adds copies of its blocks.
  auto copy = std::make_unique<Copy>();
  copy->until = part.newest_in_need;
  const bool is_read = read_or_zero(*part.file, offset, copy->bytes.data(), kBlockBytes);
  MutexLock lock(mutex_);
  if (!is_read) return lose_up_to(part.newest_in_need, kPastUnreadable);
  if (views_.empty() || views_.begin()->first > copy->until) return;
  by_until_[copy->until].push_back(id);
  copies_[id].push_back(std::move(copy));
  kept_bytes_ += kBlockBytes;
  while (!views_.empty() && kept_bytes_ > views_.begin()->second->kept_bytes_max_) {
    lose_up_to(views_.begin()->first, kTooMuchChanged);
  }
}

bool Past::read(const View& view, DatabaseFile file, std::uint64_t offset, char* to,
                std::size_t size) {
  std::shared_ptr<File> source;
  {
    MutexLock lock(mutex_);
    if (view.why_lost() != nullptr) return false;
    source = parts_[slot_of(file)].file;
  }
  // The file first: the writer may overwrite these bytes meanwhile, but only after it has kept
  // them.
  if (!read_or_zero(*source, offset, to, size)) return false;
  MutexLock lock(mutex_);
  if (view.why_lost() != nullptr) return false;
  const std::uint64_t end = offset + size;
  for (std::uint64_t block = offset - offset % kBlockBytes; block < end; block += kBlockBytes) {
    const auto copies = copies_.find(id_of(file, block));
    if (copies == copies_.end()) continue;
    const auto copy = std::ranges::lower_bound(copies->second, view.number_, {},
                                               [](const auto& each) { return each->until; });
    if (copy == copies->second.end()) continue;
    const std::uint64_t from = std::max(offset, block);
    std::memcpy(to + (from - offset), &(*copy)->bytes[from - block],
                std::min(end, block + kBlockBytes) - from);
  }
  return true;
}

}  // namespace rqlite::snapshot
