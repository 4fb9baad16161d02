#include "storage/execution/reader_pool.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/memory_limit.h"
#include "storage/command/command.h"
#include "storage/command/level.h"
#include "storage/execution/level_functions.h"
#include "storage/execution/statement_runner.h"
#include "storage/execution/user_scope.h"

namespace rqlite::execution {
namespace {

constexpr const char* kClosed = "store not open";

Status closed() { return {Code::kUnavailable, kClosed}; }

// A client that keeps up gets the error of an ended read within this time.
constexpr std::chrono::milliseconds kStuckAfter{100};

// The most bytes of SQL that are compiled on a thread that serves other clients.
constexpr std::size_t kShortRequest = 16 * 1024;

// Nullopt if more than `bytes_max` would have to be compiled.
std::optional<bool> only_reads(const ReaderPool::Reader& reader, BytesView batch,
                               std::size_t bytes_max) {
  const std::optional<command::Command> decoded = command::decode_command(batch);
  CHECK(decoded && decoded->requests.size() == 1);
  command::RequestReader request(decoded->requests.front());
  reader.forget_stale_statements();
  const UserScope user(reader.connection(), reader.cache(), request.user());
  std::size_t bytes = 0;
  while (request.next()) {
    if (request.sql().empty()) continue;
    // Even a short text has a cost.
    bytes += 128 + request.sql().size();
    if (bytes > bytes_max) return std::nullopt;
    sqlite::Error error;
    if (kind_of_first(reader.connection(), &reader.cache(), request.sql(), error) !=
        StatementKind::kRead) {
      return false;
    }
  }
  return true;
}

}  // namespace

void ReaderPool::close() {
  std::deque<Job> waiting;
  Threads all;
  {
    MutexLock lock(mutex_);
    closed_ = true;
    for (Seat* seat : in_use_) {
      if (seat->connected) seat->connection->end(kClosed);
    }
    waiting = std::exchange(jobs_, {});
    for (Job& job : std::exchange(large_jobs_, {})) waiting.push_back(std::move(job));
    all.splice(all.end(), ended_);
  }
  changed_.notify_all();
  for (Job& job : waiting) job(closed());
  all.clear();  // joins
  while (true) {
    Threads ended;
    std::deque<std::unique_ptr<Seat>> unused;
    {
      MutexLock lock(mutex_);
      // Each thread moves itself to ended_ just before it ends.
      while (ended_.empty() && (!threads_.empty() || !in_use_.empty())) changed_.wait(mutex_);
      unused = std::exchange(free_, {});
      if (ended_.empty()) return;
      ended.splice(ended.end(), ended_);
    }
  }
}

void ReaderPool::Reader::forget_stale_statements() const {
  const std::int64_t version = connection().schema_version();
  if (version == seat_->schema_version && version >= 0) return;
  // The connection would compile with its cached schema.
  cache().forget_prepared();
  const bool refreshed = connection().refresh_schema().ok();
  seat_->schema_version = refreshed ? version : -1;
}

std::optional<ReaderPool::Reader> ReaderPool::try_take() {
  std::unique_ptr<Seat> seat;
  {
    MutexLock lock(mutex_);
    if (closed_ || !has_seat()) return std::nullopt;
    seat = take_seat();
  }
  if (!connect(*seat).ok()) {
    give_back(std::move(seat));
    return std::nullopt;
  }
  return Reader(this, std::move(seat));
}

bool ReaderPool::has_room_for_large() const {
  const std::size_t all = options_.connections_max;
  return large_ == 0 || large_ < all - std::max<std::size_t>(all / 8, 1);
}

bool ReaderPool::try_large(Seat& seat) {
  MutexLock lock(mutex_);
  if (seat.is_large) return true;
  if (!large_jobs_.empty() || !has_room_for_large()) return false;
  large_++;
  return seat.is_large = true;
}

void ReaderPool::enqueue(Job job, bool is_large) {
  Threads ended;
  Status refused;
  {
    MutexLock lock(mutex_);
    if (closed_) {
      refused = closed();
    } else {
      // A large read that waits gets the thread of the one that it waits for.
      const std::size_t ahead = jobs_.size() + (has_room_for_large() ? large_jobs_.size() : 0);
      const bool enough = idle_ > ahead || threads_.size() >= options_.connections_max ||
                          (is_large && !has_room_for_large() && !threads_.empty());
      // If the system cannot start another thread, the existing ones take the job in turn.
      if (enough || start_thread() || !threads_.empty()) {
        (is_large ? large_jobs_ : jobs_).push_back(std::move(job));
      } else {
        refused = {Code::kUnavailable, "no thread can be started to read"};
      }
      ended.splice(ended.end(), ended_);
    }
  }
  if (!refused.ok()) return job(refused);
  changed_.notify_one();
}

bool ReaderPool::start_thread() {
  // A ulimit counts the whole stack, which must not take the memory of the running jobs.
  constexpr std::uint64_t kBytesForJobs = 64 << 20;
  constexpr std::size_t kThreadsInAnyCase = 4;
  if (threads_.size() >= kThreadsInAnyCase && spare_memory_bytes() < kBytesForJobs) return false;
  const auto self = threads_.emplace(threads_.end());
  std::optional<Thread> started = Thread::try_start("reader", [this, self] { run(self); });
  if (started) {
    *self = *std::move(started);
  } else {
    threads_.erase(self);
  }
  return started.has_value();
}

void ReaderPool::Reader::on_stuck(std::function<void()> cut_off) const {
  MutexLock lock(pool_->mutex_);
  seat_->cut_off = std::move(cut_off);
}

void ReaderPool::end_reads(TimePoint before, const char* why) {
  MutexLock lock(mutex_);
  end_reads_locked(before, why);
}

bool ReaderPool::end_reads_locked(TimePoint before, const char* why) {
  const TimePoint now = options_.clock.now();
  bool may_end = false;
  for (Seat* seat : in_use_) {
    if (seat->connected && seat->taken < before) {
      seat->connection->end(why);
      if (!seat->ended_at) seat->ended_at = now;
      if (seat->cut_off && now >= *seat->ended_at + kStuckAfter) seat->cut_off();
    }
    may_end = may_end || !seat->ended_at || now < *seat->ended_at + 4 * kStuckAfter;
  }
  return may_end;
}

void ReaderPool::await_reads(Nanos time_max, const char* why) {
  MutexLock lock(mutex_);
  while (end_reads_locked(options_.clock.now() - time_max, why))
    options_.clock.wait_until(changed_, mutex_, options_.clock.now() + kStuckAfter / 2);
}

void ReaderPool::keep_out(bool out) {
  std::deque<std::unique_ptr<Seat>> of_old_file;
  {
    MutexLock lock(mutex_);
    kept_out_ = out;
    generation_++;
    of_old_file.swap(free_);
    while (out && connecting_ > 0) changed_.wait(mutex_);
  }
  changed_.notify_all();
}

void ReaderPool::set_time_zone(const TimeZone& zone) {
  std::deque<std::unique_ptr<Seat>> of_old_zone;
  MutexLock lock(mutex_);
  if (zone == time_zone_) return;
  time_zone_ = zone;
  generation_++;
  of_old_zone.swap(free_);
}

TimeZone ReaderPool::time_zone() {
  MutexLock lock(mutex_);
  return time_zone_;
}

ReaderPool::Counts ReaderPool::counts() {
  MutexLock lock(mutex_);
  return {free_.size() + in_use_.size(), in_use_.size()};
}

void ReaderPool::run(Threads::iterator self) {
  while (true) {
    auto [job, seat] = next(self);
    if (!job) return;
    if (Status status = connect(*seat); !status.ok()) {
      give_back(std::move(seat));
      job(status);
      continue;
    }
    job(Reader(this, std::move(seat)));
  }
}

std::pair<ReaderPool::Job, std::unique_ptr<ReaderPool::Seat>> ReaderPool::next(
    Threads::iterator self) {
  const TimePoint give_up = options_.clock.now() + options_.idle_max;
  std::vector<std::unique_ptr<Seat>> unused;
  MutexLock lock(mutex_);
  idle_++;
  while (true) {
    if (has_jobs()) {
      if (has_seat()) break;
      changed_.wait(mutex_);
    } else {
      if (closed_ || options_.clock.now() >= give_up) break;
      options_.clock.wait_until(changed_, mutex_, give_up);
    }
  }
  idle_--;
  if (!has_jobs()) {
    unused = take_idle(options_.clock.now());
    ended_.splice(ended_.end(), threads_, self);
    changed_.notify_all();
    return {};
  }
  std::unique_ptr<Seat> seat = take_seat();
  seat->is_large = !large_jobs_.empty() && has_room_for_large();
  if (seat->is_large) large_++;
  std::deque<Job>& jobs = seat->is_large ? large_jobs_ : jobs_;
  Job job = std::move(jobs.front());
  jobs.pop_front();
  return {std::move(job), std::move(seat)};
}

std::unique_ptr<ReaderPool::Seat> ReaderPool::take_seat() {
  std::unique_ptr<Seat> seat;
  if (free_.empty()) {
    seat = std::make_unique<Seat>();
    seat->generation = generation_;
    connecting_++;
  } else {
    seat = std::move(free_.back());
    free_.pop_back();
    seat->connected = true;
  }
  seat->taken = options_.clock.now();
  in_use_.push_back(seat.get());
  return seat;
}

Status ReaderPool::connect(Seat& seat) {
  const auto follow_cluster = [this](sqlite::Connection& connection) {
    sqlite::Authorizer::Rules& rules = connection.authorizer().rules();
    rules.has_fifth_level_rights = true;
    rules.trusts_date_functions = true;
    rules.shared_foreign_keys = foreign_keys_;
    connection.set_foreign_keys(rules.shared_foreign_keys);
    connection.allow_alter_column(true);
    return offer_functions_of(level_, connection);
  };
  if (seat.connection) RETURN_IF_ERROR(follow_cluster(*seat.connection));
  const std::uint64_t generation = schema_generation_;
  const bool is_current = std::exchange(seat.schema_generation, generation) == generation;
  if (seat.connection) {
    if (is_current) return {};
    seat.cache.forget_prepared();
    seat.schema_version = -1;
    return sqlite::status_of(seat.connection->forget_schema(), "read the schema");
  }
  auto opened =
      sqlite::Connection::open_reader(options_.path, foreign_keys_, options_.connection.base_vfs,
                                      options_.connection.extensions, options_.alarm);
  MutexLock lock(mutex_);
  connecting_--;
  if (kept_out_) changed_.notify_all();
  if (!opened.ok()) return opened.error();
  seat.connection = std::move(*opened);
  seat.connection->set_time_zone(time_zone_);
  seat.connected = true;
  if (closed_) seat.connection->end(kClosed);
  return follow_cluster(*seat.connection);
}

void ReaderPool::give_back(std::unique_ptr<Seat> seat) {
  // Settings that a read changed must not outlive it.
  // The connection closes last, when no other thread can end it.
  const bool is_reusable = seat->connection && !seat->connection->session_changed();
  const TimePoint now = options_.clock.now();
  seat->used = now;
  std::vector<std::unique_ptr<Seat>> unused;
  std::function<void()> cut_off;
  bool awaited = false;
  {
    MutexLock lock(mutex_);
    std::erase(in_use_, seat.get());
    seat->connected = false;
    seat->ended_at.reset();
    cut_off.swap(seat->cut_off);
    if (std::exchange(seat->is_large, false)) large_--;
    if (seat->connection) seat->connection->allow();
    // Even if closed: close() waits for it and takes it from there.
    if (is_reusable && seat->generation == generation_) free_.push_back(std::move(seat));
    unused = take_idle(now);
    awaited = closed_ || kept_out_ || has_jobs();
  }
  if (awaited) changed_.notify_all();
}

std::vector<std::unique_ptr<ReaderPool::Seat>> ReaderPool::take_idle(TimePoint now) {
  std::vector<std::unique_ptr<Seat>> idle;
  while (!free_.empty() && now - free_.front()->used >= options_.idle_max) {
    idle.push_back(std::move(free_.front()));
    free_.pop_front();
  }
  return idle;
}

void find_out_if_reads(ReaderPool& readers, BytesView batch, std::function<void(bool)> then) {
  if (std::optional<ReaderPool::Reader> reader = readers.try_take()) {
    const std::optional<bool> reads = only_reads(*reader, batch, kShortRequest);
    reader.reset();
    if (reads) return then(*reads);
  }
  readers.submit(
      [then = std::move(then), encoded = Bytes(batch)](const Result<ReaderPool::Reader>& reader) {
        // On an error treat it as a write: that path reports the reason best.
        then(reader.ok() && *only_reads(*reader, encoded, SIZE_MAX));
      });
}

}  // namespace rqlite::execution
