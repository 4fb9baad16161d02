#include "simulation/sim_database.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "common/base/disk_space.h"
#include "simulation/sqlite_memory.h"
#include "storage/command/command.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::simulation {
namespace {

// Members compare their content at each multiple of this index.
constexpr std::uint64_t kCompareEvery = 64;
constexpr std::uint64_t kPageBytes = 4096;

// The first lines that differ.
std::string difference(const std::string& one, const std::string& other) {
  const auto [at, unused] = std::ranges::mismatch(one, other);
  const std::size_t begin = one.rfind('\n', static_cast<std::size_t>(at - one.begin())) + 1;
  const auto line = [begin](const std::string& text) {
    return text.substr(begin, std::min<std::size_t>(200, text.find('\n', begin) - begin));
  };
  return fmt::format("'{}' instead of '{}'", line(one), line(other));
}

// While one exists, the disk does not fail, and there is memory: failures are for the member, not
// for those who check it.
class Respite {
 public:
  explicit Respite(SimFileSystem& files)
      : files_(files),
        was_suspended_(files.suspend_faults(true)),
        reads_(files.fail_read_after(std::nullopt)),
        allocations_(limit_sqlite_memory(std::nullopt)) {}
  ~Respite() {
    files_.suspend_faults(was_suspended_);
    files_.fail_read_after(reads_);
    limit_sqlite_memory(allocations_);
  }
  Respite(const Respite&) = delete;
  Respite& operator=(const Respite&) = delete;

 private:
  SimFileSystem& files_;
  const bool was_suspended_;
  const std::optional<std::uint64_t> reads_;
  const std::optional<std::uint64_t> allocations_;
};

// One member runs each request alone, and each entry on a new connection.
execution::GroupApply::Options groups_of(raft::RaftId id) {
  if (id != raft::RaftId(2)) return {};
  return {.group_max = 0, .reconnects = true};
}

// Members commit at different entries, and must store the same.
replica::LateCommit any_late_commit(Random& random) {
  return {.pages_min = static_cast<int>(random.below(4)),
          .for_each_page = std::chrono::milliseconds(random.below(50)),
          .at_most = std::chrono::milliseconds(random.below(200))};
}

// The load is too light for ScatteredLoad. So these members have a small WAL, and let it grow in
// two seconds of three.
bool grows_wal(raft::RaftId id) { return id.value() % 2 == 1; }
constexpr std::uint64_t kSmallWalBytes = 256 << 10;

// Such a member empties its WAL between batches, and applies many entries alone.
bool is_short_of_space(raft::RaftId id) { return id == raft::RaftId(3); }

// Members keep different parts of a statement's journal in memory: none, or a few pages.
std::uint64_t memory_bytes_of(raft::RaftId id) { return id.value() % 3 * 1'500'000; }

raft::Snapshot raft_snapshot(const snapshot::SnapshotRecord& record) {
  return {record.index, record.term, record.conf_state, encode_snapshot_record(record)};
}

}  // namespace

SimDatabase::SimDatabase(raft::RaftId id, SimFileSystem& files, const char* vfs, SimWorld& world)
    : id_(id),
      files_(files),
      vfs_(vfs),
      world_(world),
      set_aside_(files, paths_, vfs, no_extensions_),
      view_(world.clock) {}

SimDatabase::~SimDatabase() {
  finish_helper();
  applied_.close({Code::kUnavailable, "the member crashed"});
  applier_.reset();
  machine_.reset();
  snapshotter_.reset();
  readers_.reset();
}

