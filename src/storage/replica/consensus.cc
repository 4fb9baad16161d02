#include "storage/replica/consensus.h"

#include <algorithm>
#include <utility>

#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "common/base/random.h"
#include "storage/replica/recovery/last_write_before.h"

namespace rqlite::replica {
namespace {

using std::chrono::nanoseconds;

constexpr int kHeartbeatsPerTimeout = 10;

std::uint64_t rounded_up(nanoseconds time, nanoseconds tick) {
  return static_cast<std::uint64_t>(
      std::max<std::int64_t>(1, (time + tick - nanoseconds(1)) / tick));
}

// Time for the next write of a client that waits for each: its entry then tells followers what is
// committed, and saves half of the messages.
constexpr nanoseconds kUpdateDelay = std::chrono::milliseconds(1);
// How often a leader with a full disk asks the same member to take over.
constexpr auto kHandoverPause = std::chrono::seconds(10);
// The default timeout of clients.
constexpr auto kCommitPatience = std::chrono::seconds(30);
// A member that is up has an entry long before, and one that is down must not delay an erasure.
constexpr auto kErasurePatience = std::chrono::seconds(3);

}  // namespace

Ticks in_ticks(nanoseconds heartbeat, nanoseconds election, nanoseconds lease, nanoseconds commit) {
  const nanoseconds tick = std::min(heartbeat / kHeartbeatsPerTimeout, 2 * commit);
  return {tick, rounded_up(heartbeat, tick), rounded_up(election, tick), rounded_up(lease, tick)};
}

Result<std::unique_ptr<Consensus>> Consensus::start(Options options, FileSystem& files,
                                                    raft::Transport& transport,
                                                    raft::StateMachine& machine,
                                                    const snapshot::SnapshotRecord& record) {
  const Ticks ticks = in_ticks(options.heartbeat_timeout, options.election_timeout,
                               options.lease_timeout, options.commit_timeout);
  const nanoseconds lease = ticks.tick * static_cast<std::int64_t>(ticks.read_lease());
  std::unique_ptr<Consensus> made(new Consensus(std::move(options), files, lease));
  const Options& with = made->options_;
  const raft::Snapshot snapshot{record.index, record.term, record.conf_state,
                                encode_snapshot_record(record)};
  raft::Core::Options core;
  core.id = with.id;
  core.election_ticks = ticks.election;
  core.campaign_ticks = ticks.campaign;
  core.lease_ticks = ticks.lease;
  core.timeout_seed = random_from_system();
  core.log_level = with.log_level;
  raft::Core::Builder builder(core, snapshot);
  LastWriteBefore last_write(record.index, builder);
  raft::RecoveredLog recovered;
  Result<std::unique_ptr<raft::SegmentLog>> log = raft::SegmentLog::open(
      files, made->segment_maker_,
      {.directory = with.log_directory, .segment_bytes = with.log_segment_bytes}, snapshot,
      last_write, recovered);
  if (!log.ok()) return log.error();
  made->log_ = std::move(*log);
  if (!recovered.torn.empty()) {
    rqlite::log("raft", "removed an incomplete write from before a crash: {}", recovered.torn);
  }
  made->last_write_before_start_ = last_write.found();
  made->core_ = builder.start(recovered.hard_state.value_or(raft::HardState{}));
  made->log_end_at_start_ = made->core_->status().last;
  made->snapshot_ = record.index;
  raft::Driver::Options driver;
  driver.id = with.id;
  driver.handover_pause_ticks = static_cast<std::uint64_t>(kHandoverPause / ticks.tick) + 1;
  driver.on_handover = with.on_handover;
  driver.patience_ticks = static_cast<std::uint64_t>(kCommitPatience / ticks.tick) + 1;
  driver.erasure_patience_ticks = static_cast<std::uint64_t>(kErasurePatience / ticks.tick) + 1;
  driver.on_stuck = with.on_stuck;
  driver.lease = &made->lease_;
  driver.lease_ticks = ticks.read_lease();
  made->driver_ = std::make_unique<raft::Driver>(driver, *made->core_, *made->log_, transport,
                                                 machine, record.conf_state);
  const nanoseconds update_delay = std::min(kUpdateDelay, with.commit_timeout);
  made->thread_ = std::make_unique<raft::DriverThread>(
      *made->driver_, made->reader_,
      raft::DriverThread::Options{ticks.tick, update_delay, with.apply_timeout}, with.on_failure);
  return made;
}

Consensus::~Consensus() {
  if (thread_) stop();  // it gives the reader no more work
}

void Consensus::propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                               std::unique_ptr<raft::Proposal> proposal,
                               std::shared_ptr<void> kept) {
  // Shared, because a thread that has stopped drops the callback.
  auto shared = std::make_shared<std::unique_ptr<raft::Proposal>>(std::move(proposal));
  const auto refuse = [shared] { (*shared)->failed({Code::kUnavailable, "store not open"}); };
  const auto propose = [=, context = std::move(context),
                        kept = std::move(kept)](raft::Driver& driver) {
    driver.propose_change(kind, id, context, std::move(*shared));
  };
  // A round takes its calls before its proposals, so the change waits for the next one.
  const auto postpone = [=, this](raft::Driver&) {
    if (!thread_->call(propose)) refuse();
  };
  if (!thread_->call(postpone)) refuse();
}

