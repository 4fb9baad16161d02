#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "services/restore/final_upload.h"

namespace rqlite::rqlited {

// The first half of a stop, while all parts of the node still run: finishes the accepted work, in
// the order queue, clients, membership, leadership, archive or last backup.
//
// Without an archive, a voter ends its stop in one of three ways: the cluster goes on without it,
// the storage has all writes that it knows of, or the stop fails. The voter that has led last takes
// the backup, and the others wait for it.
//
// Has no thread, and blocks. Each wait has a timeout.
class Drain {
 public:
  enum class Queued : std::uint8_t {
    kStored,
    kSpooled,  // the next start delivers some
    kAtRisk,   // some may be lost
  };

  // What the other voters say about themselves.
  struct OtherVoters {
    std::size_t count = 0;
    std::size_t responding = 0;
    // Those that have not begun to stop.
    std::size_t serving = 0;
    // Those that stop, and may still deliver writes.
    std::size_t draining = 0;
    // Whether the last leader that this node has known is among those that respond.
    bool last_leader_responds = false;
    // Whether that leader serves, and has committed all that this node has applied.
    bool last_leader_serves = false;

    // Whether one of them will still be there to store the last backup.
    [[nodiscard]] bool go_on() const { return 2 * serving > count + 1 || last_leader_serves; }
    // Whether there is a node that may store it now, or this node can help to elect one.
    [[nodiscard]] bool can_back_up() const {
      return last_leader_responds || 2 * (responding + 1) > count + 1;
    }
  };

  class Node {
   public:
    virtual ~Node() = default;
    [[nodiscard]] virtual bool leads() = 0;
    [[nodiscard]] virtual bool has_leader() = 0;
    [[nodiscard]] virtual bool is_member() = 0;
    [[nodiscard]] virtual bool has_other_voters() = 0;
    [[nodiscard]] virtual bool votes() = 0;
    [[nodiscard]] virtual OtherVoters ask_other_voters() = 0;
    // Refuses new queued requests, and waits for the accepted ones. Clients still get responses.
    virtual Queued drain_queue(Nanos timeout) = 0;
    // Refuses all new requests, and waits for the responses to the others.
    virtual void drain_clients(Nanos timeout) = 0;
    // Removes this node from its cluster, if it is a member. False: that has failed.
    virtual bool leave() = 0;
    virtual void transfer_leadership() = 0;
  };

  using Archive = restore::FinalUpload;

  struct Options {
    Nanos queue_timeout{0};
    Nanos request_timeout = std::chrono::seconds(10);
    bool leaves = false;
    bool must_leave = false;  // a failure to leave ends the drain, and makes it incomplete
    bool transfers_leadership = false;
  };

  // For requests if the queue could not be drained: their results may never come.
  static constexpr std::chrono::seconds kStalledRequestTimeout{1};
  // For an upload that is still possible after the transfer, and for the writes during it.
  static constexpr std::chrono::seconds kShortUpload{3};

  // `archive` may be null. All must outlive *this.
  Drain(Node& node, Archive* archive, const Clock& clock, Sleeper& sleeper, const Options& options)
      : node_(node), archive_(archive), clock_(clock), sleeper_(sleeper), options_(options) {}

  // Returns false, and logs why, if a queued request may be lost, the storage may lack writes, or
  // the node had to leave and could not.
  [[nodiscard]] bool run();

 private:
  [[nodiscard]] bool can_transfer() { return node_.leads() && node_.has_other_voters(); }
  void back_up_while_leading();
  bool finish_backup(Queued queued);
  bool finish_archive(Queued queued);
  Status try_archive(TimePoint deadline);
  Status try_upload(TimePoint deadline);
  [[nodiscard]] bool is_worth_retrying(const Status& failure);
  // Whether no other leader will complete the archive.
  [[nodiscard]] bool is_responsible();

  Node& node_;
  Archive* const archive_;
  const Clock& clock_;
  Sleeper& sleeper_;
  const Options options_;

  Nanos backup_took_{0};  // counts against the archive's timeout
  bool has_led_ = false;  // when the last client had its response
};

}  // namespace rqlite::rqlited
