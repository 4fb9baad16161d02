#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "rqlited/flags/node_options.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;

TEST(StoreOptionsTest, ZeroMeansTheUsual) {
  Options options;
  options.raft_heartbeat_timeout = options.raft_election_timeout = 0s;
  options.raft_leader_lease_timeout = options.raft_commit_timeout = 0s;
  options.raft_apply_timeout = options.raft_snap_int = 0s;
  options.raft_snap = 0;
  const Result<replica::Store::Options> store = store_options(options);
  ASSERT_TRUE(store.ok());
  EXPECT_EQ(store->consensus.heartbeat_timeout, 1s);
  EXPECT_EQ(store->consensus.election_timeout, 1s);
  EXPECT_EQ(store->consensus.lease_timeout, 500ms);
  EXPECT_EQ(store->consensus.commit_timeout, 50ms);
  EXPECT_EQ(store->snapshots.entries_max, 8192u);
  EXPECT_EQ(store->consensus.retention.entries, 10240u);
  EXPECT_EQ(store->consensus.apply_timeout, 0s);  // no limit
  EXPECT_EQ(store->snapshots.interval, 2min);
  EXPECT_EQ(store->snapshots.wal_bytes_max, 0u);  // no limit
  EXPECT_EQ(election_timeout(options), 1s);
  // These are the flags as given, not the effective values.
  EXPECT_EQ(store->asked.heartbeat_timeout, 0s);
  EXPECT_EQ(store->asked.snapshot_interval, 0s);
  EXPECT_EQ(store->asked.snapshot_threshold, 0u);
}

TEST(StoreOptionsTest, SnapshotFlagsWinWhereTheyAreSet) {
  const auto rules_with = [](bool Options::* is_set) {
    Options options;
    if (is_set != nullptr) options.*is_set = true;
    const snapshot::SnapshotOptions snapshots = store_options(options)->snapshots;
    return std::vector{snapshots.replay_max, snapshots.entries_count_after,
                       snapshots.wal_counts_after};
  };
  using Times = std::vector<Nanos>;
  EXPECT_EQ(rules_with(nullptr), (Times{2s, 10min, 10min}));
  EXPECT_EQ(rules_with(&Options::has_raft_snap), (Times{2s, 0s, 10min}));
  EXPECT_EQ(rules_with(&Options::has_raft_snap_wal_size), (Times{0s, 10min, 0s}));
  EXPECT_EQ(rules_with(&Options::has_raft_snap_int), (Times{2s, 0s, 0s}));
}

TEST(StoreOptionsTest, FlagValuesAreUsed) {
  Options options;
  options.raft_heartbeat_timeout = 2s;
  options.raft_election_timeout = 3s;
  options.raft_leader_lease_timeout = 2s;
  options.raft_commit_timeout = 1ms;
  options.raft_snap = 100;
  options.raft_snap_int = 3s;
  options.raft_remove_shutdown = true;
  const Result<replica::Store::Options> store = store_options(options);
  ASSERT_TRUE(store.ok());
  EXPECT_EQ(store->consensus.heartbeat_timeout, 2s);
  EXPECT_EQ(store->consensus.election_timeout, 3s);
  EXPECT_EQ(store->consensus.lease_timeout, 2s);
  EXPECT_EQ(store->consensus.commit_timeout, 1ms);
  EXPECT_EQ(store->snapshots.entries_max, 100u);
  EXPECT_EQ(store->consensus.retention.entries, 125u);
  EXPECT_EQ(store->snapshots.interval, 3s);
  EXPECT_EQ(store->snapshots.wal_bytes_max, 4u << 20);
  EXPECT_EQ(store->asked.heartbeat_timeout, 2s);
  EXPECT_EQ(store->asked.election_timeout, 3s);
  EXPECT_EQ(store->asked.commit_timeout, 1ms);
  EXPECT_EQ(store->asked.snapshot_interval, 3s);
  EXPECT_EQ(store->asked.snapshot_threshold, 100u);
  EXPECT_TRUE(store->shuts_down_on_removal);
  EXPECT_EQ(election_timeout(options), 3s);
}

std::string refusal_of(const Options& options) {
  const Result<replica::Store::Options> store = store_options(options);
  return store.ok() ? "" : store.error().text();
}

TEST(StoreOptionsTest, TimeoutsThatContradictEachOtherAreRefused) {
  Options options;
  options.raft_leader_lease_timeout = 2s;
  EXPECT_EQ(refusal_of(options),
            "creating the raft system failed: LeaderLeaseTimeout (2s) cannot be larger than "
            "heartbeat timeout (1s)");
  options = {};
  options.raft_heartbeat_timeout = 2s;
  EXPECT_EQ(refusal_of(options),
            "creating the raft system failed: ElectionTimeout (1s) must be equal or greater than "
            "Heartbeat Timeout (2s)");
}

TEST(StoreOptionsTest, TimeoutsThatAreTooShortAreRefusedFirst) {
  const std::vector<std::tuple<Options::Duration Options::*, Options::Duration, std::string>> lines{
      {&Options::raft_heartbeat_timeout, 4ms, "HeartbeatTimeout"},
      {&Options::raft_heartbeat_timeout, -1s, "HeartbeatTimeout"},
      {&Options::raft_election_timeout, 4ms, "ElectionTimeout"},
      {&Options::raft_commit_timeout, 999us, "CommitTimeout"},
      {&Options::raft_snap_int, 4ms, "SnapshotInterval"},
      {&Options::raft_leader_lease_timeout, 4ms, "LeaderLeaseTimeout"}};
  for (const auto& [flag, time, name] : lines) {
    Options options;
    options.*flag = time;
    EXPECT_EQ(refusal_of(options), "creating the raft system failed: " + name + " is too low");
  }
}

}  // namespace
}  // namespace rqlite::rqlited
