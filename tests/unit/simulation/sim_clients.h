#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/queue/write_queue.h"
#include "simulation/sim_node.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// Clients that insert rows into the table w, each through a member of its own: one write after the
// other, through the leader or the member's queue. Some queued writes are not waited for.
//
// Each write gets one verdict. A stored one has one row, a refused one none, and one with an
// unknown outcome at most one. The rows of a client, and of a queue, are in the order in which they
// were sent. A queued write that was acknowledged has one row even after a crash, unless the power
// failed within 100 ms. Some have a second statement, which fails and becomes one dead letter.
//
// While no fault is active, one client queues writes as fast as they are admitted. SimWaits then
// times each write, so the bound for queued ones holds only if the queue slows that client down.
class SimClients {
 public:
  // Creates the table, that of SimJobs, and with transactions those of the bank.
  static std::vector<std::string> schema(bool has_transactions);
  // The seq of each row in the content of a database, by id.
  static std::vector<std::uint64_t> rows_of(const std::string& content);

  // All must outlive it.
  SimClients(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& members);

  void set_active(bool active);
  [[nodiscard]] bool are_active() const { return active_; }
  // What they do in a moment.
  void work();
  // The node told its clients that it stops, and left these queued writes.
  void stopped(const SimNode& node, const queue::WriteQueue::Left& left);
  // The last write that was acknowledged.
  struct Stored {
    std::uint64_t seq = 0;
    std::uint64_t begun_ms = 0;
  };
  [[nodiscard]] std::optional<Stored> last_stored() const { return last_stored_; }

  // Checks the promises above, at the end. `contents` are those of the databases, in order, each of
  // which a load has replaced by the next.
  void judge(const std::vector<std::string>& contents);

 private:
  enum class Outcome : std::uint8_t { kWaits, kQueued, kStored, kNotStored, kUnknown };
  struct Write {
    std::uint64_t seq = 0;
    std::uint64_t client = 0;
    SimNode* home = nullptr;
    std::uint64_t life = 0;  // of its home
    std::uint64_t begun_ms = 0;
    std::uint64_t number = 0;       // in its home's queue; 0: none
    std::uint64_t accepted_ms = 0;  // by that queue
    std::uint64_t after_number =
        0;                   // of a plain write: the last queued write that it has waited for
    std::uint64_t wait = 0;  // the ticket of SimWaits
    bool fails_in_part = false;
    Outcome outcome = Outcome::kWaits;
  };
  using Shared = std::shared_ptr<Write>;
  class QueueWaiter;

  [[nodiscard]] bool floods(std::uint64_t client) const;
  void begin(std::uint64_t client);
  void push(SimNode& home, const Shared& write, Bytes request, bool waits);
  void accept(Write& write, std::uint64_t number);
  // Tells a client that does not wait that the queue has accepted its write.
  void acknowledge(Write& write);
  void write_plain(SimNode& home, const Shared& write, Bytes request);
  // Whether the queue has promised to store the write.
  static bool is_promised(const Write& write);
  void check_dead_letters(SimNode& node);
  void end(Write& write, const Status& status);
  // Whether the member that accepted the write still runs.
  static bool is_home_up(const Write& write) {
    return write.home->runs() && write.home->life() == write.life;
  }
  void judge(const Write& write, int rows);
  void judge_order(const std::vector<std::uint64_t>& rows);

  SimWorld& world_;
  const std::vector<std::unique_ptr<SimNode>>& members_;
  std::vector<Shared> current_;  // of each client
  std::vector<Shared> all_;      // by seq
  std::optional<Stored> last_stored_;
  std::vector<Shared> timed_;  // queued writes whose wait has not ended
  std::uint64_t flooder_ = 0;  // a client
  bool active_ = false;
};

}  // namespace rqlite::simulation
