#include "storage/replica/store.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <future>

#include "common/base/mutex.h"
#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "fakes/temporary_folder.h"
#include "storage/command/request.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/integrity.h"
#include "storage/replica/store_options.h"
#include "storage/replica/store_report.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

struct WriteOutcome {
  Status status;
  command::RequestResult result;
  std::uint64_t index = 0;
};

class PromisedWrite final : public WriteCallback {
 public:
  explicit PromisedWrite(std::promise<WriteOutcome> to) : to_(std::move(to)) {}
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    WriteOutcome outcome;
    outcome.index = index.value();
    if (!results.empty()) outcome.result = std::move(results.front());
    to_.set_value(std::move(outcome));
  }
  void failed(const Status& why) override { to_.set_value({why, {}, 0}); }

 private:
  std::promise<WriteOutcome> to_;
};

// Collects one integer: the first value of the last row.
class PromisedNumber : public execution::QuerySink {
 public:
  explicit PromisedNumber(std::promise<std::string> to) : to_(std::move(to)) {}
  void begin(bool) override { text_.clear(); }
  void columns(std::vector<std::string>, std::vector<std::string>) override {}
  bool row(std::span<const sqlite::ValueView> values) override {
    text_ = std::to_string(values.front().integer);
    return true;
  }
  void done(double) override {}
  void failed(std::string error, sqlite::ErrorCodes /*codes*/) override {
    text_ = std::move(error);
  }
  void finished(const Status& status, raft::Index) override {
    to_.set_value(status.ok() ? text_ : status.text());
  }

 private:
  std::promise<std::string> to_;
  std::string text_;
};

// Work posted to a client's thread, such as a server's: the test runs it when it wants.
class Desk {
 public:
  void post(std::move_only_function<void()> work) {
    MutexLock lock(mutex_);
    works_.push_back(std::move(work));
    posted_.notify_one();
  }
  std::size_t waiting() {
    MutexLock lock(mutex_);
    return works_.size();
  }
  void run_next() {
    std::move_only_function<void()> work;
    {
      MutexLock lock(mutex_);
      while (works_.empty()) posted_.wait(mutex_);
      work = std::move(works_.front());
      works_.pop_front();
    }
    work();
  }

 private:
  Mutex mutex_;
  CondVar posted_;
  std::deque<std::move_only_function<void()>> works_ GUARDED_BY(mutex_);
};

class NumberAtDesk final : public PromisedNumber {
 public:
  NumberAtDesk(Desk& desk, std::promise<std::string> to)
      : PromisedNumber(std::move(to)), desk_(desk) {}
  bool post(std::move_only_function<void()> work) override {
    desk_.post(std::move(work));
    return true;
  }

 private:
  Desk& desk_;
};

// A store on a simulated disk, with its real threads. The directory also exists on the real disk,
// because its lock is the operating system's.
class StoreTest : public ::testing::Test {
 protected:
  void SetUp() override { open(); }

  void open() {
    Store::Options options;
    options.directory = directory_.path();
    options.node_id = "n1";
    options.raft_address = "localhost:4002";
    options.connection.base_vfs = vfs_.name();
    options.consensus.log_segment_bytes = 64 * 1024;
    options.on_failure = [this](const Status& why) { failure_.set_value(why); };
    failure_ = {};
    auto store = Store::open(std::move(options), files_, clock_);
    ASSERT_TRUE(store.ok()) << store.error().text();
    store_ = std::move(*store);
    // Strong and linearizable reads need a ready leader.
    while (!store_->member().is_ready()) std::this_thread::yield();
  }
  void restart(std::chrono::nanoseconds patience) {
    store_->close(patience);
    store_.reset();
    open();
  }

