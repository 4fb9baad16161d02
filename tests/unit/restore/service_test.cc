#include "services/restore/service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "fakes/temporary_folder.h"
#include "services/history/recorder.h"
#include "storage/command/request.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"

namespace rqlite::restore {
namespace {

using ::testing::HasSubstr;

// A node that starts with an empty directory, and calls the service as rqlited does.
class Container {
 public:
  Container(SimFileSystem& files, const SimVfs& vfs)
      : files_(files),
        connection_{.base_vfs = vfs.name()},
        service_({files, system_clock(), connection_, process_environment(), stop_.get_token(),
                  "test", folder_.path(), "/config.json", "/config.json"}),
        recorder_({.directory = folder_.path(),
                   .engine = *history::Engine::of("test", connection_, files),
                   .retention = history::Recorder::kDefaultRetention},
                  files, system_clock()) {}
  // As after a kill, the storage learns nothing.
  ~Container() {
    service_.end_stop(/*is_drained=*/false, /*had_cluster=*/true);
    service_.stop();
  }
  Container(const Container&) = delete;
  Container& operator=(const Container&) = delete;

  Status download() {
    RETURN_IF_ERROR(service_.prepare_backups());
    RETURN_IF_ERROR(service_.prepare_restore(raft::RaftId(1), /*may_restore=*/true));
    return service_.download(cluster_);
  }
  Status start() {
    RETURN_IF_ERROR(download());
    replica::Store::Options options;
    options.directory = folder_.path();
    options.node_id = "n1";
    options.raft_address = "localhost:4002";
    options.connection = connection_;
    options.consensus.log_segment_bytes = 64 << 10;
    options.observer = &recorder_;
    options.founds = false;
    auto opened = replica::Store::open(std::move(options), files_, system_clock());
    if (!opened.ok()) return opened.error();
    store_ = std::move(*opened);
    replica::ClusterMember& member = store_->member();
    member.found(cluster_, {{member.raft_id(), {"n1", "localhost:4002"}}}, true,
                 service_.has_backup(), command::kLevelMax);
    service_.open({*store_, recorder_, [](bool) {},
                   [this](const std::string& why) { is_held_back_ = !why.empty(); },
                   [this](const std::string&) { refuses_writes_ = true; },
                   [this] { return deliver_queued_write(); }});
    service_.start();
    while (!member.is_ready() || is_held_back_) std::this_thread::yield();
    return {};
  }
  Status stop() {
    Status status = service_.begin_stop()->complete(TimePoint::max());
    service_.end_stop(status.ok(), /*had_cluster=*/false);
    return status;
  }

  // Returns the number of changed rows, or the error.
  std::string write(const std::string& sql) {
    Bytes batch;
    command::RequestBuilder(batch, {}).begin_statement(sql);
    const Awaited<Result<replica::Applied>> applied;
    store_->database().write(std::move(batch), replica::on_outcome(applied.taker()));
    const Result<replica::Applied> outcome = applied.get();
    if (!outcome.ok()) return outcome.error().text();
    const command::RequestResult& result = outcome->results.front();
    return result.ok() ? std::to_string(result.statements.back().rows_affected)
                       : std::string(result.first_error());
  }
  void queue_a_row() { has_queued_row_ = true; }
  void request_stop() { stop_.request_stop(); }
  [[nodiscard]] bool refuses_writes() const { return refuses_writes_; }
  Service& service() { return service_; }

 private:
  // Returns whether there was one.
  bool deliver_queued_write() {
    if (!has_queued_row_.exchange(false)) return false;
    Bytes batch;
    command::RequestBuilder(batch, {}).begin_statement("INSERT INTO t VALUES('queued')");
    const command::StreamPlace place{
        .member = store_->member().raft_id().value(), .epoch = 1, .first = 1};
    store_->database().write(std::move(batch), place, replica::on_done([](const Status&) {}));
    return true;
  }

