#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include "common/base/pause.h"
#include "replica/promised_status.h"
#include "replica/store_wire.h"
#include "storage/command/request.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/propose/replacer.h"
#include "storage/replica/propose/write_proposal.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/replica/store_report.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

class PromisedCount final : public execution::QuerySink {
 public:
  explicit PromisedCount(std::promise<std::string> to) : to_(std::move(to)) {}
  void begin(bool) override {}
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

class StoreClusterTest : public ::testing::Test {
 protected:
  void TearDown() override {
    for (Peer& peer : peers_) {
      if (!peer.store) continue;
      wire_.disconnect(peer.store->member().raft_id());
      peer.store->close(0s);
    }
  }

  void open(Peer& peer, const std::string& name, bool founds) {
    peer.transport = std::make_unique<WireEnd>(wire_);
    Store::Options options;
    options.directory = peer.directory.path();
    options.node_id = name;
    options.raft_address = name + ":4002";
    options.connection.base_vfs = peer.vfs.name();
    options.founds = founds;
    options.transport = peer.transport.get();
    options.consensus.heartbeat_timeout = options.consensus.election_timeout = 500ms;
    options.consensus.lease_timeout = 500ms;
    options.consensus.log_segment_bytes = 64 * 1024;
    options.snapshots.entries_max = 20;
    options.snapshots.interval = 10ms;
    options.on_failure = [](const Status& why) { ADD_FAILURE() << why.text(); };
    auto store = Store::open(std::move(options), peer.files, peer.clock);
    ASSERT_TRUE(store.ok()) << store.error().text();
    peer.store = std::move(*store);
    wire_.connect(peer.store->member().raft_id(), &peer);
  }
  Peer& make(const std::string& name, bool founds = false) {
    open(peers_.emplace_back(), name, founds);
    return peers_.back();
  }

  // Retries while the Raft core does not know yet that the previous change is applied.
  static Status change(Store& leader, raft::ChangeKind kind, const MembershipChange& change) {
    Status status(Code::kUnavailable, "");
    while (status.code() == Code::kUnavailable) {
      auto done = std::make_shared<std::promise<Status>>();
      leader.member().change_members(kind, change,
                                     [done](const Status& each) { done->set_value(each); });
      status = done->get_future().get();
    }
    return status;
  }
  static MembershipChange entry_of(const Peer& peer) {
    return {peer.store->member().raft_id(),
            {peer.store->options().node_id, peer.store->options().raft_address}};
  }
  // Adds a learner, and makes it a voter once it has caught up.
  static Status add(Store& leader, Peer& peer) {
    RETURN_IF_ERROR(change(leader, raft::ChangeKind::kAddLearner, entry_of(peer)));
    while (peer.store->report().applied < leader.report().applied) std::this_thread::yield();
    return change(leader, raft::ChangeKind::kAddVoter, entry_of(peer));
  }

