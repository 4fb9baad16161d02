#include "queue/writer_model.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <numeric>
#include <utility>

#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using Kind = replica::WriterTime::Work;

constexpr Nanos kSyncTakes = 2ms;
constexpr Nanos kCommitOfPageTakes = 6us;
constexpr Nanos kCheckpointOfPageTakes = 15us;
constexpr Nanos kFirstAttemptTakes = 250ms;
constexpr Nanos kBatchTimeout = 5s;
constexpr double kIndexPages = 20'000;
constexpr int kCachePages = 1 << 17;
constexpr std::uint64_t kGrownWalBytes = 512 << 20;

}  // namespace

WriterModel::WriterModel(Options options, World& world, const Clock& clock)
    : options_(options),
      world_(world),
      clock_(clock),
      resources_{.free_bytes = options.free_bytes, .database_bytes = kDatabaseBytes} {}

replica::WriterLoad WriterModel::writer_load(TimePoint now) {
  replica::WriterLoad load = writer_time_.load(now);
  load.in_flight_bytes_max = load_.is_heavy(now) ? resources_.in_flight_bytes_max() : 0;
  return load;
}

void WriterModel::write(Bytes batch, const command::StreamPlace& place,
                        std::unique_ptr<replica::WriteCallback> callback) {
  if (leader_ == Leader::kIsMissing) return callback->failed({Code::kNoLeader, "leader not found"});
  if (leader_ == Leader::kRefuses) return callback->failed({Code::kUnavailable, "not now"});
  Entry& entry =
      log_.emplace_back(Entry{clock_.now(), Kind::kBatch, place, {}, std::move(callback)});
  command::any_request(batch, [&entry](BytesView request) {
    entry.request_bytes.push_back(request.size());
    return false;
  });
}

void WriterModel::confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) {
  late_.note_awaited();
  callback->applied(index, {});
}

void WriterModel::write_plain(Work work, Kind kind, std::function<void()> done) {
  log_.push_back({.proposed = clock_.now(), .kind = kind, .work = work, .done = std::move(done)});
}

void WriterModel::step() {
  const Nanos waited = log_.empty() ? 0s : clock_.now() - log_.front().proposed;
  const bool is_starved = leader_ == Leader::kIsStarved;
  const bool has_entry = waited >= (is_starved ? kBatchTimeout : kSyncTakes);
  // Other writes share a round with each other.
  const bool is_shared = has_entry && log_.front().kind != Kind::kBatch && !round_.empty() &&
                         round_.back().kind != Kind::kBatch;
  if (!round_.empty() && !is_shared && must_commit()) return commit();
  if (!has_entry) return world_.pass(1ms);
  Entry entry = std::move(log_.front());
  log_.pop_front();
  if (entry.callback && is_starved) return entry.callback->failed({Code::kUnknown, "timeout"});
  if (entry.callback && executed_to_ != 0 && entry.place.first != executed_to_ + 1)
    return entry.callback->failed({Code::kUnavailable, "a batch before it is missing"});
  execute(entry);
  round_.push_back(std::move(entry));
}

void WriterModel::execute(Entry& entry) {
  if (round_.empty()) {
    if (wal_bytes_ > wal_bytes_max()) checkpoint();
    late_.begin(/*has_successor=*/true, {}, clock_.now());
  } else {
    late_.resume(clock_.now());
  }
  writer_time_.turn_to(entry.kind, clock_.now());
  if (entry.kind != Kind::kBatch) run(entry.work);
  if (entry.kind != Kind::kBatch || execute_batch(entry)) late_.note_awaited();
  late_.note_batch_end(clock_.now());
}