  SimFileSystem& files_;
  const TemporaryFolder folder_{"restore"};  // the directory's lock is the operating system's
  const sqlite::ConnectionSettings connection_;
  const std::string cluster_ = replica::make_cluster_id();
  std::stop_source stop_;
  std::atomic<bool> is_held_back_{false};
  std::atomic<bool> refuses_writes_{false};
  std::atomic<bool> has_queued_row_{false};
  Service service_;
  history::Recorder recorder_;
  std::unique_ptr<replica::Store> store_;
};

class RestoreServiceTest : public ::testing::Test {
 protected:
  RestoreServiceTest() { configure(R"("handover": true, "continue_if_missing": true)"); }

  // Without a stop or a handover, nothing is uploaded for an hour after the first backup.
  void configure(const std::string& keys) {
    const std::string common = R"({"type": "file", "interval": "1h", "history": "1h",
        "timestamp": true, "sub": {"dir": "/bucket", "name": "db.gz"}, )";
    EXPECT_TRUE(files_.replace_file("/config.json", common + keys + "}").ok());
  }
  // The backup has the table, and only the node has its two rows.
  void serve_on_old() {
    ASSERT_EQ(old_.start().text(), "");
    ASSERT_EQ(old_.write("CREATE TABLE t(a)"), "0");
    ASSERT_EQ(old_.service().archive_writes(TimePoint::max()).text(), "");
    ASSERT_EQ(old_.write("INSERT INTO t VALUES(1), (2)"), "2");
  }

  SimFileSystem files_;
  const SimVfs vfs_{files_};
  Container old_{files_, vfs_};
  Container new_{files_, vfs_};
};

TEST_F(RestoreServiceTest, NextClusterHasAllWritesOfAStoppedOne) {
  ASSERT_NO_FATAL_FAILURE(serve_on_old());
  ASSERT_EQ(old_.stop().text(), "");
  ASSERT_EQ(new_.start().text(), "");
  EXPECT_EQ(new_.write("DELETE FROM t"), "2");
  EXPECT_EQ(new_.service().restore_counters().done, 1U);
}

TEST_F(RestoreServiceTest, RunningClusterHandsOverWithItsQueuedWrites) {
  ASSERT_NO_FATAL_FAILURE(serve_on_old());
  old_.queue_a_row();
  ASSERT_EQ(new_.start().text(), "");
  EXPECT_EQ(new_.write("DELETE FROM t"), "3");
  EXPECT_TRUE(old_.refuses_writes());
  EXPECT_EQ(old_.write("DELETE FROM t"), "this node takes no more writes");
  EXPECT_FALSE(new_.refuses_writes());
}

TEST_F(RestoreServiceTest, StopReportsWritesThatTheStorageRefuses) {
  ASSERT_NO_FATAL_FAILURE(serve_on_old());
  files_.set_capacity(files_.used_bytes());
  EXPECT_FALSE(old_.stop().ok());
  files_.set_capacity(std::nullopt);
}

TEST_F(RestoreServiceTest, EmptyStorageEndsTheStartUnlessThatIsAllowed) {
  EXPECT_EQ(old_.download().text(), "");
  EXPECT_FALSE(old_.service().has_backup());
  configure(R"("continue_if_missing": false)");
  EXPECT_THAT(new_.download().text(), HasSubstr("failed to download"));
}

TEST_F(RestoreServiceTest, CorruptBackupIsNoReasonToBeginEmpty) {
  ASSERT_NO_FATAL_FAILURE(serve_on_old());
  ASSERT_EQ(old_.stop().text(), "");
  const auto names = files_.list("/bucket");
  for (const std::string& name : *names) {
    if (!name.ends_with("db.gz")) continue;
    ASSERT_TRUE(files_.replace_file("/bucket/" + name, "something else").ok());
  }
  EXPECT_FALSE(new_.download().ok());
  EXPECT_FALSE(new_.service().has_backup());
}

TEST_F(RestoreServiceTest, StopEndsTheWaitForAClusterThatHasLeftWritesBehind) {
  ASSERT_NO_FATAL_FAILURE(serve_on_old());
  old_.service().end_stop(/*is_drained=*/false, /*had_cluster=*/false);
  new_.request_stop();
  EXPECT_THAT(new_.download().text(), HasSubstr("interrupted"));
}

}  // namespace
}  // namespace rqlite::restore