  // Fails the test, before it counts as hanging, if the writer is never answered.
  static Status answer_of(std::future<Status>& status) {
    if (status.wait_for(25s) == std::future_status::ready) return status.get();
    ADD_FAILURE() << "a write got no answer";
    return {Code::kFailed, "no answer"};
  }
  static Status write(Store& store, const std::string& sql) {
    Bytes batch;
    command::RequestBuilder(batch, {}).begin_statement(sql);
    std::promise<Status> promise;
    std::future<Status> status = promise.get_future();
    store.database().write(std::move(batch), std::make_unique<PromisedStatus>(std::move(promise)));
    return answer_of(status);
  }
  // Retries with the next leader if needed: a slow machine may have elections in between.
  void create_table() {
    while (!write(leader(), "CREATE TABLE IF NOT EXISTS t(v)").ok()) {
    }
  }
  // Makes a database with this many rows of 1 KB in t.
  static std::string make_database(Peer& peer, int rows) {
    std::string path = peer.store->directory().scratch_path();
    {
      sqlite::EntryVfs entry_vfs(peer.vfs.name());
      auto made = sqlite::Connection::open_writer(path, entry_vfs, false);
      const std::string insert =
          "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < " +
          std::to_string(rows) + ") INSERT INTO t SELECT hex(zeroblob(500)) FROM n";
      EXPECT_TRUE((*made)->execute("CREATE TABLE t(v)").ok());
      EXPECT_TRUE((*made)->execute(insert).ok());
      EXPECT_TRUE((*made)->checkpoint_passive().ok());
    }
    return path;
  }
  Status load(Peer& peer, int rows) {
    return send_database(peer, rows, &DataDirectory::replace_database);
  }
  // The same as the backup with which the cluster begins.
  Status restore(Peer& peer, int rows) {
    return send_database(peer, rows, [](DataDirectory* to, const std::string& path, auto done) {
      to->restore(path, sqlite::CheckDepth::kIndexes, "", "", std::move(done));
    });
  }
  template <typename Send>
  Status send_database(Peer& peer, int rows, Send send) {
    std::promise<Status> promise;
    std::future<Status> status = promise.get_future();
    const auto sent =
        std::async(std::launch::async, send, &peer.store->directory(), make_database(peer, rows),
                   std::make_unique<PromisedStatus>(std::move(promise)));
    Status answer = answer_of(status);
    // An isolated leader that still sends gives up when it hears of the next one.
    if (HasFailure()) wire_.connect(peer.store->member().raft_id(), &peer);
    return answer;
  }
  // Three members found a cluster that awaits a backup.
  void found_awaiting_backup() {
    std::map<raft::RaftId, snapshot::Member> founders;
    for (const char* name : {"n1", "n2", "n3"}) {
      Peer& peer = make(name);
      founders.emplace(peer.store->member().raft_id(), entry_of(peer).member);
    }
    for (Peer& peer : peers_) {
      peer.store->member().found("a cluster", founders, &peer == &peers_.back(), true,
                                 command::kLevelServed);
    }
  }
  // A connected leader, whether or not the cluster has its data.
  Peer& leading() {
    while (true) {
      for (Peer& peer : peers_) {
        const auto leader = peer.store->member().leader();
        if (leader && leader->is_self && peer.store->member().leads_on()) return peer;
      }
      std::this_thread::yield();
    }
  }
  static std::string count(Store& store, execution::Level level) {
    execution::Query query;
    command::RequestBuilder(query.request, {}).begin_statement("SELECT count(*) FROM t");
    query.level = level;
    std::promise<std::string> promise;
    std::future<std::string> text = promise.get_future();
    store.database().query(std::move(query), std::make_unique<PromisedCount>(std::move(promise)));
    return text.get();
  }
  static void wait_until(const std::function<bool()>& what) {
    while (!what()) std::this_thread::yield();
  }
  static void wait_for_applied(Store& store, Store& leader) {
    wait_until([&] { return store.report().applied >= leader.report().applied; });
  }
  // A snapshot that falls into a load keeps its pieces until the next one, which takes more
  // entries.
  void write_until_nothing_is_set_aside() {
    for (Peer& peer : peers_) {
      while (!peer.files.list(peer.store->paths().set_aside())->empty()) create_table();
    }
  }
  // The leader among the connected members.
  Store& leader() {
    while (true) {
      for (Peer& peer : peers_) {
        if (peer.store && peer.store->database().may_write().ok() &&
            peer.store->member().is_ready())
          return *peer.store;
      }
      std::this_thread::yield();
    }
  }

  // Why a leader does not take a write. Retries if the leader has just changed.
  Status refused_write() {
    Status status;
    do {
      status = write(*leading().store, "CREATE TABLE u(v)");
    } while (!status.ok() && status.code() != Code::kUnavailable);
    return status;
  }