  static Bytes batch_of(const std::string& sql) {
    Bytes batch;
    command::RequestBuilder(batch, {}).begin_statement(sql);
    return batch;
  }
  std::future<WriteOutcome> start_write(const std::string& sql) {
    Bytes batch = batch_of(sql);
    std::promise<WriteOutcome> promise;
    std::future<WriteOutcome> outcome = promise.get_future();
    store_->database().write(std::move(batch), std::make_unique<PromisedWrite>(std::move(promise)));
    return outcome;
  }
  WriteOutcome write(const std::string& sql) { return start_write(sql).get(); }
  // Writes as if forwarded by another member; `timeout` 0: none.
  WriteOutcome forward(Bytes batch, const command::Origin& origin,
                       std::chrono::nanoseconds timeout) {
    std::promise<WriteOutcome> promise;
    std::future<WriteOutcome> outcome = promise.get_future();
    store_->database().write_request(std::move(batch), {.origin = origin, .timeout = timeout},
                                     std::make_unique<PromisedWrite>(std::move(promise)));
    return outcome.get();
  }

  static execution::Query query_of(const std::string& sql, execution::Level level) {
    execution::Query query;
    command::RequestBuilder(query.request, {}).begin_statement(sql);
    query.level = level;
    return query;
  }
  std::string read(const std::string& sql, execution::Level level) {
    std::promise<std::string> promise;
    std::future<std::string> text = promise.get_future();
    store_->database().query(query_of(sql, level),
                             std::make_unique<PromisedNumber>(std::move(promise)));
    return text.get();
  }
  std::future<std::string> start_read(Desk& desk, const std::string& sql, execution::Level level) {
    std::promise<std::string> promise;
    std::future<std::string> text = promise.get_future();
    store_->database().query(query_of(sql, level),
                             std::make_unique<NumberAtDesk>(desk, std::move(promise)));
    return text;
  }

  SimFileSystem files_;
  SimVfs vfs_{files_};
  SystemClock clock_;
  const TemporaryFolder directory_{"store"};
  std::promise<Status> failure_;
  std::unique_ptr<Store> store_;
};

constexpr execution::Level kLevels[] = {execution::Level::kNone, execution::Level::kWeak,
                                        execution::Level::kLinearizable, execution::Level::kStrong};

TEST_F(StoreTest, EveryLevelSeesWhatWasAcknowledged) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  for (int i = 1; i <= 5; i++) {
    ASSERT_TRUE(write("INSERT INTO t VALUES(1)").status.ok());
    for (execution::Level level : kLevels)
      EXPECT_EQ(read("SELECT count(*) FROM t", level), std::to_string(i));
  }
}

TEST_F(StoreTest, ADamagedDatabaseServesOnlyReadsOfLevelNone) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  ASSERT_TRUE(store_->member().leads_on());
  store_->integrity().replace_damaged({"t"});
  EXPECT_EQ(store_->report().damage.tables, std::vector<std::string>{"t"});
  EXPECT_FALSE(store_->member().leads_on());
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kNone), "0");
  for (const execution::Level level :
       {execution::Level::kWeak, execution::Level::kLinearizable, execution::Level::kStrong}) {
    EXPECT_NE(read("SELECT count(*) FROM t", level), "0");
  }
}

TEST_F(StoreTest, ReadsOfOneTurnGoTogether) {
  for (const execution::Level level :
       {execution::Level::kLinearizable, execution::Level::kStrong}) {
    Desk desk;
    std::future<std::string> first = start_read(desk, "SELECT 1", level);
    std::future<std::string> second = start_read(desk, "SELECT 2", level);
    EXPECT_EQ(desk.waiting(), 1u);
    const std::uint64_t commit = store_->report().raft.commit.value();
    // One job to send both reads, and one for each result.
    for (int i = 0; i < 3; i++) desk.run_next();
    EXPECT_EQ(first.get(), "1");
    EXPECT_EQ(second.get(), "2");
    EXPECT_EQ(store_->report().raft.commit.value(),
              commit + (level == execution::Level::kStrong ? 1 : 0));
    std::future<std::string> third = start_read(desk, "SELECT 3", level);
    for (int i = 0; i < 2; i++) desk.run_next();
    EXPECT_EQ(third.get(), "3");
  }
}

