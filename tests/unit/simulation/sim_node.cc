#include "simulation/sim_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <thread>
#include <utility>

#include "services/queue/spaced_numbers.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/raft/message.h"
#include "storage/raft/segment_log.h"
#include "storage/replica/members/membership.h"

namespace rqlite::simulation {
namespace {

constexpr std::uint64_t kTickMs = 50;
constexpr std::uint64_t kLeaseTicks = 4;
const snapshot::DatabaseFiles kPaths("/data");

const raft::SegmentLog::Options kSimLogOptions{
    .directory = "/data/raft/log", .first_segment_bytes = 8 << 10, .segment_bytes = 32 << 10};

// Checks that a read finds a write that was acknowledged before it began.
class SeesWrite final : public execution::QuerySink {
 public:
  SeesWrite(SimWorld& world, std::deque<std::move_only_function<void()>>& posted, std::uint64_t seq,
            std::uint64_t begun_ms, std::uint64_t wait)
      : world_(world), posted_(posted), seq_(seq), begun_ms_(begun_ms), wait_(wait) {}

  void begin(bool) override { count_ = 0; }
  void columns(std::vector<std::string>, std::vector<std::string>) override {}
  bool row(std::span<const sqlite::ValueView> values) override {
    count_ = values.front().integer;
    return true;
  }
  void done(double) override {}
  void failed(std::string, sqlite::ErrorCodes) override { count_ = 1; }
  bool post(std::move_only_function<void()> work) override {
    posted_.push_back(std::move(work));
    return true;
  }
  void leave() override { world_.waits.end(wait_, {}); }
  void finished(const Status& status, raft::Index) override {
    // On a slow machine, a read may move to a thread of the pool, whose order no seed decides.
    if (std::this_thread::get_id() != thread_) return;
    world_.waits.end(wait_, status);
    (status.ok() ? world_.figures.reads : world_.figures.refused_reads)++;
    if (!status.ok() || count_ != 0) return;
    if (world_.load_ms >= begun_ms_) return;  // a load may have removed it
    world_.checker.fail(fmt::format("a read misses write {}, which was acknowledged before", seq_));
  }

