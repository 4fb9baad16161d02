#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "cluster/peer/peer_protocol.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "common/net/client.h"
#include "storage/command/command.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::peer {

// Fetches the snapshot that another member announced, and installs it in the store. Each part of
// its files is checked, and requested again if the connection breaks.
//
// Only fetches the snapshot that was announced last: a new announcement cancels the current fetch,
// as close() does. Tells the sender how a fetch ended, unless it has announced another one
// meanwhile: it would take this for the end of the new one, and announce a third. Thread-safe; a
// thread of its own waits for the parts.
class SnapshotFetch {
 public:
  // A member's address, and the cluster that it says both are in.
  struct Contact {
    raft::RaftId id;
    std::string address;
    std::string pass;  // that it showed
  };

  // The part of this node's store that it needs.
  class Destination {
   public:
    virtual ~Destination() = default;
    [[nodiscard]] virtual raft::RaftId raft_id() = 0;
    [[nodiscard]] virtual FileSystem& files() = 0;
    // Like the methods of Store with these names.
    virtual std::string new_aside(command::Replacement& file) = 0;
    virtual void discard_aside(const command::Replacement& file) = 0;
    virtual void install(snapshot::ReceivedSnapshot received, BytesView message,
                         std::function<void(bool)> done) = 0;
  };
  struct Options {
    bool packs = false;  // requests packed parts, even if the sender does not
    // How long to request a part that does not arrive, and how often. The sender gives up after as
    // long without a request.
    Nanos patience{std::chrono::seconds(10)};
    Nanos try_again{std::chrono::milliseconds(200)};
    // Pause after a failure, before the sender is told and announces the next one at once.
    Nanos pause_after_failure{std::chrono::seconds(1)};
  };

  // All must outlive it.
  SnapshotFetch(Destination& to, net::Client& client, const Clock& clock, Options options)
      : to_(to), client_(client), clock_(clock), options_(options), pause_(clock) {}
  ~SnapshotFetch() { close(); }

  // `message` announced the snapshot.
  void begin(Contact from, Bytes message);
  // Cancels the current fetch.
  void close();

  struct Report {
    bool running = false;
    std::uint64_t arrived = 0;
    std::uint64_t failed = 0;
    std::uint64_t bytes = 0;  // received
  };
  [[nodiscard]] Report report() const { return {running_, arrived_, failed_, bytes_}; }

 private:
  struct Transfer {
    std::uint64_t number = 0;  // counts announcements
    Contact from;
    Bytes message;
    SnapshotOffer offer = {};  // once it has arrived
  };
  void run(Transfer transfer) EXCLUDES(mutex_);
  Status fetch(Transfer& transfer) EXCLUDES(mutex_);
  // Fetches everything that belongs to the offer. After a failure, `received` may name files.
  Status fetch_files(const Transfer& transfer, snapshot::ReceivedSnapshot& received)
      EXCLUDES(mutex_);
  // Logs a failure, unless it was logged before: the sender announces the snapshot again and again.
  void say(const Transfer& transfer, const Status& status);
  Status fetch_offer(Transfer& transfer) EXCLUDES(mutex_);
  // Fetches the first `size` bytes of a file into a new one at `path`, durably.
  Status fetch_file(const Transfer& transfer, SnapshotFile which, std::uint64_t size,
                    const std::string& path) EXCLUDES(mutex_);
  // Refuses a snapshot for which this node has no space.
  Status check_room(const SnapshotOffer& offer, const std::string& path);
  Result<Bytes> fetch_outcomes(const Transfer& transfer) EXCLUDES(mutex_);
  // Fetches the part at `offset`, with retries.
  Result<Bytes> fetch_part(const Transfer& transfer, SnapshotFile file, std::uint64_t offset)
      EXCLUDES(mutex_);
  // Blocks until there is a response, of any status.
  Result<net::ClientResponse> ask(const Transfer& transfer, const std::string& target,
                                  Nanos timeout) EXCLUDES(mutex_);
  void tell_sender(const Transfer& transfer, const Status& status) EXCLUDES(mutex_);
  [[nodiscard]] net::Call call_to(const Contact& contact, const std::string& target);
  // Sleeps. False: another snapshot was announced, or this is closed.
  [[nodiscard]] bool rest(const Transfer& transfer, Nanos time) EXCLUDES(mutex_);
  [[nodiscard]] bool is_current(const Transfer& transfer) EXCLUDES(mutex_);
  // The error of a fetch that is not the current one.
  Status given_up() EXCLUDES(mutex_);

  Destination& to_;
  net::Client& client_;
  const Clock& clock_;
  const Options options_;

  // The failure that was logged last; none: a snapshot has arrived since. Used by the thread.
  struct Said {
    Status failure;
    TimePoint at;
  };
  std::optional<Said> said_;

  Pause pause_;  // its lock may be held when mutex_ is taken, not the other way round
  Mutex mutex_;
  std::uint64_t newest_ GUARDED_BY(mutex_) = 0;  // number of the last announcement
  raft::RaftId newest_from_ GUARDED_BY(mutex_);  // its sender
  bool closed_ GUARDED_BY(mutex_) = false;
  net::CallHandle asking_ GUARDED_BY(mutex_);  // the call that the thread waits for
  std::atomic<bool> running_{false};
  std::atomic<std::uint64_t> arrived_{0};
  std::atomic<std::uint64_t> failed_{0};
  std::atomic<std::uint64_t> bytes_{0};

  Worker worker_{"snapshot-fetch"};
};

}  // namespace rqlite::peer