TEST_F(StoreTest, ReadsThatAreStillGatheredFailWithTheStore) {
  Desk desk;
  std::future<std::string> linearizable =
      start_read(desk, "SELECT 1", execution::Level::kLinearizable);
  std::future<std::string> strong = start_read(desk, "SELECT 1", execution::Level::kStrong);
  store_->close(0s);
  EXPECT_EQ(linearizable.get(), "store not open");
  EXPECT_EQ(strong.get(), "store not open");
  for (int i = 0; i < 2; i++) desk.run_next();
}

TEST_F(StoreTest, PartsStillAnswerAfterTheStoreHasClosed) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  Database& database = store_->database();
  ClusterMember& member = store_->member();
  const raft::Index applied = database.applied_index();
  store_->close(0s);

  store_->listen(nullptr);
  EXPECT_EQ(member.node_id(), "n1");
  EXPECT_GE(database.applied_index(), applied);
  Status waited;
  database.when_applied(database.applied_index().next(), 1h,
                        [&waited](const Status& status) { waited = status; });
  EXPECT_EQ(waited.code(), Code::kUnavailable);
}

TEST_F(StoreTest, RestartsFromTheLogAloneAndFromASnapshot) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  ASSERT_TRUE(write("INSERT INTO t VALUES(1)").status.ok());
  restart(0s);
  EXPECT_EQ(store_->report().snapshot.index.value(), 1u);
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kWeak), "1");
  restart(10s);
  EXPECT_GT(store_->report().snapshot.index.value(), 1u);
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kWeak), "1");
}

TEST_F(StoreTest, AForwardedWriteIsAppliedOnceHoweverItComesAgain) {
  ASSERT_TRUE(write("CREATE TABLE t(id INTEGER PRIMARY KEY, v)").status.ok());
  const command::Origin origin{store_->member().raft_id().value(), 100, 1, 1};
  const Bytes batch = batch_of("INSERT INTO t(v) VALUES(1)");
  const WriteOutcome first = forward(batch, origin, 0s);
  ASSERT_TRUE(first.status.ok()) << first.status.text();
  const auto is_first = [&](const WriteOutcome& outcome) {
    return outcome.status.ok() && outcome.index == first.index &&
           outcome.result.statements.size() == 1 &&
           outcome.result.statements[0].last_insert_id == 1;
  };
  EXPECT_TRUE(is_first(forward(batch, origin, 0s)));
  // The repetition need not be in time again.
  EXPECT_TRUE(is_first(forward(batch, origin, 10s)));
  EXPECT_TRUE(is_first(forward(batch, origin, 1us)));
  restart(0s);
  EXPECT_TRUE(is_first(forward(batch, origin, 0s)));
  restart(10s);
  EXPECT_TRUE(is_first(forward(batch, origin, 0s)));
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong), "1");
  // Another write, which is in time.
  command::Origin next = origin;
  next.number = next.answered_below = 2;
  EXPECT_EQ(forward(batch, next, 10s).result.statements.at(0).last_insert_id, 2);
  EXPECT_EQ(forward(batch, next, 10s).result.statements.at(0).last_insert_id, 2);
  EXPECT_EQ(forward(batch, origin, 0s).status.code(), Code::kUnknown);
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong), "2");
}