 private:
  SimWorld& world_;
  std::deque<std::move_only_function<void()>>& posted_;
  const std::uint64_t seq_;
  const std::uint64_t begun_ms_;
  const std::uint64_t wait_;
  std::int64_t count_ = 0;
  const std::thread::id thread_ = std::this_thread::get_id();
};

// What a power cut can lose of its spool.
std::uint64_t sync_after_ms(raft::RaftId id) { return id.value() % 2 == 0 ? 1000 : 100; }

}  // namespace

SimNode::SimNode(raft::RaftId id, SimWorld& world, snapshot::SnapshotRecord founded)
    : id_(id),
      world_(world),
      founded_(std::move(founded)),
      state_(founded_.index == raft::Index() ? State::kNew : State::kMember) {
  world_.members[id] = this;
  CHECK(files_.make_directories("/data/raft").ok());
  CHECK(raft::SegmentLog::make(files_, executor_, kSimLogOptions).ok());
}

SimNode::~SimNode() { close(); }

void SimNode::joined() {
  if (std::exchange(state_, State::kMember) == State::kNew) world_.figures.joined++;
}

void SimNode::retire() {
  state_ = State::kRetired;
  world_.figures.removed++;
}

void SimNode::open_elsewhere(Random& random) {
  world_.note(fmt::format("another program opens the database of {}", id_.value()));
  world_.figures.opened_elsewhere++;
  if (!runs_) {
    // To other programs, the WAL of a stopped node is empty, and they delete it when they close the
    // database. This program has the node's SQLite, which would find more.
    (void)files_.remove(kPaths.wal());
    return;
  }
  other_program_.emplace(kPaths.main(), database_->let_program_in());
  closes_at_ms_ = world_.now_ms + 1 + random.below(1000);
}

void SimNode::start() {
  world_.note(fmt::format("{} starts", id_.value()));
  life_++;
  spooled_at_ms_ = world_.now_ms;
  world_.figures.starts++;
  world_.checker.starts(id_);
  if (restless_ && world_.random.chance(0.3)) {
    files_.freeze_after(world_.random.below(60));
    dies_at_ms_ = world_.now_ms + 1 + world_.random.below(100);
  }
  if (Status status = open(); !status.ok()) return died_of(status);
  next_tick_ms_ = world_.now_ms + world_.random.below(kTickMs);
  busy_ = true;
  runs_ = true;
}

Status SimNode::open() {
  database_ = std::make_unique<SimDatabase>(id_, files_, vfs_.name(), world_);
  RETURN_IF_ERROR(database_->open(founded_));
  const raft::Snapshot snapshot = database_->snapshot();
  raft::Core::Options options = raft::sim_core_options(id_, world_.random);
  options.message_bytes_max = 4 << 10;
  options.tail_bytes_max = 8 << 10;
  Result<raft::SimLog> log = raft::SimLog::open(options, kSimLogOptions, snapshot, files_,
                                                executor_, model_, world_.checker);
  if (!log.ok()) return log.error();
  log_ = std::move(*log);
  lease_.emplace(world_.clock, std::chrono::milliseconds(kLeaseTicks * kTickMs));
  driver_ = std::make_unique<raft::Driver>(raft::Driver::Options{.id = id_,
                                                                 .round_bytes_max = 16 << 10,
                                                                 .unapplied_bytes_max = 16 << 10,
                                                                 .handover_pause_ticks = 20,
                                                                 .on_handover = [](raft::RaftId) {},
                                                                 .patience_ticks = 5,
                                                                 .on_stuck = [](bool) {},
                                                                 .lease = &*lease_,
                                                                 .lease_ticks = kLeaseTicks},
                                           *log_.core, *log_.watched, *this, *database_,
                                           snapshot.conf_state);
  driver_->work_beside({&executor_, [this](std::function<void(raft::Driver&)> what) {
                          log_reads_.push_back(std::move(what));
                        }});
  database_->view().core_started(driver_->status());
  proposer_ = std::make_unique<SimProposer>(*this, world_, files_);
  replica::Reads::Log& own = *this;
  reads_ = std::make_unique<replica::Reads>(own, database_->view(), database_->readers(),
                                            database_->applied(), world_.clock);
  calls_ = std::make_unique<SimCalls>(id_, life_, world_);
  RETURN_IF_ERROR(open_api());
  if (world_.has_transactions) host_ = std::make_unique<SimHost>(*this, world_, vfs_.name());
  loader_ = std::make_unique<SimLoader>(*this, world_, database_->set_aside(), files_,
                                        database_->paths());
  database_->replays_until(driver_->status().last);
  leader_.reset();
  return {};
}

Status SimNode::open_api() {
  Random& random = world_.random;
  spool_failure_ = {};
  const queue::Spooler::Options options{
      .spool = {.directory = kPaths.queue(),
                .bytes_max = (16 + random.below(100)) << 10,
                .segment_bytes = queue::kRecordsOffset + 150 + random.below(2000),
                .sync_after = std::chrono::milliseconds(sync_after_ms(id_))},
      .replay = {.batch_requests = 5 + random.below(30)},
      .on_failure = [this](const Status& why) { spool_failure_ = why; }};
  Result<std::unique_ptr<queue::Spooler>> spooler =
      queue::Spooler::open(options, files_, database_->sessions(), world_.clock);
  if (!spooler.ok()) return spooler.error();
  if (dies_at_ms_ == 0) unsynced_from_ms_ = UINT64_MAX;
  constexpr std::uint64_t kNumbersBlock = 100;
  Result<queue::SequenceNumbers> numbers = queue::SequenceNumbers::open(
      files_, kPaths.queue_numbers(),
      queue::first_number_at(world_.clock.wall_now(), id_.to_string()), kNumbersBlock);
  if (!numbers.ok()) return numbers.error();
  api_ = std::make_unique<SimApi>(*this, world_, std::move(*numbers), std::move(*spooler));
  world_.figures.replayed += api_->queue().report().backlog;
  return {};
}

bool SimNode::may_have_lost(std::uint64_t accepted_ms) const {
  return std::ranges::any_of(power_cuts_, [accepted_ms](const auto& cut) {
    return cut.first <= accepted_ms && accepted_ms <= cut.second;
  });
}

// What waits for an answer must go before what answers it.
void SimNode::close() {
  runs_ = false;
  other_program_.reset();
  calls_.reset();
  posted_.clear();
  log_reads_.clear();
  driver_.reset();
  log_.close();
  if (api_) api_->close();
  database_.reset();
  proposer_.reset();
  posted_.clear();  // reads that were refused just now
  reads_.reset();
  api_.reset();
  if (host_) host_->count_waits();
  host_.reset();
  loader_.reset();
}

queue::WriteQueue::Left SimNode::stop() {
  world_.note(fmt::format("{} stops", id_.value()));
  world_.figures.stops++;
  const queue::WriteQueue::Left left = api_->queue().drain(std::chrono::nanoseconds(0));
  crash();
  return left;
}

void SimNode::pause(std::uint64_t ms) {
  world_.note(fmt::format("{} is paused for {} ms", id_.value(), ms));
  paused_until_ms_ = world_.now_ms + ms;
}

void SimNode::crash() {
  world_.note(fmt::format("{} crashes", id_.value()));
  close();
  files_.fail_read_after(std::nullopt);
  const SimFileSystem::Crash kind = SimFileSystem::any_crash(world_.random);
  files_.crash(kind, world_.random);
  unsynced_from_ms_ =
      std::min(unsynced_from_ms_, spooled_at_ms_ - std::min(spooled_at_ms_, sync_after_ms(id_)));
  if (kind == SimFileSystem::Crash::kPower)
    power_cuts_.emplace_back(unsynced_from_ms_, world_.now_ms);
  dies_at_ms_ = paused_until_ms_ = 0;
  inbox_.clear();
  to_report_ = raft::Index();
}

void SimNode::died_of(const Status& why) {
  const bool no_room = full_ && why.code() == Code::kDiskFull;
  if (dies_at_ms_ == 0 && !no_room) {
    world_.checker.fail(fmt::format("{} fails: {}", id_.value(), why.text()));
  }
  if (dies_at_ms_ != 0) world_.figures.deaths_by_disk++;
  crash();
}

void SimNode::fail_soon(Random& random) {
  switch (random.below(7)) {
    case 0:
      world_.note(fmt::format("{} will fail to sync", id_.value()));
      files_.fail_sync_after(random.below(6));
      break;
    case 1:
      world_.note(fmt::format("{} will fail to write", id_.value()));
      files_.fail_after(random.below(30), EIO);
      break;
    case 2:
      world_.note(fmt::format("{} will fail to read", id_.value()));
      files_.fail_read_after(random.below(100));
      break;
    case 3:
      world_.note(fmt::format("{} will run out of memory", id_.value()));
      database_->limit_memory(random.below(3000));
      break;
    default:
      world_.note(fmt::format("the disk of {} will freeze", id_.value()));
      files_.freeze_after(random.below(60));
  }
  dies_at_ms_ = world_.now_ms + 1 + random.below(300);
}

void SimNode::fill_disk(Random& random) {
  world_.note(fmt::format("the disk of {} will be full", id_.value()));
  full_ = true;
  files_.set_capacity(files_.used_bytes() + random.below(60'000));
}

void SimNode::mend_disk() {
  if (full_) world_.note(fmt::format("the disk of {} has room again", id_.value()));
  full_ = false;
  files_.set_capacity(std::nullopt);
}

bool SimNode::leads() const { return runs() && driver_->status().role == raft::Role::kLeader; }

bool SimNode::is_member() const {
  return std::ranges::any_of(world_.members, [this](const auto& each) {
    return each.second->leads() && each.second->members().contains(id_);
  });
}

raft::Driver& SimNode::driver() {
  busy_ = true;
  return *driver_;
}

void SimNode::report(const raft::SnapshotReport& report) {
  if (report.life == life_) driver().report_snapshot(report.to, report.arrived);
}

void SimNode::read(execution::Level level, std::uint64_t seq, std::uint64_t begun_ms) {
  execution::Query query;
  {
    command::RequestBuilder builder(query.request, {});
    builder.begin_statement("SELECT count(*) FROM w WHERE seq = ?");
    builder.add_value(sqlite::ValueView::of_integer(static_cast<std::int64_t>(seq)));
  }
  const bool is_deposed =
      leads() && std::ranges::any_of(world_.members, [this](const auto& each) {
        return each.second->leads() && each.second->status().term > status().term;
      });
  if (is_deposed && level == execution::Level::kWeak) world_.figures.deposed_reads++;
  // The server forwards weak and strong reads, and those of a follower that lags. The simulation
  // does not.
  const bool may_lag = world_.waits.follows_long_pause() && !api_->follower_reads().is_available();
  const bool is_served = leads() || (level == execution::Level::kLinearizable && !may_lag);
  const std::uint64_t wait =
      is_served && is_member() ? world_.waits.begin(SimWaits::Kind::kRead) : 0;
  const auto run = [this, query, seq, begun_ms, wait](execution::Level at) {
    reads_->query({.request = query.request, .level = at},
                  std::make_unique<SeesWrite>(world_, posted_, seq, begun_ms, wait));
  };
  if (level != execution::Level::kLinearizable || !api_->follower_reads().is_available()) {
    return run(level);
  }
  // Another read may have seen any entry that a member has applied, even if it is not acknowledged.
  raft::Index seen;
  for (const auto& [id, member] : world_.members) {
    if (member->runs()) seen = std::max(seen, member->database().applied().value());
  }
  api_->follower_reads().catch_up([this, run, seen, wait](bool is_current) {
    (is_current ? world_.figures.follower_reads : world_.figures.refused_reads)++;
    if (!is_current) return world_.waits.end(wait, {Code::kUnavailable, "the follower is behind"});
    if (database_->applied().value() < seen) {
      world_.checker.fail(
          fmt::format("a linearizable read on a follower misses entry {}", seen.value()));
    }
    posted_.emplace_back([run] { run(execution::Level::kNone); });
  });
}

void SimNode::change_members(raft::ChangeKind kind, raft::RaftId id) {
  const bool comes = kind != raft::ChangeKind::kRemove;
  const Bytes context = comes ? replica::encode_membership_change({id, sim_member(id)}) : Bytes();
  proposer_->real().change_members(kind, id, context, ignored_outcome());
}

void SimNode::scrub(std::uint64_t bytes) {
  const command::ScrubStep step{world_.next_to_scrub, static_cast<std::uint32_t>(bytes)};
  proposer_->real().put(step, ignored_outcome());
}

void SimNode::put_barrier() { put_barrier(ignored_outcome()); }

bool SimNode::has_nearly_all(raft::RaftId id) const {
  constexpr std::uint64_t kFew = 3;
  return driver_->matched(id).value() + kFew >= status().last.value();
}

void SimNode::confirm(std::vector<std::unique_ptr<raft::Read>> reads) {
  for (auto& each : reads) driver().read(std::move(each));
}

void SimNode::put_barrier(std::unique_ptr<replica::WriteCallback> callback) {
  if (runs_) proposer_->write({{}, std::nullopt, std::nullopt, std::move(callback)});
}

void SimNode::settle() {
  Random& random = world_.random;
  if (dies_at_ms_ != 0 && world_.now_ms >= dies_at_ms_) return crash();
  if (world_.now_ms < paused_until_ms_) return;
  for (const raft::Parcel& parcel : std::exchange(inbox_, {})) {
    if (runs()) take_in(parcel);
  }
  if (!runs()) return;
  if (world_.now_ms >= next_tick_ms_) {
    next_tick_ms_ = world_.now_ms + kTickMs;
    driver().tick();
    proposer_->real().long_writes().look();
  }
  if (!world_.waits.is_fault_free() && random.chance(0.1)) proposer_->cancel_open_write();
  // Reads from the log take time.
  if (!log_reads_.empty() && random.chance(0.3)) {
    for (const auto& read : std::exchange(log_reads_, {})) read(driver());
  }
  if (restless_ && dies_at_ms_ == 0 && database_->takes_snapshot() && random.chance(0.02)) {
    files_.freeze_after(random.below(20));
    dies_at_ms_ = world_.now_ms + 1 + random.below(50);
  }
  if (world_.now_ms >= closes_at_ms_) other_program_.reset();
  for (auto& work : std::exchange(posted_, {})) work();
  database_->applied().expire(world_.clock.now());
  const raft::Index before = database_->index();
  if (Status status = database_->work(); !status.ok()) return died_of(status);
  if (database_->index() != before) to_report_ = database_->index();
  // Entries are applied on another thread, so its report may come late.
  if (to_report_ != raft::Index() && random.chance(0.3)) {
    driver().applied(std::exchange(to_report_, raft::Index()));
  }
  if (const auto taken = database_->take_taken()) {
    const std::uint64_t trailing = taken->second ? 0 : random.below(20);
    const raft::Index keep = driver().releasable(
        taken->first.index, {.entries = trailing, .bytes = 64 << 10, .catch_up_bytes = 64 << 10});
    driver().snapshot_taken(taken->first, keep);
  }
  calls_->run();
  api_->work();
  if (!spool_failure_.ok()) return died_of(spool_failure_);
  spooled_at_ms_ = world_.now_ms;
  loader_->work();
  if (busy_) round();
  if (runs()) tell_leader();
}

void SimNode::tell_leader() {
  const std::optional<replica::Leader> leader = database_->view().leader();
  const std::optional<raft::RaftId> id = leader ? std::optional(leader->id) : std::nullopt;
  if (std::exchange(leader_, id) != id) api_->leader_changed();
}

void SimNode::take_in(const raft::Parcel& parcel) {
  driver().step(parcel.message);
  if (!parcel.is_snapshot) return;
  // The content is available until the core has decided about the snapshot.
  const auto index = load_number<std::uint64_t>(parcel.content.data());
  database_->stage(world_.snapshots[{parcel.from, index}]);
  round();
  if (runs()) database_->stage(nullptr);
}

void SimNode::round() {
  busy_ = false;
  if (Status status = driver_->round(); !status.ok()) return died_of(status);
  if (driver_->owes_update() && world_.random.chance(0.3)) {
    driver_->send_update();
    busy_ = true;
  }
  world_.checker.stands(id_, driver_->status(), model_.acknowledged());
}

void SimNode::send(raft::RaftId to, raft::MessageKind kind, BytesView message) {
  world_.checker.sends(id_, message, model_.acknowledged());
  const bool is_snapshot = kind == raft::MessageKind::kSnapshot;
  raft::Parcel parcel{id_, to, life_, Bytes(message), is_snapshot, "", false};
  if (is_snapshot) {
    const std::uint64_t index = raft::peek_message(message)->snapshot->index.value();
    if (!world_.snapshots.contains({id_, index})) return world_.network.lose(parcel);
    append_number(parcel.content, index);
  }
  world_.network.send(std::move(parcel), world_.now_ms);
}

SimNode* leader_of(const std::vector<std::unique_ptr<SimNode>>& nodes) {
  SimNode* found = nullptr;
  for (const auto& node : nodes) {
    if (!node->leads()) continue;
    if (found == nullptr || node->status().term > found->status().term) found = node.get();
  }
  return found;
}

}  // namespace rqlite::simulation
