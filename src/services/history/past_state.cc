#include "services/history/past_state.h"

#include <algorithm>
#include <utility>

#include "common/base/disk_space.h"
#include "services/history/budget.h"
#include "services/history/replayed_range.h"
#include "services/history/rewind.h"

namespace rqlite::history {

PastState::PastState(Source& source, FileSystem& files, std::string path)
    : source_(source), files_(files), path_(std::move(path)) {}

PastState::~PastState() {
  range_.reset();
  replayer_.reset();
  // Errors leave only files that the next start deletes.
  for (const char* suffix : {"", "-wal", "-shm"}) (void)files_.remove(path_ + suffix);
  file_.reset();
  source_.note_copy(-noted_bytes_);
}

Result<std::unique_ptr<PastState>> PastState::open(Source& source, Point point, std::string path,
                                                   Replayer::Options options, Progress& progress) {
  const Result<Catalog> catalog = source.catalog();
  if (!catalog.ok()) return catalog.error();
  const Result<const Interval*> interval = catalog->interval_of(point);
  if (!interval.ok()) return interval.error();
  const Base& base = (*interval)->base;

  std::unique_ptr<PastState> state(new PastState(source, *catalog->files, std::move(path)));
  RETURN_IF_ERROR(state->claim_space(base.file_bytes));
  auto file = state->files_.open(state->path_, FileSystem::Open::kCreatePrivate);
  if (!file.ok()) return file.error();
  state->file_ = std::move(*file);
  RETURN_IF_ERROR(rewind(source, *catalog, **interval, *state->file_, progress));

  auto replayer = Replayer::open(state->path_, base, std::move(options));
  if (!replayer.ok()) return replayer.error();
  state->replayer_ = std::move(*replayer);
  state->point_ = state->replayer_->point();
  RETURN_IF_ERROR(state->advance(point, progress));
  return state;
}

Status PastState::claim_space(std::uint64_t more_bytes) {
  // For the writes that run meanwhile.
  const std::uint64_t beside = std::max(Space::kBytesForWrites, source_.owed_bytes());
  RETURN_IF_ERROR(DiskSpace(files_, parent_directory(path_))
                      .may_take(DiskSpace::Use::kHistory, more_bytes + beside, "a past state"));
  std::uint64_t bytes = more_bytes;
  for (const char* suffix : {"", "-wal"}) {
    if (const Result<FileStamp> stamp = files_.stamp(path_ + suffix); stamp.ok())
      bytes += stamp->size;
  }
  const std::int64_t before = std::exchange(noted_bytes_, static_cast<std::int64_t>(bytes));
  source_.note_copy(noted_bytes_ - before);
  return {};
}

Result<std::unique_ptr<sqlite::Connection>> PastState::open_reader(
    const sqlite::ConnectionSettings& settings) const {
  auto opened = sqlite::Connection::open_reader(path_, settings.foreign_keys, settings.base_vfs,
                                                settings.extensions);
  if (opened.ok()) (*opened)->let_like_match_blobs(replayer_->like_matches_blobs());
  return opened;
}

bool PastState::is_on_the_way_to(Point point, const Catalog& catalog) const {
  const Result<const Interval*> own = catalog.interval_of(point_);
  const Result<const Interval*> other = catalog.interval_of(point);
  return own.ok() && other.ok() && *own == *other && point_ <= point;
}

Status PastState::advance(Point point, Progress& progress) {
  constexpr std::uint64_t kWritesBetweenClaims = 1000;
  CHECK(point_ <= point);
  range_.reset();  // its reader would keep this state out of the main file
  const Result<Catalog> catalog = source_.catalog();
  if (!catalog.ok()) return catalog.error();
  RETURN_IF_ERROR(catalog->interval_of(point).status());
  const std::uint64_t after = point_.index - 1;
  const std::uint64_t through = point.requests == 0 ? point.index - 1 : point.index;
  const Interval* interval = nullptr;
  std::uint64_t next_claim = 0;
  const auto replay = [&](const Entry& entry) -> Result<bool> {
    const std::uint64_t index = entry.header.index;
    RETURN_IF_ERROR(progress.update("replaying writes", index - 1 - after, through - after));
    if (interval == nullptr || index > interval->last) {
      interval = *catalog->interval_of({index, 0});
      replayer_->set_recorded_by(interval->base.engine);
    }
    if (replayer_->writes() >= next_claim) {
      next_claim = replayer_->writes() + kWritesBetweenClaims;
      RETURN_IF_ERROR(claim_space(0));
    }
    RETURN_IF_ERROR(replayer_->add(entry, point, progress));
    return true;
  };
  RETURN_IF_ERROR(catalog->read(after, through, replay));
  RETURN_IF_ERROR(replayer_->finish(progress));
  point_ = point;
  return claim_space(0);
}

void PastState::keep_range(std::unique_ptr<ReplayedRange> range) { range_ = std::move(range); }

std::unique_ptr<ReplayedRange> PastState::take_range() { return std::move(range_); }

Status PastState::keep_as(const std::string& path) {
  replayer_.reset();
  RETURN_IF_ERROR(file_->sync_data());
  RETURN_IF_ERROR(files_.rename(path_, path));
  return files_.sync_directory(parent_directory(path));
}

}  // namespace rqlite::history