// This node's queue sends a batch again, because its outcome was unknown.
TEST_F(StoreTest, ACopyOfABatchHearsWhatItsKeysAndItsFailuresWere) {
  ASSERT_TRUE(write("CREATE TABLE t(id INTEGER PRIMARY KEY, v)").status.ok());
  const auto queued = [this](const std::string& sql, BytesView key, std::uint64_t number) {
    Bytes batch;
    command::RequestBuilder(batch, {}, key).begin_statement(sql);
    std::promise<WriteOutcome> promise;
    std::future<WriteOutcome> outcome = promise.get_future();
    store_->database().write(std::move(batch), {store_->member().raft_id().value(), 1, number},
                             std::make_unique<PromisedWrite>(std::move(promise)));
    return outcome.get();
  };
  for (int copy = 0; copy < 3; copy++) {
    const WriteOutcome keyed = queued("INSERT INTO t(v) VALUES(1)", "key", 1);
    ASSERT_EQ(keyed.result.statements.size(), 1u) << copy;
    EXPECT_EQ(keyed.result.statements[0].last_insert_id, 1);
    EXPECT_EQ(keyed.result.key, command::RequestResult::Key::kFirst);
    EXPECT_EQ(queued("INSERT INTO t(v) VALUES(2)", "key", 2).result.key,
              command::RequestResult::Key::kReused);
    EXPECT_EQ(queued("INSERT INTO nowhere VALUES(1)", "", 3).result.statements.at(0).error,
              "no such table: nowhere");
    const WriteOutcome plain = queued("INSERT INTO t(v) VALUES(3)", "", 4);
    EXPECT_TRUE(plain.status.ok() && plain.result.ok());
    EXPECT_EQ(plain.result.statements.size(), copy == 0 ? 1u : 0u);  // it is not kept
    if (copy == 1) restart(10s);
  }
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong), "2");
}

TEST_F(StoreTest, ForgottenResultIsNotReportedAsSuccess) {
  const auto queued = [this](int requests) {
    Bytes batch;
    for (int i = 0; i < requests; i++) batch += batch_of("INSERT INTO nowhere VALUES(1)");
    std::promise<WriteOutcome> promise;
    std::future<WriteOutcome> outcome = promise.get_future();
    store_->database().write(std::move(batch), {store_->member().raft_id().value(), 1, 1},
                             std::make_unique<PromisedWrite>(std::move(promise)));
    return outcome.get().result;
  };
  EXPECT_EQ(queued(10'001).statements.at(0).error, "no such table: nowhere");
  EXPECT_EQ(queued(1).error, "executed before; what came of it is not kept any more");
}

TEST_F(StoreTest, ABatchOfAnEarlierStartIsNotAppliedAfterOneOfALater) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  const auto queued = [this](std::uint64_t epoch, std::uint64_t number) {
    std::promise<WriteOutcome> promise;
    std::future<WriteOutcome> outcome = promise.get_future();
    store_->database().write(batch_of("INSERT INTO t VALUES(1)"),
                             {store_->member().raft_id().value(), epoch, number},
                             std::make_unique<PromisedWrite>(std::move(promise)));
    return outcome.get().status.code();
  };
  EXPECT_EQ(queued(1, 1), Code::kOk);
  EXPECT_EQ(queued(10, 10), Code::kOk);
  EXPECT_EQ(queued(1, 2), Code::kUnavailable);
  restart(10s);
  EXPECT_EQ(queued(1, 2), Code::kUnavailable);
  EXPECT_EQ(queued(10, 11), Code::kOk);
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong), "3");
}

// A malformed entry would stop every member.
TEST_F(StoreTest, MalformedForwardedWriteIsRefused) {
  const std::uint64_t id = store_->member().raft_id().value();
  const command::Origin origin{id, 100, 1, 1};
  const Bytes one = batch_of("SELECT 1");
  Bytes malformed;
  protozero::pbf_writer(malformed).add_string(command::kRequestField, "\xff");
  Bytes truncated;
  protozero::pbf_writer(truncated).add_string(command::kRequestField, "\x12\x7f");
  for (const Bytes& batch : {Bytes(), Bytes("?"), one + one, malformed, truncated,
                             command::encode_command(one, {}, origin),
                             command::encode_command(one, {}, command::StreamPlace{1, 1, 1}),
                             command::encode_command(command::Replacement{1, 1}, {}) + one}) {
    for (const auto timeout : {0s, 10s}) {
      EXPECT_EQ(forward(batch, origin, timeout).status.code(), Code::kInvalid);
    }
  }
  EXPECT_EQ(forward(one, {id, 100, 1, 2}, 0s).status.code(), Code::kInvalid);
  EXPECT_TRUE(forward(one, origin, 0s).status.ok());
}

