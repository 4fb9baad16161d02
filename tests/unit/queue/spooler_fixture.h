#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "queue/queue_fixture.h"
#include "services/queue/write_queue.h"

namespace rqlite::queue {

// A leader with the real record of streams, and one node's copy of that record, which lags until
// the test lets it catch up. A request whose name begins with "bad" fails while `has_fault` is set.
// Not thread-safe.
class ModelCluster final : public replica::BatchSink {
 public:
  ModelCluster();

  raft::RaftId raft_id() override { return self; }
  replica::WriterLoad writer_load(TimePoint) override {
    return {.is_busy_with_other_writes = runs_long_write, .in_flight_bytes_max = bytes_with_extra};
  }
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override;
  void confirm(raft::Index, std::unique_ptr<replica::WriteCallback>) override { confirmations++; }
  void listen(replica::BatchListener* listener) override { listener_ = listener; }

  // A batch on its way to the leader.
  struct Packet {
    Bytes batch;
    command::StreamPlace place;
    std::unique_ptr<replica::WriteCallback> callback;  // null: its sender does not wait any more
  };
  // The leader gets the packet at this position, and answers.
  void deliver(std::size_t position = 0);
  // The node executes the packet at this position without a commit, and calls `meanwhile`. Returns
  // whether its queue awaits that.
  bool execute(std::size_t position, const std::function<void()>& meanwhile = [] {});
  // The node applies one more entry. Returns false if there is none.
  bool apply_here();
  // Makes a change of `nodes` take effect everywhere.
  void change_members();
  // The node was removed, and has joined again with a new Raft id.
  void rejoin();

  raft::RaftId self{1};
  dedup::KnownNodes nodes{{{self, "node"}}, {}, command::kLevelMax};
  bool has_leader = true;
  bool runs_long_write = false;
  bool has_fault = true;
  std::size_t batch_bytes_max = SIZE_MAX;
  std::size_t bytes_with_extra = 0;
  bool leads = true;
  int confirmations = 0;
  std::deque<Packet> packets;
  dedup::ClientSessions here;
  std::vector<std::string> executed;  // as names_in() has them
  std::vector<std::int64_t> times;    // of each

 private:
  struct Entry {
    command::StreamPlace place;
    std::vector<command::RequestResult> results;
  };
  dedup::ClientSessions leader_;
  std::deque<Entry> unapplied_;
  raft::Index index_;
  replica::BatchListener* listener_ = nullptr;
};

// A write queue with a spooler and without threads. Limits: 4 waiting requests, batches of 3 or
// after 50 ms, segments of 5 short requests.
class SpooledQueue {
 public:
  using Names = std::vector<std::string>;
  using Crash = SimFileSystem::Crash;

  explicit SpooledQueue(std::uint64_t seed = 1);

  Status start();
  // Packets that are on their way still arrive.
  void crash(Crash kind = Crash::kProcess);
  void restart(Crash kind = Crash::kProcess);

  // Does all that is due now.
  void work();
  // Lets time pass, while the leader gets no packets.
  void wait(std::chrono::milliseconds time);
  // Lets the cluster work until the queue is idle, and its spool released.
  void settle();

  // Whether the request was accepted and acknowledged.
  bool push(const std::string& name, std::unique_ptr<Waiter> waiter = nullptr);
  // Pushes "r100", "r101" and so on, until `count` are accepted or one is not. Returns their names.
  Names push_many(std::size_t count);
  // The names of the dead letters, with "?" behind those that may have been stored.
  Names letters();
  std::vector<std::string> segment_paths();

  Random random;
  SimFileSystem files;
  SimFileSystem numbers_disk;  // never fails
  FakeClock clock;
  ModelCluster cluster;
  Told told;
  WriteQueue::Limits limits{.waiting = {.capacity = 4, .batch_size = 3},
                            .under_way = {.batches = 2}};
  Spooler::Options options;
  Status failure;  // of a sync
  std::uint64_t last_number = 0;
  std::size_t next_name = 0;
  std::unique_ptr<WriteQueue> queue;
};

}  // namespace rqlite::queue
