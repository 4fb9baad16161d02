// Transactions on a store with its real threads, for the thread sanitizer: views are read while the
// helper checkpoints, and while the WAL restarts.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <thread>

#include "common/base/inline_commit.h"
#include "common/base/random.h"
#include "common/base/worker.h"
#include "fakes/seeds.h"
#include "fakes/temporary_folder.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/replica/store_report.h"
#include "transactions/hosted_machine.h"

namespace rqlite::transactions {
namespace {

using namespace std::chrono_literals;

constexpr int kAccounts = 40;
constexpr const char* kSum = "SELECT sum(balance) FROM accounts";

class Committed final : public replica::WriteCallback {
 public:
  explicit Committed(requests::Requests::Then then) : then_(std::move(then)) {}
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    then_(requests::Requests::Response{index, std::move(results.front())});
  }
  void failed(const Status& why) override { then_(why); }

 private:
  const requests::Requests::Then then_;
};

class HostThreadsTest : public ::testing::Test, private Host::Dependencies, public Scheduler {
 protected:
  void SetUp() override {
    replica::Store::Options options;
    options.directory = directory_.path();
    options.node_id = "n1";
    options.raft_address = "localhost:4002";
    options.connection.base_vfs = vfs_.name();
    options.consensus.log_segment_bytes = 64 * 1024;
    options.snapshots.urgent_wal_bytes = 64 * 1024;
    options.snapshots.held_bytes_max = 16 * 1024;
    options.on_failure = [](const Status& why) { ADD_FAILURE() << why.text(); };
    store_ = *replica::Store::open(options, files_, clock_);
    while (!store_->member().is_ready()) std::this_thread::yield();
    Host::Dependencies& dependencies = *this;
    // The test may be slow, and keeps no time.
    host_.emplace(raft::RaftId(1), dependencies, *this,
                  Host::Limits{.idle_max = 1h, .age_max = 1h, .running_max = 1h},
                  Branch::Options{.connection = options.connection}, clock_);
    write("CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance, note)");
    write("CREATE TABLE transfers(id INTEGER PRIMARY KEY)");
    for (int i = 0; i < kAccounts; i++) write("INSERT INTO accounts VALUES(NULL, 100, NULL)");
  }
  void TearDown() override {
    host_->close();
    timers_.finish();
    store_->close(1min);
    timers_.finish();
    host_.reset();
  }

  void write(const std::string& sql) {
    std::promise<bool> done;
    InlineCommit work(/*accepts=*/true);
    commit(request_of({sql}), [&](const Result<requests::Requests::Response>& response) {
      done.set_value(response.ok() && response->result.ok());
    });
    work.run(InlineCommit::Time::kUnlimited);
    EXPECT_TRUE(done.get_future().get()) << sql;
  }
  Reply call(const std::string& name, const Texts& texts, Call::End end = Call::End::kNone) {
    const auto reply = std::make_shared<std::promise<Reply>>();
    InlineCommit work(/*accepts=*/true);
    host_->call({.name = name, .request = request_of(texts), .end = end},
                [reply](Result<Reply> outcome) {
                  EXPECT_EQ(outcome.status().text(), "");
                  reply->set_value(outcome.ok() ? *std::move(outcome) : Reply());
                });
    work.run(InlineCommit::Time::kUnlimited);
    return reply->get_future().get();
  }

  // Returns whether it was committed.
  bool transfer(Random& random) {
    const std::string from = std::to_string(1 + random.below(kAccounts));
    const std::string to = std::to_string(1 + random.below(kAccounts));
    const Reply begun = call("", {"SELECT balance FROM accounts WHERE id = " + from});
    const std::string rest = std::to_string(std::stoi(values_in(begun.result)) - 1);
    call(begun.name, {"UPDATE accounts SET balance = " + rest + " WHERE id = " + from});
    const Reply ended = call(begun.name,
                             {"UPDATE accounts SET balance = balance + 1 WHERE id = " + to,
                              "INSERT INTO transfers VALUES(NULL)"},
                             Call::End::kCommit);
    EXPECT_TRUE(ended.state == State::kCommitted || ended.state == State::kConflict) << ended.why;
    return ended.state == State::kCommitted;
  }
  // Reads each account once, while others write. Returns their sum.
  int audit() {
    const Reply begun = call("", {"SELECT 1"});
    int sum = 0;
    for (int id = 1; id <= kAccounts; id++) {
      const std::string sql = "SELECT balance FROM accounts WHERE id = " + std::to_string(id);
      sum += std::stoi(values_in(call(begun.name, {sql}).result));
    }
    EXPECT_EQ(call(begun.name, {}, Call::End::kCommit).state, State::kCommitted);
    return sum;
  }

  const SystemClock clock_;
  TemporaryFolder directory_{"host-threads"};
  SimFileSystem files_;
  SimVfs vfs_{files_};
  std::unique_ptr<replica::Store> store_;
  std::optional<Host> host_;

 private:
  void take_view(execution::Level, OnView then) override {
    store_->database().take_view(std::move(then));
  }
  raft::Index applied_index() override { return store_->database().applied_index(); }
  void run(std::move_only_function<void(const Status&)> work) override {
    store_->database().on_reader(
        [work = std::move(work)](const Result<execution::ReaderPool::Reader>& reader) mutable {
          work(reader.status());
        });
  }
  void commit(Bytes request, requests::Requests::Then then) override {
    store_->database().write_request(std::move(request), {},
                                     std::make_unique<Committed>(std::move(then)));
  }
  // Waits for a turn end at once. Nothing expires.
  bool later(Nanos delay, std::function<void()> work) override {
    if (delay < 100ms) timers_.post(std::move(work));
    return true;
  }

  Worker timers_{"timers"};
};

TEST_F(HostThreadsTest, MoneyIsConstantBesideWritesAndSnapshots) {
  const std::uint64_t seed = *seeds(1).begin();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::atomic<int> committed = 0;
  std::atomic<bool> is_over = false;
  std::vector<std::thread> clients;
  for (std::uint64_t i = 0; i < 3; i++) {
    clients.emplace_back([&, random = Random(seed + i)]() mutable {
      while (!is_over) committed += transfer(random) ? 1 : 0;
    });
  }
  clients.emplace_back([&] {
    // An account fills a page, so an audit reads pages that have changed since it began.
    for (int i = 0; !is_over; i++) {
      write("UPDATE accounts SET note = randomblob(3000) WHERE id = " +
            std::to_string(1 + i % kAccounts));
    }
  });
  for (int audits = 0; audits < 5 || store_->report().snapshots_taken < 20; audits++) {
    EXPECT_EQ(audit(), 100 * kAccounts);
  }
  is_over = true;
  for (std::thread& each : clients) each.join();
  EXPECT_GT(committed, 0);
  const Reply last = call("", {kSum, "SELECT count(*) FROM transfers"});
  EXPECT_EQ(values_in(last.result), "4000|" + std::to_string(committed));
}

}  // namespace
}  // namespace rqlite::transactions