  Wire wire_;
  std::list<Peer> peers_;
};

TEST_F(StoreClusterTest, MembersJoinAndHoldTheSame) {
  Peer& first = make("n1", true);
  create_table();
  for (int i = 0; i < 50; i++) ASSERT_TRUE(write(leader(), "INSERT INTO t VALUES(1)").ok());
  for (const char* name : {"n2", "n3"}) {
    Peer& peer = make(name);
    EXPECT_TRUE(peer.store->member().waits());
    ASSERT_EQ(add(*first.store, peer).text(), "");
    EXPECT_FALSE(peer.store->member().waits());
    EXPECT_EQ(peer.store->member().cluster_id(), first.store->member().cluster_id());
  }
  wait_until([&] { return wire_.snapshots() >= 2; });  // it is counted after it arrives
  EXPECT_EQ(wire_.snapshots(), 2);
  ASSERT_TRUE(write(*first.store, "INSERT INTO t VALUES(1)").ok());
  EXPECT_EQ(count(*first.store, execution::Level::kLinearizable), "51");
  EXPECT_EQ(count(*first.store, execution::Level::kStrong), "51");
  for (Peer& peer : peers_) {
    wait_for_applied(*peer.store, *first.store);
    EXPECT_EQ(count(*peer.store, execution::Level::kNone), "51");
    EXPECT_EQ(peer.store->member().membership().voters(), 3u);
    EXPECT_EQ(peer.store->member().leader()->member.node_id, "n1");
  }
  EXPECT_EQ(write(*peers_.back().store, "INSERT INTO t VALUES(1)").code(), Code::kNotLeader);
}

TEST_F(StoreClusterTest, FoundersBeginTogether) {
  std::map<raft::RaftId, snapshot::Member> founders;
  for (const char* name : {"n1", "n2", "n3"}) {
    Peer& peer = make(name);
    founders.emplace(peer.store->member().raft_id(), entry_of(peer).member);
  }
  for (Peer& peer : peers_)
    peer.store->member().found("a cluster", founders, &peer == &peers_.back(), false,
                               command::kLevelServed);
  create_table();
  for (Peer& peer : peers_) {
    wait_until([&] { return peer.store->member().leader().has_value(); });
    EXPECT_EQ(peer.store->member().cluster_id(), "a cluster");
    EXPECT_EQ(peer.store->member().membership().voters(), 3u);
  }
}

// The first founder asks for votes, and sends its snapshot, before the others begin.
TEST_F(StoreClusterTest, AFounderMayHaveVotedForAnotherOneBefore) {
  std::map<raft::RaftId, snapshot::Member> founders;
  for (const char* name : {"n1", "n2", "n3"}) {
    Peer& peer = make(name);
    founders.emplace(peer.store->member().raft_id(), entry_of(peer).member);
  }
  Store& first = *peers_.front().store;
  first.member().found("a cluster", founders, true, false, command::kLevelServed);
  for (Peer& peer : peers_) {
    wait_until([&] { return peer.store->report().raft.term > raft::Term(1); });
  }
  wire_.disconnect(first.member().raft_id());
  for (Peer& peer : peers_) {
    if (peer.store.get() != &first) {
      peer.store->member().found("a cluster", founders, &peer == &peers_.back(), false,
                                 command::kLevelServed);
    }
  }
  Store& last = *peers_.back().store;
  wait_until([&] {
    const auto leader = last.member().leader();
    return leader && leader->id != first.member().raft_id();
  });
  wire_.connect(first.member().raft_id(), &peers_.front());
  create_table();
  for (Peer& peer : peers_) {
    wait_until([&] { return peer.store->member().leader().has_value(); });
    EXPECT_EQ(peer.store->member().membership().voters(), 3u);
  }
}

TEST_F(StoreClusterTest, AMemberThatWasGoneForLongTakesASnapshotAndGoesOn) {
  Peer& first = make("n1", true);
  create_table();
  Peer& second = make("n2");
  Peer& third = make("n3");
  ASSERT_TRUE(add(*first.store, second).ok());
  ASSERT_TRUE(add(*first.store, third).ok());
  wire_.disconnect(third.store->member().raft_id());
  third.store->close(0s);
  third.store.reset();
  // More than the log keeps.
  for (int i = 0; i < 300; i++) {
    ASSERT_TRUE(write(*first.store, "INSERT INTO t VALUES(hex(randomblob(2000)))").ok());
  }
  ASSERT_NO_FATAL_FAILURE(open(third, "n3", false));
  wait_for_applied(*third.store, *first.store);
  EXPECT_EQ(count(*third.store, execution::Level::kNone), "300");

  // Then leadership moves to it. A member that has just learnt of its admission does not campaign.
  wait_until([&] {
    if (!first.store->report().raft.transferring) {
      first.store->consensus().transfer(third.store->member().raft_id());
    }
    return third.store->database().may_write().ok();
  });
  ASSERT_TRUE(write(*third.store, "INSERT INTO t VALUES(1)").ok());
  wait_for_applied(*first.store, *third.store);
  EXPECT_EQ(count(*first.store, execution::Level::kNone), "301");
}

TEST_F(StoreClusterTest, ADatabaseThatIsLoadedComesToAllMembers) {
  Peer& first = make("n1", true);
  create_table();
  ASSERT_TRUE(write(leader(), "INSERT INTO t VALUES(1)").ok());
  Peer& second = make("n2");
  Peer& third = make("n3");
  ASSERT_TRUE(add(*first.store, second).ok());
  ASSERT_TRUE(add(*first.store, third).ok());
  wire_.disconnect(third.store->member().raft_id());
  ASSERT_EQ(load(first, 2000).text(), "");
  EXPECT_EQ(count(*first.store, execution::Level::kLinearizable), "2000");
  ASSERT_TRUE(write(*first.store, "INSERT INTO t VALUES(1)").ok());
  wait_for_applied(*second.store, *first.store);
  EXPECT_EQ(count(*second.store, execution::Level::kNone), "2001");

  // A member that was disconnected gets it too, by log or snapshot.
  wire_.connect(third.store->member().raft_id(), &third);
  wait_for_applied(*third.store, *first.store);
  EXPECT_EQ(count(*third.store, execution::Level::kNone), "2001");

  // It also survives a restart.
  wire_.disconnect(second.store->member().raft_id());
  second.store->close(0s);
  second.store.reset();
  ASSERT_NO_FATAL_FAILURE(open(second, "n2", false));
  wait_for_applied(*second.store, *first.store);
  EXPECT_EQ(count(*second.store, execution::Level::kNone), "2001");
  for (Peer& peer : peers_) {
    EXPECT_TRUE(peer.files.list(peer.store->paths().set_aside())->empty());
  }
}

TEST_F(StoreClusterTest, ADatabaseThatALeaderCannotPassOnChangesNothing) {
  Peer& first = make("n1", true);
  create_table();
  ASSERT_TRUE(add(*first.store, make("n2")).ok());
  ASSERT_TRUE(add(*first.store, make("n3")).ok());
  // By then all members have some pieces.
  wire_.disconnect_at(first.store->member().raft_id(), FileSender::kPieceBytes, 5);
  const Status status = load(first, 4000);
  EXPECT_EQ(status.code(), Code::kUnavailable) << status.text();
  EXPECT_NE(status.text().find("the database was not loaded"), std::string::npos) << status.text();
  Store& next = leader();
  wire_.connect(first.store->member().raft_id(), &first);
  ASSERT_TRUE(write(next, "INSERT INTO t VALUES(1)").ok());
  wait_for_applied(*first.store, next);
  EXPECT_EQ(count(*first.store, execution::Level::kNone), "1");
  write_until_nothing_is_set_aside();
}

// For example, its disk was too full to log the cancellation.
TEST_F(StoreClusterTest, ALeaderThatCouldNotGiveALoadUpDoesSoLater) {
  Peer& first = make("n1", true);
  create_table();
  Peer& second = make("n2");
  ASSERT_TRUE(add(*first.store, second).ok());
  const raft::Term term = first.store->report().raft.term;
  const std::uint64_t applied = first.store->report().applied.value();
  std::promise<Status> promise;
  std::future<Status> status = promise.get_future();
  first.store->consensus().propose(std::make_unique<WriteProposal>(
      command::encode_command(command::Piece{7, 0, "the beginning"}, {}),
      std::make_unique<PromisedStatus>(std::move(promise))));
  EXPECT_TRUE(status.get().ok());
  // The piece and its cancellation, which no other write has to prompt.
  wait_until([&] { return second.store->report().applied.value() >= applied + 2; });
  write_until_nothing_is_set_aside();
  EXPECT_EQ(first.store->report().raft.term, term);
  EXPECT_EQ(load(first, 2000).text(), "");
  EXPECT_EQ(count(*first.store, execution::Level::kLinearizable), "2000");
}

TEST_F(StoreClusterTest, AClusterThatAwaitsItsBackupTakesNoRequests) {
  found_awaiting_backup();
  for (Peer& peer : peers_) peer.store->view().explain_wait("it is coming");
  const Status why(Code::kUnavailable,
                   "the cluster awaits the backup that it begins with: it is coming");
  EXPECT_EQ(refused_write(), why);
  Store& first = *leading().store;
  EXPECT_EQ(count(first, execution::Level::kNone), why.text());
  EXPECT_FALSE(first.member().is_ready());
  while (!restore(leading(), 10).ok()) {
  }
  const std::string once = "INSERT INTO t SELECT 'later' WHERE (SELECT count(*) FROM t) = 10";
  while (!write(leader(), once).ok()) {
  }
  for (Peer& peer : peers_) {
    wait_for_applied(*peer.store, leader());
    EXPECT_FALSE(peer.store->view().awaits_backup());
    EXPECT_EQ(count(*peer.store, execution::Level::kNone), "11");
  }
  // A second load of the backup would remove that write.
  const std::string too_late = "the cluster has its data already";
  Status again;
  do {
    again = restore(leading(), 10);
  } while (!again.ok() && again.text() != too_late);
  EXPECT_EQ(again.text(), too_late);
  EXPECT_EQ(count(*peers_.front().store, execution::Level::kNone), "11");
}

TEST_F(StoreClusterTest, TheNextLeaderAlsoAwaitsTheBackup) {
  found_awaiting_backup();
  Peer& first = leading();
  wire_.disconnect_at(first.store->member().raft_id(), FileSender::kPieceBytes, 5);
  EXPECT_FALSE(restore(first, 4000).ok());
  wait_until([&] { return !first.store->member().is_leader(); });
  EXPECT_EQ(refused_write().code(), Code::kUnavailable);
  while (!restore(leading(), 10).ok()) {
  }
  wire_.connect(first.store->member().raft_id(), &first);
  wait_for_applied(*first.store, leader());
  EXPECT_EQ(count(*first.store, execution::Level::kNone), "10");
}

TEST_F(StoreClusterTest, AClientMayLoadADatabaseInPlaceOfTheAwaitedBackup) {
  found_awaiting_backup();
  while (!load(leading(), 20).ok()) {
  }
  EXPECT_FALSE(restore(leading(), 10).ok());
  for (Peer& peer : peers_) {
    wait_for_applied(*peer.store, leader());
    EXPECT_EQ(count(*peer.store, execution::Level::kNone), "20");
  }
}

TEST_F(StoreClusterTest, ARemovedMemberHasNoLeader) {
  Peer& first = make("n1", true);
  create_table();
  Peer& second = make("n2");
  ASSERT_TRUE(add(*first.store, second).ok());
  ASSERT_TRUE(change(*first.store, raft::ChangeKind::kRemove, entry_of(second)).ok());
  EXPECT_EQ(first.store->member().membership().entries().size(), 1u);
  ASSERT_TRUE(write(*first.store, "INSERT INTO t VALUES(1)").ok());
  wait_until([&] { return !second.store->member().leader().has_value(); });
  EXPECT_EQ(write(*second.store, "INSERT INTO t VALUES(1)").code(), Code::kNoLeader);
  EXPECT_EQ(count(*second.store, execution::Level::kNone), "0");
}

TEST_F(StoreClusterTest, NewLeaderServesNoReadBeforeItHasAppliedEarlierTerms) {
  using enum execution::Level;
  Peer& first = make("n1", true);
  create_table();
  ASSERT_TRUE(add(*first.store, make("n2")).ok());
  ASSERT_TRUE(add(*first.store, make("n3")).ok());
  Store& old = leader();
  Store& next = &old == first.store.get() ? *peers_.back().store : *first.store;
  wait_for_applied(next, old);
  const Awaited<> is_paused;
  const Awaited<> may_resume;
  next.database().on_writer([=](const Result<execution::Writer*>&) {
    is_paused.taker()({});
    may_resume.get();
  });
  is_paused.get();
  while (!write(leader(), "INSERT INTO t SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM t)").ok()) {
  }
  wait_until([&] {
    for (Peer& peer : peers_) {
      if (peer.store->member().is_leader())
        peer.store->consensus().transfer(next.member().raft_id());
    }
    return next.member().is_leader();
  });
  EXPECT_EQ(count(next, kNone), "0");
  EXPECT_NE(count(next, kWeak), "0");
  auto linearizable = std::async(std::launch::async, [&] { return count(next, kLinearizable); });
  auto strong = std::async(std::launch::async, [&] { return count(next, kStrong); });
  may_resume.taker()({});
  // A slow machine may have another election meanwhile, and the reads then fail.
  EXPECT_NE(linearizable.get(), "0");
  EXPECT_NE(strong.get(), "0");
}

TEST_F(StoreClusterTest, IsolatedLeaderStepsDown) {
  Peer& first = make("n1", true);
  create_table();
  ASSERT_TRUE(add(*first.store, make("n2")).ok());
  ASSERT_TRUE(add(*first.store, make("n3")).ok());
  wire_.disconnect(first.store->member().raft_id());
  const std::uint64_t confirmed = first.store->report().reads.confirmations;
  EXPECT_EQ(count(*first.store, execution::Level::kLinearizable), "leader not found");
  EXPECT_EQ(first.store->report().reads.confirmations, confirmed + 1);
  EXPECT_EQ(first.store->report().reads.failed_confirmations, 1U);
}

TEST_F(StoreClusterTest, WriteOfIsolatedLeaderIsUnknown) {
  Peer& first = make("n1", true);
  create_table();
  ASSERT_TRUE(add(*first.store, make("n2")).ok());
  ASSERT_TRUE(add(*first.store, make("n3")).ok());
  wire_.disconnect(first.store->member().raft_id());
  const Status status = write(*first.store, "INSERT INTO t VALUES(1)");
  EXPECT_EQ(status.code(), Code::kUnknown);
  EXPECT_EQ(status.text(), "leadership lost while committing log");
  wait_until([&] { return !first.store->member().leader().has_value(); });
  Store& next = leader();
  ASSERT_NE(&next, first.store.get());
  ASSERT_TRUE(write(next, "INSERT INTO t VALUES(1)").ok());
  wire_.connect(first.store->member().raft_id(), &first);
  wait_for_applied(*first.store, next);
  EXPECT_EQ(count(*first.store, execution::Level::kNone), "1");
}

}  // namespace
}  // namespace rqlite::replica