Status SimDatabase::open(const snapshot::SnapshotRecord& founded) {
  // After a crash, a file may still have a name there that it had before it became the database.
  RETURN_IF_ERROR(files_.remove_all(paths_.scratch()));
  for (const std::string& folder : {paths_.raft(), paths_.set_aside(), paths_.scratch()}) {
    RETURN_IF_ERROR(files_.make_directories(folder));
  }
  Result<SlotFile> slot =
      SlotFile::open(files_, paths_.snapshot(), encode_snapshot_record(founded));
  if (!slot.ok()) return slot.error();
  slot_.emplace(std::move(*slot));
  Result<snapshot::SnapshotRecord> record = recover_database(files_, paths_, *slot_, vfs_);
  if (!record.ok()) return record.error();
  if (world_.captures_changes) RETURN_IF_ERROR(open_changes(*record));
  RETURN_IF_ERROR(open_files(*record));
  machine_ = std::make_unique<replica::Machine>(
      *writer_, *snapshotter_, set_aside_, applied_, outcomes_, *record, id_,
      replica::Machine::Options{
          .groups = groups_of(id_),
          .late_commit = any_late_commit(world_.random),
          .on_members = [this](const snapshot::AppliedState& now) { on_members(now); },
          .on_batch = [this] { on_batch(); },
          .on_scrub_step = [this](raft::Index at,
                                  const command::ScrubStep& step) { on_scrub_step(at, step); },
          .changes = changes_ ? &changes_->queue() : nullptr,
          .changes_bytes_max = 300,
          .measure =
              [this] {
                return replica::Resources{.memory_bytes = memory_bytes_of(id_),
                                          .free_bytes = is_short_of_space(id_) ? 0 : UINT64_MAX};
              },
          .small_wal_bytes = kSmallWalBytes / 4});
  replica::Applier::Listener& listener = *this;
  applier_ = std::make_unique<replica::Applier>(*machine_, applied_, world_.clock, listener,
                                                std::chrono::milliseconds(100));
  view_.begin(id_, record->index == raft::Index());
  on_members({record->index, record->term, record->conf_state, record->state});
  publish(*record);
  restored();
  return {};
}

Status SimDatabase::open_changes(const snapshot::SnapshotRecord& record) {
  Result<std::unique_ptr<SimChanges>> changes =
      SimChanges::open(id_, files_, paths_.changes(), world_);
  if (!changes.ok()) return changes.error();
  changes_ = std::move(*changes);
  capture_.emplace(sqlite::ChangeCapture::Options{
      .store = {.files = &files_, .path = paths_.scratch() + "/changed-rows", .memory_max = 200}});
  return changes_->queue().skip(record.index);
}