bool WriterModel::execute_batch(const Entry& batch) {
  const std::vector<std::size_t>& sizes = batch.request_bytes;
  std::size_t left = std::reduce(sizes.begin(), sizes.end());
  bytes_ += left;
  bool is_awaited = false;
  std::size_t executed_bytes = 0;
  const auto end_entry = [&] {
    listener_->on_stream_ends(std::exchange(executed_bytes, 0));
    is_awaited |= listener_->on_stream_executed(batch.place.epoch, executed_to_, raft::Index(1),
                                                /*is_proposer=*/true);
  };
  executed_to_ = batch.place.first - 1;
  listener_->on_stream_begins(left);
  for (const std::size_t bytes : sizes) {
    const Work work = world_.work_of(executed_to_ + 1);
    left -= bytes;
    // A first attempt gets further steps for each row.
    if (work.takes < kFirstAttemptTakes + work.rows * kRowTakes) {
      run(work);
      executed_to_++;
      executed_bytes += bytes;
      continue;
    }
    world_.pass(kFirstAttemptTakes);
    end_entry();
    execute_long(work, bytes);
    executed_to_++;
    executed_bytes = bytes;
    end_entry();
    if (left == 0) return true;
    listener_->on_stream_begins(left);
  }
  end_entry();
  return is_awaited;
}

void WriterModel::execute_long(Work work, std::size_t bytes) {
  world_.pass(kSyncTakes);
  writer_time_.turn_to(Kind::kOpenBatch, clock_.now());
  listener_->on_stream_begins(bytes);
  run(work);
  listener_->on_stream_ends(0);
  world_.pass(kSyncTakes);
  writer_time_.turn_to(Kind::kBatch, clock_.now());
  listener_->on_stream_begins(bytes);
}

void WriterModel::run(Work work) {
  world_.pass(work.takes);
  rows_ += work.rows;
}

int WriterModel::dirty_pages() const {
  const auto rows = static_cast<double>(rows_);
  const double of_table = 1 + rows / 40;
  const double of_indexes = kIndexPages * (1 - std::exp(-2 * rows / kIndexPages));
  return static_cast<int>(of_table + (options_.has_random_keys ? of_indexes : 0));
}

bool WriterModel::must_commit() const {
  const replica::LateRound::Dirty dirty{{dirty_pages(), kCachePages}};
  const std::uint64_t wal_bytes =
      wal_bytes_ + static_cast<std::uint64_t>(dirty.pages.count) * kPageBytes;
  const bool has_filled_wal =
      wal_bytes - std::min(wal_bytes, resources_.wal_bytes_max()) > wal_bytes_max();
  return has_filled_wal || clock_.now() >= late_.due(dirty);
}

std::uint64_t WriterModel::wal_bytes_max() const {
  if (!resources_.is_short_of_space()) return UINT64_MAX;
  command::Header header;
  header.level = command::kLevelMax;
  const replica::WritePlan batch =
      replica::plan_write(header, resources_, {.bytes = 100'000, .is_queued = true});
  return resources_.wal_bytes_beside(batch.header.budget.disk_bytes);
}

void WriterModel::commit() {
  const int pages = dirty_pages();
  world_.pass(pages * kCommitOfPageTakes);
  writer_time_.turn_to(Kind::kNone, clock_.now());
  const std::uint64_t written = static_cast<std::uint64_t>(pages) * kPageBytes;
  load_.note_round(bytes_, written, clock_.now());
  wal_bytes_ += written;
  rows_ = bytes_ = 0;
  if (executed_to_ != 0) world_.on_visible(executed_to_);
  for (const Entry& each : std::exchange(round_, {})) {
    if (each.done) each.done();
    if (!each.callback) continue;
    each.callback->applied(raft::Index(1),
                           std::vector<command::RequestResult>(each.request_bytes.size()));
  }
  // Under other loads, snapshots copy their pages beside the writer.
  if (!load_.is_heavy(clock_.now())) wal_bytes_ = std::min(wal_bytes_, written);
  if (wal_bytes_ > std::min(kGrownWalBytes, options_.free_bytes / 8)) checkpoint();
}

void WriterModel::checkpoint() {
  const std::uint64_t pages = std::exchange(wal_bytes_, 0) / kPageBytes;
  world_.pass(std::min(static_cast<int>(pages), static_cast<int>(kIndexPages)) *
              kCheckpointOfPageTakes);
}

}  // namespace rqlite::queue
