#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/command/command.h"
#include "storage/command/level.h"
#include "storage/execution/writer.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshotter.h"
#include "storage/sqlite/files/wal_vfs.h"

namespace rqlite::replica {

// Runs a job only when the test says so, so that writes can continue in between.
class SlowExecutor final : public Executor {
 public:
  explicit SlowExecutor(bool slow) : slow_(slow) {}
  void post(std::move_only_function<void()> work) override {
    if (!slow_) return work();
    waiting_.push_back(std::move(work));
  }
  void run_one() {
    if (waiting_.empty()) return;
    std::move_only_function<void()> work = std::move(waiting_.front());
    waiting_.pop_front();
    work();
  }
  [[nodiscard]] bool idle() const { return waiting_.empty(); }

 private:
  const bool slow_;
  std::deque<std::move_only_function<void()>> waiting_;
};

// A log entry in a test: one request for each list of SQL texts.
struct TestRequest {
  std::vector<std::string> sql;
  bool transaction = false;
  std::string key = {};
  bool unified = false;
  std::uint64_t runs_max = UINT64_MAX;  // of its statements
  // The origin of an entry's only request, if it was forwarded. Otherwise the entry is a write
  // queue's.
  std::optional<command::Origin> origin = {};
  // Of an entry's first request. With one, the entry has `level`; otherwise the first.
  sqlite::Budget budget = {};
  std::optional<std::string> setup = {};  // it is a part of a script, with this in its session
  bool is_all_or_nothing = false;         // with `setup`
  command::User user = {};                // needs an entry with a budget
  std::int64_t growth = 0;                // with `budget`
  std::uint32_t level = command::kLevelMax;
  bool is_of_tool = false;  // with `setup`
};
using TestEntry = std::vector<TestRequest>;
// The same write as forwarded by `origin`.
TestEntry forwarded(TestEntry entry, const command::Origin& origin);
// The entries that add and remove a member. Initially there is only member 1.
TestEntry member_comes(std::uint64_t id);
TestEntry member_goes(std::uint64_t id);
// The entry that replaces the database by the one that MachineOnDisk::put_aside() created from
// `sql`.
TestEntry replacement_by(const std::string& sql);
// Piece `number` of `count` of that database, sent through the log as file `file`; and the entry
// that installs it.
TestEntry piece_of(const std::string& sql, std::uint64_t file, int number, int count);
TestEntry replacement_by_pieces(const std::string& sql, std::uint64_t file);
// Cancels the file: no more pieces will come.
TestEntry give_up(std::uint64_t file);
// Raises the cluster's level.
TestEntry level_rises(std::uint32_t level);
TestEntry history_is_erased();
// A new leader's first entry, in the next term.
TestEntry new_term();

// The file of a database that `sql` creates.
const Bytes& image_of(const std::string& sql);

// For comparisons and messages.
std::string text_of(const command::RequestResult& result);
std::string text_of(const std::vector<command::RequestResult>& results);
std::string sql_of(const TestEntry& entry);

// The entry's requests, as a write queue batches them.
Bytes batch_of(const TestEntry& entry);

// The entry's command, with a time and a seed derived from its index. Unless forwarded, it comes
// from a write queue, with a stream of its own that starts at first_number().
Bytes command_of(const TestEntry& entry, std::uint64_t index, bool foreign_keys = false);
constexpr std::uint64_t first_number(std::uint64_t index) { return 1000 * index; }

// The state machine of one node on a simulated disk, without threads and consensus: the test is the
// log.
class MachineOnDisk {
 public:
  struct Options {
    bool foreign_keys = false;
    snapshot::SnapshotOptions snapshots = {};
    std::size_t group_max = execution::GroupApply::kGroupMax;
    bool reconnects = false;
    std::uint32_t level_max = command::kLevelMax;
    std::uint32_t level_min = command::kLevelMin;
    ChangeSink* changes = nullptr;  // gets the changed rows
    std::uint64_t rewrite_journal_from = dedup::OutcomeJournal::kRewriteFrom;
    bool helper_is_slow = false;  // it runs one job after each entry, or while snapshot() waits
    snapshot::Observer* observer = nullptr;
    std::function<Resources()> measure = {};
    std::function<void()> await_reads = {};  // as in snapshot::SnapshotDependencies
  };
  MachineOnDisk(SimFileSystem& files, Options options)
      : files_(files), vfs_(files), options_(options), helper_(options.helper_is_slow) {
    if (options.changes != nullptr) capture_.emplace(sqlite::ChangeCapture::Options{});
  }
  ~MachineOnDisk() { close(); }

