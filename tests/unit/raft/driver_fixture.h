#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/worker.h"
#include "fakes/sim_file_system.h"
#include "raft/peer_message.h"
#include "storage/raft/core.h"
#include "storage/raft/driver.h"
#include "storage/raft/segment_log.h"

namespace rqlite::raft {

// The results of a proposal or a read, which must get exactly one. kOk: applied, or ready.
struct Outcome {
  std::vector<Code> codes;
  Index index;
};

// Makes a proposal that reports to `outcome`.
std::unique_ptr<Proposal> make_proposal(Bytes data, std::shared_ptr<Outcome> outcome);

// Records what the member sends.
class FakeTransport final : public Transport {
 public:
  explicit FakeTransport(SimFileSystem& files) : files_(files) {}
  void send(RaftId to, MessageKind kind, BytesView message) override;

  struct Sent {
    RaftId to;
    MessageKind kind;
    PeerMessage message;
    std::uint64_t operations;  // disk operations before it was sent
    Index leader_commit;       // see MessageContent
  };
  std::vector<Sent> sent;
  std::function<void(const Sent&)> on_send;
  // The messages of one type, oldest first.
  [[nodiscard]] std::vector<Sent> of(PeerMessage::Type type) const;

 private:
  SimFileSystem& files_;
};

// Records the entries it receives. The test decides when they are applied.
class FakeMachine final : public StateMachine {
 public:
  void apply(std::vector<Committed> entries) override;
  Status restore(const Snapshot& snapshot) override;
  void snapshot_wanted() override { snapshots_wanted++; }
  [[nodiscard]] Status stalled() override { return stalled_; }
  void status_changed(const Core::Status& status) override { statuses.push_back(status); }

  struct Handed {
    Index index;
    Term term;
    EntryKind kind;
    Bytes data;
    Bytes conf_state;
    Bytes context;
    bool with_proposal;
  };
  std::vector<Handed> handed;
  std::vector<std::size_t> batches;  // number of entries in each call
  std::vector<Snapshot> restored;
  Status restore_fails;
  Status stalled_;
  int snapshots_wanted = 0;
  std::vector<Core::Status> statuses;

  // "a b c": the data of the entries received, without empty entries and membership changes.
  [[nodiscard]] std::string data() const;
};

// One member of a cluster, on a disk in memory. The test plays the others, if any. The member's id
// is 1, and the cluster was founded with a snapshot at index 1.
class DriverFixture {
 public:
  DriverFixture();

  // Starts the member from what is on the disk.
  Status start();
  Status restart();
  // Runs a round, and reports the entries received as applied if `applies`.
  Status round();
  // Makes the member leader of the next term, with the votes of all others.
  void lead();

  std::shared_ptr<Outcome> propose(Bytes data);
  std::shared_ptr<Outcome> propose_change(ChangeKind kind, std::uint64_t id, Bytes context = "");
  std::shared_ptr<Outcome> read();

  // A message from another member in its term, for the test to complete and deliver().
  PeerMessage from(std::uint64_t peer, PeerMessage::Type type, std::uint64_t term) const;
  void deliver(const PeerMessage& message) { driver->step(encode_message(message)); }
  // Delivers entries [first, first + count) of `term`, after an entry of term `before`.
  void deliver_entries(std::uint64_t leader, std::uint64_t term, std::uint64_t first,
                       std::uint64_t count, std::uint64_t before, std::uint64_t commit,
                       std::size_t bytes = 100);
  // Delivers a heartbeat of a leader that knows that the member has all entries up to `commit`.
  void deliver_heartbeat(std::uint64_t leader, std::uint64_t term, std::uint64_t commit);
  // All others acknowledge entries up to `index`.
  void acknowledge(std::uint64_t index);
  void snapshot_at(std::uint64_t index, std::uint64_t release);

  Core::Options core_options;
  Driver::Options driver_options;
  SegmentLog::Options log_options{.directory = "/log", .segment_bytes = 16 << 10};
  std::vector<std::uint64_t> voters{1};
  std::vector<std::uint64_t> learners;
  bool applies = true;
  bool unfounded = false;  // a member without history: the disk is empty

  SimFileSystem files;
  InlineExecutor executor;
  Snapshot snapshot;
  std::unique_ptr<SegmentLog> log;
  std::unique_ptr<Core> core;
  FakeTransport transport{files};
  FakeMachine machine;
  std::unique_ptr<Driver> driver;

 private:
  std::size_t reported_ = 0;                         // entries reported as applied
  std::vector<std::function<void(Driver&)>> calls_;  // results of reads beside the driver
};

}  // namespace rqlite::raft
