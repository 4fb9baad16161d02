#include "services/queue/spool/spooler.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "common/base/log.h"
#include "services/queue/due.h"
#include "services/queue/spaced_numbers.h"
#include "services/queue/spool/spooled_request.h"

namespace rqlite::queue {
namespace {

// Dead letters share their syncs, which compete with those of the log.
constexpr std::chrono::milliseconds kBetweenLetterWrites{40};
constexpr std::chrono::seconds kDiskRetry{1};
// With the batches in flight, that is fewer failures than the cluster keeps of a stream, so the
// next start can still look them up. Of merged batches, it may find only the successes.
constexpr std::size_t kPendingLettersMax = 4096;
constexpr std::size_t kPendingLetterBytesMax = 4 << 20;
constexpr std::size_t kEarlyBatchesMax = 4;

}  // namespace

Result<std::unique_ptr<Spooler>> Spooler::open(Options options, FileSystem& files,
                                               dedup::ClientSessions& sessions,
                                               const Clock& clock) {
  Result<OldStream::Found> found = OldStream::find_all(files, options.spool.directory);
  if (!found.ok()) return found.error();
  Result<std::unique_ptr<DeadLetters>> letters = DeadLetters::open(
      {options.spool.directory + "/failed", options.dead_letter_bytes_max}, files);
  if (!letters.ok()) return letters.error();
  std::unique_ptr<Spooler> self(
      new Spooler(std::move(options), files, found->next_segment_id, sessions, clock));
  self->dead_letters_ = std::move(*letters);
  self->highest_old_number_ = self->dead_letters_->usage().highest_number;
  for (const OldStream& each : found->streams) {
    self->replayed_.push_back({each.settled() + 1, each.last()});
    self->highest_old_number_ = std::max(self->highest_old_number_, each.last());
  }
  self->found_ = std::move(*found);
  return self;
}

bool Spooler::is_replayed(std::uint64_t number) const {
  return std::ranges::any_of(replayed_,
                             [number](const auto& each) { return each.contains(number); });
}

void Spooler::attach(Queue& queue, replica::BatchSink& target) {
  replay_.emplace(
      options_.replay, std::move(found_.streams),
      Replay::Dependencies{target, sessions_, *dead_letters_, failure_log_, [this] { wake(); }});
  spool_.begin(target.raft_id().value(), replay_->progress().bytes, clock_.now());
  queue_ = &queue;
  queue.on_spooler_progress({}, replay_->progress());
}

void Spooler::start() {
  thread_ = Thread("spool", [this] {
    while (wait_for_work()) work();
  });
}

std::optional<TimePoint> Spooler::due() {
  if (has_failed_) return std::nullopt;
  std::optional<TimePoint> next = earlier(replay_->due(), read_again_at_);
  next = earlier(next, earlier(spool_.due(), failure_log_.due()));
  if (is_congested_ || dead_letters_->usage().needs_write())
    next = earlier(next, write_letters_at_);
  MutexLock lock(mutex_);
  if (is_stopping_) return std::nullopt;
  return is_woken_ ? TimePoint::min() : next;
}

bool Spooler::wait_for_work() {
  const std::optional<TimePoint> next = due();
  MutexLock lock(mutex_);
  while (!is_stopping_ && !is_woken_ && !(next && *next <= clock_.now())) {
    if (next) {
      clock_.wait_until(changed_, mutex_, *next);
    } else {
      changed_.wait(mutex_);
    }
  }
  return !is_stopping_ && !has_failed_;
}

void Spooler::wake() {
  MutexLock lock(mutex_);
  if (!std::exchange(is_woken_, true)) changed_.notify_one();
}

void Spooler::work() {
  std::vector<OnSynced> syncing;
  std::vector<OnErased> to_erase;
  {
    MutexLock lock(mutex_);
    is_woken_ = false;
    syncing.swap(syncing_);
    to_erase.swap(to_erase_);
  }
  if (!to_erase.empty()) spool_.begin_erasure();
  std::ranges::move(to_erase, std::back_inserter(erasing_));
  write_dead_letters(clock_.now());
  log_failures(clock_.now());
  call_settling(settled_);
  replay_->work(clock_.now());
  const Replay::Progress replay = replay_->progress();
  Status status = spool_.maintain(settled_, replay.bytes, clock_.now());
  if (status.ok() && !syncing.empty()) status = spool_.sync_early();
  if (!status.ok()) {
    has_failed_ = true;
    return options_.on_failure(status);
  }
  for (OnSynced& then : syncing) then();
  // The replay deletes the files of earlier starts.
  if (!erasing_.empty() && replay.is_done && !spool_.is_erasing()) {
    for (OnErased& then : std::exchange(erasing_, {})) then();
  }
  queue_->on_spooler_progress(read_backlog(clock_.now()), replay);
}

void Spooler::log_failures(TimePoint now) {
  for (const std::string& line : failure_log_.take_lines(now)) warn("queue", "{}", line);
  const bool is_full = dead_letters_->is_full();
  if (!std::exchange(were_letters_full_, is_full) && is_full) {
    warn("queue",
         "the dead letters have reached -write-queue-failed-bytes. Until you resend or discard "
         "them at /db/queue/failed, the queued writes of the users with the most letters wait for "
         "their execution, and failing ones get status 503");
  }
}

void Spooler::completed(std::vector<FailedRequest> failures, std::uint64_t completed_to) {
  {
    MutexLock lock(mutex_);
    completed_to_ = completed_to;
    if (!failures.empty()) early_[failures.front().number].swap(failures);
    if (early_.empty()) return;
    while (!early_.empty() && early_.begin()->first <= completed_to) {
      dead_letters_->add(std::move(early_.extract(early_.begin()).mapped()));
    }
    note_congestion();
  }
  wake();
}

void Spooler::note_congestion() {
  const DeadLetters::Usage usage = dead_letters_->usage();
  is_congested_ = usage.pending >= kPendingLettersMax ||
                  usage.pending_bytes >= kPendingLetterBytesMax ||
                  early_.size() >= kEarlyBatchesMax;
}

void Spooler::when_settled(std::uint64_t number, OnSettled then) {
  {
    MutexLock lock(mutex_);
    if (!is_stopping_) {
      settling_.emplace(number, std::move(then));
      is_woken_ = true;
      return changed_.notify_one();
    }
  }
  then(false);
}

void Spooler::when_synced(OnSynced then) {
  MutexLock lock(mutex_);
  if (is_stopping_) return;
  syncing_.push_back(std::move(then));
  is_woken_ = true;
  changed_.notify_one();
}

void Spooler::erase(OnErased then) {
  MutexLock lock(mutex_);
  to_erase_.push_back(std::move(then));
  is_woken_ = true;
  changed_.notify_one();
}

void Spooler::call_settling(std::uint64_t last) {
  std::multimap<std::uint64_t, OnSettled> due;
  {
    MutexLock lock(mutex_);
    while (!settling_.empty() && settling_.begin()->first <= last)
      due.insert(settling_.extract(settling_.begin()));
  }
  for (auto& [number, then] : due) then(number <= settled_);
}

void Spooler::write_dead_letters(TimePoint now) {
  std::uint64_t completed_to = 0;
  {
    MutexLock lock(mutex_);
    completed_to = completed_to_;
  }
  if (is_congested_ || dead_letters_->usage().needs_write()) {
    if (now < write_letters_at_ && (do_letters_fail_ || !is_congested_)) return;
    const Status status = dead_letters_->write();
    if (!std::exchange(do_letters_fail_, !status.ok()) && !status.ok()) {
      warn("queue", "cannot write dead letters, so the queue keeps their requests: {}",
           status.text());
    }
    write_letters_at_ = clock_.now() + (status.ok() ? kBetweenLetterWrites : kDiskRetry);
    if (!status.ok()) return;
  }
  settled_ = completed_to;
  MutexLock lock(mutex_);
  note_congestion();
}

std::vector<Request> Spooler::read_backlog(TimePoint now) {
  std::vector<Request> requests;
  if (now < read_again_at_.value_or(now)) return requests;
  read_again_at_.reset();
  const Queue::Wanted wanted = queue_->wanted_from_spool();
  std::size_t bytes = 0;
  for (std::uint64_t number = wanted.first; requests.size() < wanted.requests; number++) {
    const Result<std::optional<Record>> record = spool_.read(number);
    if (!record.ok()) {
      warn("queue", "cannot read the spool: {}", record.error().text());
      read_again_at_ = now + kDiskRetry;
      break;
    }
    Request request = spooled_request(number, *record);
    bytes += request.encoded.size();
    if (!requests.empty() && bytes > wanted.bytes) break;
    requests.push_back(std::move(request));
  }
  if (const auto lost = std::ranges::count_if(requests, is_lost); lost > 0) {
    lost_requests_ += lost;
    warn("queue", "{} requests after number {} are lost from the spool", lost,
         spaced(wanted.first - 1));
  }
  return requests;
}

void Spooler::stop() {
  std::vector<OnSynced> dropped;
  {
    MutexLock lock(mutex_);
    is_stopping_ = true;
    dropped.swap(syncing_);
  }
  changed_.notify_one();
  thread_.join();
}

Status Spooler::close() {
  stop();
  if (!has_failed_) write_dead_letters(TimePoint::max());
  log_failures(clock_.now() + FailureLog::kInterval);
  call_settling(UINT64_MAX);
  if (has_failed_) return {Code::kFailed, "a sync of the spool has failed"};
  return spool_.close(settled_);
}

void Spooler::add_to(Report& report) {
  const DeadLetters::Usage letters = dead_letters_->usage();
  report.dead_letters = letters.letters + letters.pending;
  report.dead_letter_bytes = letters.bytes;
  report.are_dead_letters_full = dead_letters_->is_full();
  report.lost_requests += lost_requests_;
  report.spool_bytes_max = options_.spool.bytes_max;
  const Spool::Usage spool = spool_.usage();
  report.spool_bytes += spool.bytes;
  report.spool_syncs = spool.syncs;
  report.unspooled_requests = spool.unwritten_requests;
}

}  // namespace rqlite::queue
