#include "storage/snapshot/wal_compactor.h"

#include <algorithm>
#include <chrono>

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// Moving this much takes a hundredth of the writer's time, or less.
constexpr std::uint64_t kLightBytesPerSecond = 16 << 20;
// A load is heavy once it is this far ahead of that rate. It then counts as heavy for up to the
// difference, which is longer than its pauses for a snapshot.
constexpr Nanos kHeavyFromLead = 1s;
constexpr Nanos kLeadMax = 6s;

constexpr Nanos kCompactAgainAfter = 10ms;
constexpr Nanos kBeginAgainAfter = 1s;

}  // namespace

void WalCompactor::note_written(std::uint64_t bytes) {
  const TimePoint now = deps_.clock.now();
  const std::chrono::microseconds time(bytes * 1'000'000 / kLightBytesPerSecond);
  written_by_ = std::min(std::max(written_by_, now) + time, now + kLeadMax);
}

bool WalCompactor::is_load_heavy() const {
  return written_by_ >= deps_.clock.now() + kHeavyFromLead;
}

std::uint32_t WalCompactor::buffered_frames() const {
  return deps_.writer.connection().wal_position().frames - frames_in_file_;
}

bool WalCompactor::has_grown_enough() const {
  const std::uint64_t bytes = buffer().bytes_in_memory();
  if (options_.compacts_after_each_round) return bytes > kept_bytes_;
  const std::uint64_t doubled = kept_bytes_ + std::max(kept_bytes_, options_.compaction_bytes_min);
  // The last eighth is for the rounds that come while a read is in the way.
  return bytes >= std::min(doubled, options_.wal_buffer_bytes_max / 8 * 7);
}

TimePoint WalCompactor::due() const {
  const bool has_work = buffer().is_on() && (is_load_heavy() || has_grown_enough());
  return has_work ? std::max(not_before_, deps_.clock.now()) : TimePoint::max();
}

Status WalCompactor::poll() {
  if (options_.wal_buffer_bytes_max == 0) return {};
  if (!checkpointer_.wal_has_news()) {
    counters_.wal_buffer = WalBufferState::kIdle;
    return {};
  }
  if (deps_.clock.now() < not_before_) return {};
  if (is_load_heavy()) {
    turn_off(WalBufferState::kHeavyLoad);
    return {};
  }
  if (buffer().is_on() && has_grown_enough()) {
    RETURN_IF_ERROR(compact());
    // These pages go to the file for good, to leave space for new ones.
    if (kept_bytes_ > options_.wal_buffer_bytes_max / 4 * 3) turn_off(WalBufferState::kIdle);
  }
  if (!buffer().is_on()) begin();
  return {};
}

Status WalCompactor::before_snapshot() {
  counters_.wal_buffer = WalBufferState::kSnapshot;
  const bool has_new_frames = buffer().is_on() && buffer().bytes_in_memory() > kept_bytes_;
  return has_new_frames && !is_load_heavy() ? compact() : Status();
}

void WalCompactor::begin() {
  using Lack = sqlite::WalBuffer::Lack;
  const auto put_off = [this](WalBufferState why) {
    counters_.wal_buffer = why;
    not_before_ = deps_.clock.now() + kBeginAgainAfter;
  };
  if (const Lack lack = buffer().take_lack(); lack != Lack::kNothing) {
    return put_off(lack == Lack::kMemory ? WalBufferState::kNoMemory
                                         : WalBufferState::kNoDiskSpace);
  }
  MutexLock lock(mutex_);
  const sqlite::Connection& guard = checkpointer_.files().guard();
  // A program that waits has no lock on the index yet, but one on the main file.
  if (guard.is_open_elsewhere() || !guard.keep_others_out(true))
    return put_off(WalBufferState::kOtherProgram);
  keeps_others_out_ = true;
  frames_in_file_ = deps_.writer.connection().wal_position().frames;
  kept_bytes_ = 0;
  buffer().begin(checkpointer_.wal_bytes_now(), options_.wal_buffer_bytes_max);
  counters_.wal_buffer = WalBufferState::kOn;
}

Status WalCompactor::compact() {
  MutexLock lock(mutex_);
  if (!buffer().is_on()) return {};  // a program has just arrived
  const std::uint32_t frames = buffered_frames();
  // A view reads the frames that it has by their numbers.
  const Result<bool> has_run =
      checkpointer_.has_views() ? false : deps_.writer.connection().compact_wal(frames, frames / 8);
  if (!has_run.ok()) {
    // So let_waiting_programs_in() leaves the index locked until this process has ended.
    keeps_others_out_ = false;
    return has_run.error();
  }
  if (!*has_run) {
    not_before_ = deps_.clock.now() + kCompactAgainAfter;
    return {};
  }
  buffer().forget_after(checkpointer_.wal_bytes_now());
  kept_bytes_ = buffer().bytes_in_memory();
  if (buffered_frames() < frames) {
    note_written(kept_bytes_);
    counters_.compactions++;
  }
  return {};
}

void WalCompactor::turn_off(WalBufferState why) {
  if (buffer().flush().ok()) {
    counters_.wal_buffer = why;
  } else {
    // The buffer stays on. The next snapshot flushes it too, and reports the error.
    not_before_ = deps_.clock.now() + kBeginAgainAfter;
  }
}

void WalCompactor::let_waiting_programs_in() {
  MutexLock lock(mutex_);
  if (!keeps_others_out_ || !checkpointer_.files().guard().is_open_elsewhere()) return;
  // After an error, the program waits for the next call.
  if (flush_and_let_others_in().ok()) counters_.wal_buffer = WalBufferState::kOtherProgram;
}

Status WalCompactor::stop() {
  MutexLock lock(mutex_);
  return keeps_others_out_ ? flush_and_let_others_in() : Status();
}

Status WalCompactor::flush_and_let_others_in() {
  RETURN_IF_ERROR(buffer().flush());
  (void)checkpointer_.files().guard().keep_others_out(false);  // a weaker lock is always granted
  keeps_others_out_ = false;
  return {};
}

}  // namespace rqlite::snapshot