  // Starts the node, without a log.
  Status open();
  void close();

  // Applies the next entry, and does the snapshot work that is due.
  Status apply(const TestEntry& entry);
  Status apply_batch(const std::vector<TestEntry>& entries);
  // Writes the file for the next entry to disk, if that is a replacement_by().
  Status put_aside(const TestEntry& entry);
  // What a member sends of its last snapshot.
  struct Sent {
    snapshot::SnapshotRecord record;
    Bytes file;
    std::vector<dedup::OutcomeRecord> kept;
    Bytes incoming;
  };
  Sent send();
  // Sets its files aside.
  Result<snapshot::ReceivedSnapshot> receive(const Sent& sent);
  Status install(const Sent& sent);
  // Takes a snapshot and waits for it.
  Status snapshot();
  // Begins a snapshot that continues while entries are applied.
  Status begin_snapshot();
  // The main file with everything applied; null if not available.
  std::unique_ptr<snapshot::FrozenMain> freeze(
      snapshot::MainFileReader reader = snapshot::MainFileReader::kBackup);
  Status poll();
  // Makes a slow helper run one job.
  void run_helper() { helper_.run_one(); }
  // Call after a temporary error of apply().
  Status resume() { return machine_->resume(); }

  // How many of the test's entries are applied, and are in the last snapshot. (The log's first
  // index is the founding of the cluster.)
  [[nodiscard]] std::uint64_t index() const { return machine_->now().index.value() - 1; }
  [[nodiscard]] std::uint64_t snapshot_index() const {
    return snapshotter_->last().index.value() - 1;
  }
  [[nodiscard]] snapshot::Snapshotter& snapshotter() { return *snapshotter_; }
  [[nodiscard]] execution::Writer& writer() { return *writer_; }
  [[nodiscard]] FakeClock& clock() { return clock_; }
  [[nodiscard]] const char* vfs_name() const { return vfs_.name(); }
  // For connections to the machine's own database that must see the WAL's buffer.
  [[nodiscard]] sqlite::WalVfs& wal_vfs() { return wal_vfs_; }
  std::uint64_t take_largest_temporary_bytes() { return vfs_.take_largest_temporary_bytes(); }
  [[nodiscard]] const snapshot::DatabaseFiles& paths() const { return paths_; }

  // The database's content as text, or the damage in the file.
  std::string dump();
  // What the machine keeps of requests, and of an incoming file.
  std::string kept();
  [[nodiscard]] dedup::ClientSessions& outcomes() { return *outcomes_; }
  [[nodiscard]] Machine& machine() { return *machine_; }
  [[nodiscard]] AppliedIndex& applied() { return *applied_; }
  [[nodiscard]] snapshot::SetAside& set_aside() { return *set_aside_; }
  // How often the snapshotter asked to end reads.
  [[nodiscard]] int reads_ended() const { return reads_ended_; }
  // The results of each entry of the last batch. A failed write has one result, with the error
  // "failed: ".
  std::vector<std::vector<command::RequestResult>> results;

 private:
  SimFileSystem& files_;
  SimVfs vfs_;
  sqlite::WalVfs wal_vfs_{vfs_.name()};
  const Options options_;
  const snapshot::DatabaseFiles paths_{"/data"};
  FakeClock clock_;
  SlowExecutor helper_;
  InlineExecutor copier_;
  Status put_aside_file(BytesView content, std::uint64_t number);

  std::optional<SlotFile> slot_;
  std::unique_ptr<dedup::ClientSessions> outcomes_;
  std::unique_ptr<dedup::OutcomeJournal> journal_;
  std::unique_ptr<AppliedIndex> applied_;
  std::optional<sqlite::ChangeCapture> capture_;
  std::unique_ptr<execution::Writer> writer_;
  std::unique_ptr<snapshot::Snapshotter> snapshotter_;
  const sqlite::Extensions no_extensions_;
  std::unique_ptr<snapshot::SetAside> set_aside_;
  std::unique_ptr<Machine> machine_;
  bool woken_ = false;
  int reads_ended_ = 0;
};

// The content of the database at `path` as text, or its damage.
std::string dump_database(const std::string& path, const char* vfs);

}  // namespace rqlite::replica