TEST_F(StoreTest, ASecondStoreOnTheSameDirectoryIsRefused) {
  Store::Options options;
  options.directory = directory_.path();
  options.connection.base_vfs = vfs_.name();
  auto second = Store::open(std::move(options), files_, clock_);
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code(), Code::kUnavailable);
}

TEST_F(StoreTest, AFailedSyncStopsTheNodeAndLosesNothing) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  ASSERT_TRUE(write("INSERT INTO t VALUES(1)").status.ok());
  files_.fail_sync_after(0);
  const WriteOutcome outcome = write("INSERT INTO t VALUES(2)");
  EXPECT_FALSE(outcome.status.ok());
  EXPECT_EQ(failure_.get_future().get().code(), Code::kFailed);
  EXPECT_EQ(write("INSERT INTO t VALUES(3)").status.code(), Code::kFailed);
  // The process would end here.
  store_->close(0s);
  store_.reset();
  open();
  // The second insert was not acknowledged, so it may be there or not.
  const std::string count = read("SELECT count(*) FROM t", execution::Level::kStrong);
  EXPECT_TRUE(count == "1" || count == "2") << count;
}

TEST_F(StoreTest, AFullDiskRefusesWritesAndServesReadsUntilThereIsRoom) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  files_.set_capacity(files_.used_bytes() + 4096);
  // Some writes succeed before the disk is full, and one may already be in the log. The next one is
  // refused.
  int stored = 0;
  int unknown = 0;
  Status refused;
  while (refused.ok()) {
    const WriteOutcome outcome = write("INSERT INTO t VALUES(hex(zeroblob(2000)))");
    if (outcome.status.ok()) stored++;
    if (outcome.status.code() == Code::kUnknown) {
      unknown++;
      EXPECT_NE(
          outcome.status.text().find("Do not send it again, unless it had an Idempotency-Key"),
          std::string::npos);
    }
    if (outcome.status.code() == Code::kDiskFull) refused = outcome.status;
    ASSERT_LT(stored, 200);
  }
  EXPECT_EQ(refused.text(), "disk is full");
  EXPECT_EQ(unknown, 1);
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kNone), std::to_string(stored));
  files_.set_capacity(std::nullopt);
  // The node now applies the rest of the log, and then accepts new writes.
  while (!write("INSERT INTO t VALUES('room')").status.ok()) std::this_thread::yield();
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong),
            std::to_string(stored + unknown + 1));
}

// The snapshot's helper may be at any step.
TEST_F(StoreTest, ClosesInTheMidstOfASnapshot) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  for (int round = 0; round < 20; round++) {
    for (int i = 0; i < 3; i++) {
      ASSERT_TRUE(write("INSERT INTO t VALUES(hex(randomblob(600000)))").status.ok());
    }
    store_->directory().snapshot(std::nullopt, [](const snapshot::Snapshotter::Outcome&) {});
    (void)read("SELECT count(*) FROM t", execution::Level::kStrong);
    restart(0s);
  }
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong), "60");
}

TEST_F(StoreTest, SnapshotsGoOnBesideWritesAndReaders) {
  ASSERT_TRUE(write("CREATE TABLE t(v)").status.ok());
  std::vector<std::future<WriteOutcome>> writes;
  for (int round = 0; round < 10; round++) {
    for (int i = 0; i < 50; i++) {
      writes.push_back(start_write("INSERT INTO t VALUES(hex(randomblob(1000)))"));
    }
    std::promise<Status> promise;
    std::future<Status> taken = promise.get_future();
    store_->directory().snapshot(std::nullopt, [&](const snapshot::Snapshotter::Outcome& outcome) {
      promise.set_value(outcome.status);
    });
    read("SELECT count(*) FROM t", execution::Level::kNone);
    const Status status = taken.get();
    EXPECT_TRUE(status.ok() || status.code() == Code::kUnavailable) << status.text();
  }
  for (std::future<WriteOutcome>& each : writes) EXPECT_TRUE(each.get().status.ok());
  restart(0s);
  EXPECT_EQ(read("SELECT count(*) FROM t", execution::Level::kStrong), "500");
}

}  // namespace
}  // namespace rqlite::replica
