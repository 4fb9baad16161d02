#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/worker.h"
#include "fakes/sim_file_system.h"
#include "raft/sim_log.h"
#include "raft/sim_machine.h"
#include "raft/sim_network.h"
#include "storage/raft/core.h"
#include "storage/raft/driver.h"

namespace rqlite::raft {

// One member of a simulated cluster: the real driver, core and log, on a disk in memory that
// survives crashes. It runs from start() to its next crash.
class SimMember final : public Transport {
 public:
  struct Figures {
    std::uint64_t starts = 0;
    std::uint64_t torn_logs = 0;
    std::uint64_t snapshots_taken = 0;
    std::uint64_t snapshots_installed = 0;
    std::uint64_t deaths_by_disk = 0;  // crashes during an operation
    std::uint64_t held_back = 0;       // rounds that left entries waiting for the state machine
    std::uint64_t read_back = 0;       // reads from the log on disk
    std::uint64_t no_room = 0;         // reservations refused because of a full disk
    std::uint64_t handovers = 0;       // leadership transfers requested because of that
    std::uint64_t stuck = 0;           // leaders whose entries no majority stored
    std::uint64_t replaced = 0;        // members that requested and got a snapshot

    Figures& operator+=(const Figures& other);
  };
  struct Parts {
    Random& random;
    SimNetwork& network;
    RaftChecker& checker;
    Figures& figures;
    const std::uint64_t& now_ms;
  };
  SimMember(RaftId id, const Parts& parts);
  ~SimMember() override;

  // Writes the initial state of a founding member.
  void found(const Members& members);
  // Starts from what is on disk. Any failure ends in a crash and a later start.
  void start();
  void crash(SimFileSystem::Crash kind);
  // Crashes for good, after its removal.
  void retire();
  [[nodiscard]] bool runs() const { return driver_ != nullptr; }
  // Whether it never took part.
  [[nodiscard]] bool is_new() const { return model_.acknowledged().last() == Index(); }
  // Whether it was removed and shut down for good.
  [[nodiscard]] bool is_retired() const { return retired_; }

  // Causes disk failures, until the member crashes or its disk is mended.
  void fail_soon();
  void fill_disk(std::uint64_t free_below = 20'000);
  void mend_disk();
  [[nodiscard]] bool has_full_disk() const { return full_; }

  // Delays all time and messages for `ms`.
  void stall(std::uint64_t ms) { stalls_until_ms_ = parts_.now_ms + ms; }

  // Events; each takes effect with the next settle(). Precondition: it runs.
  void deliver(const Parcel& parcel);
  void report(const SnapshotReport& report);
  // Returns the proposal's number.
  std::uint64_t propose(std::size_t size);
  std::uint64_t propose_change(ChangeKind kind, RaftId id);
  void read();
  Driver& driver();
  // While paused, entries wait instead of being applied as they arrive.
  void pause_applying(bool paused) { paused_ = paused; }
  void take_snapshot(std::uint64_t trailing);
  // Requests a snapshot that replaces its state.
  void request_snapshot();

  // Does what is due: messages, ticks, entries applied in the background, and a round if anything
  // happened. Crashes the member if its disk failed.
  void settle();

  [[nodiscard]] RaftId id() const { return id_; }
  [[nodiscard]] bool leads() const;
  [[nodiscard]] Core::Status status() const { return driver_->status(); }
  [[nodiscard]] const SimMachine::Content& content() const { return machine_->content(); }
  // Compares the core's entries with those written, one by one.
  void audit();

  void send(RaftId to, MessageKind kind, BytesView message) override;

 private:
  Status open();
  void close();
  void take_in(const Parcel& parcel);
  void run_round();
  SimFileSystem::Crash any_crash();
  // The driver or the start failed with `why`. This is a violation unless it was simulated.
  void died_of(const Status& why);

  const RaftId id_;
  const Parts parts_;
  SimFileSystem files_;
  InlineExecutor executor_;
  LogModel model_;

  std::uint64_t life_ = 0;
  std::uint64_t tick_ms_;
  std::uint64_t next_tick_ms_ = 0;
  std::uint64_t dies_at_ms_ = 0;  // 0: not planned
  std::uint64_t stalls_until_ms_ = 0;
  std::vector<Parcel> inbox_;
  std::vector<std::function<void(Driver&)>> calls_;  // results of reads beside the driver
  bool full_ = false;
  bool retired_ = false;
  bool paused_ = false;
  bool awaits_snapshot_ = false;     // it requested one
  bool busy_ = false;                // something happened since the last round
  Index to_report_;                  // applied, and not yet told to the driver
  std::optional<Term> leads_since_;  // as of its last write

  SimLog log_;
  std::unique_ptr<SimMachine> machine_;
  std::unique_ptr<Driver> driver_;
};

}  // namespace rqlite::raft