Status SimDatabase::open_files(const snapshot::SnapshotRecord& record) {
  Random& random = world_.random;
  auto writer = execution::Writer::open({.path = paths_.main(),
                                         .connection = {.base_vfs = wal_vfs_.name()},
                                         .capture = capture_ ? &*capture_ : nullptr,
                                         .clock = world_.clock},
                                        record.state.session);
  if (!writer.ok()) return writer.error();
  writer_ = std::move(*writer);
  outcomes_.restore(record.state.positions, known_nodes(record.state));
  auto journal = dedup::OutcomeJournal::open(
      files_, paths_.raft(), record.state.journal,
      [this](dedup::OutcomeRecord each) { CHECK(outcomes_.restore(std::move(each))); },
      /*rewrite_from=*/random.below(20'000));
  if (!journal.ok()) return journal.error();
  journal_ = std::move(*journal);
  readers_ = std::make_unique<execution::ReaderPool>(
      execution::ReaderPool::Options{.path = paths_.main(),
                                     .connection = {.base_vfs = wal_vfs_.name()},
                                     .alarm = alarm_,
                                     .clock = world_.clock});
  snapshot::SnapshotOptions options;
  options.entries_max = 30 + random.below(200);
  options.interval = std::chrono::milliseconds(100 + random.below(2000));
  options.held_bytes_max = random.chance(0.5) ? 0 : 1 << 20;
  options.unpaced_wal_bytes_max = random.below(200'000);
  options.held_outcomes_bytes_max = random.below(2000);
  options.unsynced_wal_bytes_max = 1 + random.below(1'000'000);
  options.unsynced_main_bytes_max = 1 + random.below(100'000);
  if (grows_wal(id_)) {
    options.urgent_wal_bytes = kSmallWalBytes;
    options.replay_max = std::chrono::seconds(2);
    options.entries_count_after = std::chrono::milliseconds(random.below(1000));
  }
  if (world_.has_transactions) {
    // Many views see a checkpoint. Some are lost, and the WAL's file is cut under others.
    options.entries_max = 5 + random.below(30);
    options.interval = std::chrono::milliseconds(20 + random.below(300));
    options.past_bytes_max = random.below(random.chance(0.5) ? 30'000 : 1'000'000);
    if (random.chance(0.5)) options.wal_bytes_kept = random.below(100'000);
    options.wal_bytes_freed_at_once = 10'000 + random.below(500'000);
  }
  // In most lives the end of the WAL is in memory, and in some the buffer overflows.
  if (random.chance(0.8)) {
    options.wal_buffer_bytes_max = 20'000 + random.below(random.chance(0.5) ? 100'000 : 2'000'000);
    options.compaction_bytes_min = random.below(100'000);
    options.compacts_after_each_round = random.chance(0.7);
  }
  options.idle_max = std::chrono::milliseconds(random.below(5000));
  // In some lives, snapshots see only one free page, and drain the WAL whenever the database grows.
  const std::uint64_t free_bytes_max = random.chance(0.3) ? kPageBytes : UINT64_MAX;
  options.drain_free_bytes_min = kPageBytes;
  options.drain_waits_for_reads = {};
  const auto free_bytes = [this, free_bytes_max] {
    return std::min(free_bytes_max, DiskSpace(files_, paths_.directory).free_bytes());
  };
  auto snapshotter = snapshot::Snapshotter::open(
      {files_, helper_, copier_, *writer_, *slot_, outcomes_, *journal_, world_.clock,
       [this] { applier_->expect_work(); },
       [this](const snapshot::SnapshotRecord& taken, bool replaced) { on_taken(taken, replaced); },
       [this](bool out) { readers_->keep_out(out); }, [] {},
       [this] { return changes_ ? changes_->queue().sync() : Status(); }, &history_.observer(),
       free_bytes, /*await_reads=*/[] {}},
      paths_, options, record, wal_vfs_);
  if (!snapshotter.ok()) return snapshotter.error();
  snapshotter_ = std::move(*snapshotter);
  return {};
}

raft::Snapshot SimDatabase::snapshot() const { return raft_snapshot(snapshotter_->last()); }

std::string SimDatabase::text() {
  const Respite respite(files_);
  return replica::dump_database(paths_.main(), wal_vfs_.name());
}

const char* SimDatabase::let_program_in() {
  (void)wal_vfs_.buffer()->flush();  // after an error, it shares the buffer
  return wal_vfs_.name();
}

void SimDatabase::check_past() {
  const Respite respite(files_);
  history_.check();
}

void SimDatabase::take_view(std::function<void(Result<std::unique_ptr<snapshot::View>>)> then) {
  if (auto view = applier_->view_if_idle()) return then(std::move(view));
  run_between([then = std::move(then)](const Result<replica::Machine*>& machine) {
    if (!machine.ok()) return then(machine.error());
    then((*machine)->take_view());
  });
}

void SimDatabase::run_between(replica::Applier::Job job) {
  applier_->run_between(
      [this, job = std::move(job)](const Result<replica::Machine*>& machine) mutable {
        if (machine.ok()) expect_no_transaction("a job runs");
        job(machine);
      });
}

// Other threads ask for jobs at any time, also when the applier has just left a round open.
void SimDatabase::on_look() {
  if (!is_between_rounds(machine_->phase()) && world_.random.chance(0.02))
    run_between([](const Result<replica::Machine*>&) {});
}

void SimDatabase::expect_no_transaction(const char* what) {
  if (!machine_ || !writer_->is_open()) return;
  // Between two rounds of one call, the machine still has the phase from before.
  const bool has_run_ahead =
      machine_->phase() == replica::Phase::kRanAhead && machine_->open_entry();
  if (writer_->connection().is_autocommit() && !has_run_ahead) return;
  world_.checker.fail(
      fmt::format("{} on {} while the writer has an open transaction", what, id_.value()));
}

void SimDatabase::finish_helper() {
  while (!helper_.idle()) helper_.run_one();
}

void SimDatabase::apply(std::vector<raft::Committed> entries) {
  for (raft::Committed& each : entries) waiting_.push_back(std::move(each));
}

// As SimProposer::measure() has it, so a leader with more must plan for such followers.
std::uint64_t SimDatabase::free_bytes() { return is_short_of_space(id_) ? 17'300'000 : UINT64_MAX; }

void SimDatabase::snapshot_wanted() {
  snapshotter_->request([](const snapshot::Snapshotter::Outcome&) {});
}

void SimDatabase::pass_on() {
  while (!waiting_.empty()) {
    std::vector<raft::Committed> batch = next_batch();
    if (batch.empty()) return;
    world_.figures.entries += batch.size();
    if (view_.level() < command::kLevelMax && index() > raft::Index(1))
      world_.figures.held_entries += batch.size();
    if (applier_->apply(std::move(batch)) && world_.random.chance(0.7)) applier_->apply_inline();
  }
}

std::vector<raft::Committed> SimDatabase::next_batch() {
  Random& random = world_.random;
  std::vector<raft::Committed> batch;
  if (must_arrive_ && !has_arrived()) return batch;
  must_arrive_ = false;
  for (std::uint64_t left = 1 + random.below(random.chance(0.5) ? 1 : 20);
       left > 0 && !waiting_.empty() && !must_arrive_; left--) {
    std::optional<command::Command> command;
    if (const raft::Committed& next = waiting_.front();
        next.kind == raft::EntryKind::kNormal && !next.payload().empty()) {
      command = command::decode_command(next.payload());
    }
    const bool is_load = command && std::holds_alternative<command::Replacement>(command->task);
    must_arrive_ = is_load;
    if (is_load && !has_arrived()) return batch;
    if (is_load) {
      world_.loads.try_emplace(waiting_.front().index.value(), SimWorld::Load{text()});
      world_.load_ms = world_.now_ms;
      finish_helper();  // which it would wait for
    }
    note(waiting_.front(), command);
    batch.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
    passed_on_ = batch.back().index;
    must_arrive_ = is_load || passed_on_.value() % kCompareEvery == 0;
  }
  return batch;
}

Status SimDatabase::work() {
  Random& random = world_.random;
  limit_sqlite_memory(std::exchange(allocations_left_, std::nullopt));
  if (grows_wal(id_)) {
    const auto seconds = world_.clock.now().time_since_epoch() / std::chrono::seconds(1);
    snapshotter_->set_wal_share(static_cast<std::uint64_t>(seconds % 3) * 2 * kSmallWalBytes,
                                /*is_rewritten=*/seconds % 2 == 0);
  }
  if (is_short_of_space(id_)) finish_helper();  // which it would wait for
  pass_on();
  if (random.chance(0.5) && (applier_->has_work() || world_.clock.now() >= work_due_))
    work_on_applier();
  limit_sqlite_memory(std::nullopt);
  if (random.chance(0.3)) helper_.run_one();
  if (history_.work()) snapshot_wanted();
  if (changes_) changes_->work(view_.leader() && view_.leader()->is_self);
  if (index() >= replays_until_ &&
      std::exchange(replays_until_, raft::Index(UINT64_MAX)) != raft::Index(UINT64_MAX)) {
    set_aside_.let_go_of_leftovers();
  }
  return failure_;
}

void SimDatabase::work_on_applier() {
  if (must_arrive_) finish_helper();  // which a load would wait for
  const bool was_stalled = !applier_->stalled().ok();
  using enum replica::Phase;
  const replica::Phase phase = machine_->phase();
  const raft::Index before = index();
  const bool took_snapshot = takes_snapshot();
  const bool is_snapshot_due = machine_->snapshots_due() <= world_.clock.now();
  (void)applier_->work();
  if (phase == kLateRound && machine_->phase() == kLateRound && index() == before) {
    if (took_snapshot || is_snapshot_due) world_.figures.snapshots_in_late_rounds++;
    if (!took_snapshot && takes_snapshot()) expect_no_transaction("a snapshot begins");
  }
  if (phase == kLateRound && machine_->phase() != kLateRound) world_.figures.late_commits++;
  if (phase != kRanAhead && machine_->phase() == kRanAhead) world_.figures.runs_ahead++;
  work_due_ = applier_->due();
  const std::uint64_t compactions = snapshotter_->counters().compactions;
  world_.figures.compactions += compactions - std::exchange(compactions_, compactions);
  if (!was_stalled && !applier_->stalled().ok()) world_.figures.stalls++;
  if (snapshotter_->writes_resume_at() > world_.clock.now()) {
    world_.figures.pauses++;
    const Nanos pause = snapshotter_->writes_resume_at() - world_.clock.now();
    world_.waits.note_pause(static_cast<std::uint64_t>(pause / std::chrono::milliseconds(1)));
  }
}

void SimDatabase::note(const raft::Committed& entry,
                       const std::optional<command::Command>& command) {
  const std::uint64_t proposal = command ? command->header.seed : 0;
  // The member that proposed a change of members has its data in another form.
  const BytesView content =
      entry.kind == raft::EntryKind::kChange ? BytesView(entry.context) : entry.payload();
  world_.entries.try_emplace(entry.index.value(), entry.payload());
  digest_ = world_.checker.applies(id_, digest_, {entry.index, entry.term, entry.kind, content},
                                   proposal);
  world_.digests[entry.index.value()] = digest_;
  if (command && command->header.is_open) world_.open_entries[entry.index.value()] = entry.term;
  const auto* const keep = command ? std::get_if<command::Keep>(&command->task) : nullptr;
  if (keep != nullptr && keep->index + 1 != entry.index.value() &&
      world_.open_entries[keep->index] == entry.term) {
    world_.checker.fail(
        fmt::format("its own leader has interrupted the open entry {}", keep->index));
  }
}

void SimDatabase::restored() {
  const raft::Index at = index();
  passed_on_ = at;
  digest_ = at <= raft::Index(1) ? raft::RaftChecker::kNothingApplied : world_.digests[at.value()];
  world_.checker.restores(id_, at, digest_);
  look_for_load();  // a crash may have come between its effect and the end of its entry
  check_past();
}

void SimDatabase::on_members(const snapshot::AppliedState& now) {
  if (passed_on_ > raft::Index(1) && now.state.level > view_.level()) world_.figures.raised++;
  view_.set_level(now.state.level);
  view_.members_changed("c", replica::Membership(now.state.members, now.conf_state), now.index,
                        now.state.former);
}

void SimDatabase::on_batch() {
  look_for_load();
  compare();
  if (history_.wants_sample()) world_.past.try_emplace(index().value(), text());
}

void SimDatabase::look_for_load() {
  const auto found = world_.loads.find(index().value());
  if (found == world_.loads.end() || found->second.is_effective) return;
  if (found->second.before == text()) return;
  found->second.is_effective = true;
  world_.figures.loads++;
}

void SimDatabase::on_scrub_step(raft::Index at, const command::ScrubStep& step) {
  const Respite respite(files_);
  auto reader = sqlite::Connection::open_reader(paths_.main(), false, wal_vfs_.name());
  if (!reader.ok() || !(*reader)->execute("BEGIN").ok()) return;
  const Result<execution::ContentDigest> digest =
      execution::digest_content(**reader, step.from, step.bytes_max);
  if (!digest.ok()) return;
  const auto [known, is_new] = world_.scrubbed.try_emplace(at.value(), *digest);
  if (is_new) {
    world_.next_to_scrub = digest->next;
    return;
  }
  world_.figures.scrubbed++;
  if (known->second == *digest) return;
  world_.checker.fail(
      fmt::format("a scrub finds other rows on {} at entry {}", id_.value(), at.value()));
}

void SimDatabase::compare() {
  if (index().value() % kCompareEvery != 0) return;
  std::string all = text();
  world_.past.try_emplace(index().value(), all);
  for (const dedup::OutcomeRecord& each : outcomes_.records()) all += *each;
  const sqlite::ChangeCounters counters = writer_->state().counters;
  all += fmt::format("{} {} {} {}", counters.last_insert_rowid, counters.changes,
                     counters.total_changes, writer_->state().growth);
  const auto [known, is_new] = world_.contents.try_emplace(index().value(), all);
  if (is_new) return;
  world_.figures.compared++;
  if (known->second == all) return;
  world_.checker.fail(fmt::format("{} has other content than another member at entry {}: {}",
                                  id_.value(), index().value(), difference(all, known->second)));
}

Status SimDatabase::restore(const raft::Snapshot& snapshot) {
  if (!staged_ || staged_->record.index != snapshot.index) return {Code::kFailed, "no content"};
  for (raft::Committed& each : waiting_) {
    if (each.proposal) each.proposal->failed({Code::kUnknown, "a snapshot took its place"});
  }
  waiting_.clear();
  must_arrive_ = false;
  finish_helper();
  snapshot::ReceivedSnapshot received{staged_->record, staged_->kept, {}, {}};
  RETURN_IF_ERROR(put_aside(staged_->file, received.file));
  if (staged_->record.state.incoming) {
    RETURN_IF_ERROR(put_aside(staged_->incoming, received.incoming));
  }
  applier_->expect(std::move(received));
  RETURN_IF_ERROR(applier_->begin_install(snapshot));
  while (!applier_->installed()) (void)applier_->work();
  RETURN_IF_ERROR(*applier_->installed());
  restored();
  world_.figures.installed++;
  return {};
}

Status SimDatabase::put_aside(BytesView content, std::optional<command::Replacement>& file) {
  const std::string path = set_aside_.reserve(file.emplace());
  file->bytes = content.size();
  Result<std::unique_ptr<File>> opened = files_.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!opened.ok()) return opened.error();
  RETURN_IF_ERROR((*opened)->write(0, content));
  RETURN_IF_ERROR((*opened)->sync_data());
  return files_.sync_directory(paths_.set_aside());
}

void SimDatabase::on_taken(const snapshot::SnapshotRecord& record, bool replaced) {
  expect_no_transaction("a snapshot ends");
  if (!replaced) world_.figures.snapshots++;
  const std::uint64_t drained = snapshotter_->counters().drained;
  world_.figures.drains += drained - std::exchange(drained_, drained);
  publish(record);
  taken_ = {raft_snapshot(record), replaced};
}

void SimDatabase::publish(const snapshot::SnapshotRecord& record) {
  const Result<Bytes> main = files_.read_file(paths_.main());
  if (!main.ok()) return;  // the disk is about to fail for good
  auto content = std::make_shared<SimWorld::Content>(SimWorld::Content{record, *main, {}, {}});
  if (const auto& extent = record.state.journal; extent.sequence != 0) {
    const Result<Bytes> journal =
        files_.read_file(dedup::OutcomeJournal::file_of(paths_.raft(), extent));
    if (!journal.ok()) return;
    CHECK(dedup::OutcomeJournal::read_records(
        BytesView(*journal).substr(0, extent.bytes), extent,
        [&](dedup::OutcomeRecord each) { content->kept.push_back(std::move(each)); }));
  }
  if (const auto& incoming = record.state.incoming) {
    content->incoming.resize(incoming->bytes);
    const Result<std::size_t> got =
        set_aside_.read(incoming->file, 0, content->incoming.data(), incoming->bytes);
    if (!got.ok() || *got != incoming->bytes) return;
  }
  world_.snapshots[{id_, record.index.value()}] = std::move(content);
}

}  // namespace rqlite::simulation