void Consensus::snapshot_taken(const snapshot::SnapshotRecord& record, std::uint64_t trailing) {
  raft::Driver::Retention retention = options_.retention;
  retention.entries = trailing;
  const DiskSpace disk(files_, options_.log_directory);
  // So the log never takes more than half of the space that the other files leave.
  retention.bytes = std::min(retention.bytes, disk.available(DiskSpace::Use::kLog));
  retention.catch_up_bytes = retention.bytes + disk.available(DiskSpace::Use::kCatchUp);
  thread_->call([this, record, retention](raft::Driver& driver) {
    snapshot_ = record.index;
    driver.snapshot_taken(
        {record.index, record.term, record.conf_state, encode_snapshot_record(record)},
        driver.releasable(record.index, retention));
  });
}

void Consensus::erase_log(raft::Index erasure, OnErasure then) {
  const bool taken = thread_->call(
      [this, erasure, then](raft::Driver& driver) { then(driver.erase_log(erasure, snapshot_)); });
  if (!taken) then(Status(Code::kUnavailable, "store not open"));
}

void Consensus::campaign() {
  thread_->call([](raft::Driver& driver) { driver.campaign(); });
}

void Consensus::step_now(MakeMessage make, std::function<void()> then) {
  const bool taken = thread_->call([make = std::move(make), then](raft::Driver& driver) {
    driver.step(make(driver.status().term));
    (void)driver.round();  // the thread's next round reports a failure again
    then();
  });
  if (!taken) then();
}

void Consensus::transfer(raft::RaftId to) {
  thread_->call([to](raft::Driver& driver) { driver.transfer(to); });
}

void Consensus::request_snapshot() {
  thread_->call([](raft::Driver& driver) { driver.request_snapshot(); });
}

void Consensus::report_unreachable(raft::RaftId id) {
  thread_->call([id](raft::Driver& driver) { driver.report_unreachable(id); });
}

void Consensus::report_snapshot(raft::RaftId id, bool arrived) {
  thread_->call([id, arrived](raft::Driver& driver) { driver.report_snapshot(id, arrived); });
}

void Consensus::keep_log_after(raft::RaftId member, raft::Index index) {
  thread_->call([member, index](raft::Driver& driver) { driver.keep_after(member, index); });
}

void Consensus::matches(std::vector<raft::RaftId> members,
                        std::function<void(const Matches&)> then) {
  const bool taken = thread_->call([members = std::move(members), then](raft::Driver& driver) {
    Matches matches;
    for (const raft::RaftId id : members) matches.emplace_back(id, driver.matched(id));
    then(matches);
  });
  if (!taken) then({});
}

void Consensus::members(std::function<void(const raft::Members&)> then) {
  const bool taken = thread_->call([this, then](raft::Driver&) {
    // After a start, the first round delivers the entries that were committed before.
    const auto tell = [then](raft::Driver& driver) { then(driver.members()); };
    if (!thread_->call(tell)) then({});
  });
  if (!taken) then({});
}

void Consensus::close() {
  reader_.finish();
  driver_.reset();
  core_.reset();
  log_.reset();
}

}  // namespace rqlite::replica
