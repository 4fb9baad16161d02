#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <utility>

#include "common/base/mutex.h"
#include "common/base/worker.h"
#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "fakes/temporary_folder.h"
#include "storage/raft/message.h"
#include "storage/raft/transport.h"
#include "storage/replica/consensus.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/inbox.h"
#include "storage/replica/store.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/set_aside.h"

namespace rqlite::replica {

// A member of the cluster, with its own disk.
struct Peer {
  SimFileSystem files;
  SimVfs vfs{files};
  SystemClock clock;
  TemporaryFolder directory{"peer"};
  std::unique_ptr<raft::Transport> transport;
  std::unique_ptr<Store> store;
};

// Carries messages and snapshots between stores of one process.
class Wire {
 public:
  ~Wire() { worker_.finish(); }

  void connect(raft::RaftId id, Peer* peer) {
    MutexLock lock(mutex_);
    peers_[id] = peer;
  }
  // Once it returns, no more messages go from or to this member.
  void disconnect(raft::RaftId id) {
    MutexLock lock(mutex_);
    peers_.erase(id);
    while (carrying_ > 0) carried_.wait(mutex_);
  }
  // Disconnects the member when it sends a message of at least `bytes` for the `times`-th time from
  // now on.
  void disconnect_at(raft::RaftId id, std::size_t bytes, int times) {
    MutexLock lock(mutex_);
    breaks_ = {id, bytes, times};
  }
  void send(raft::RaftId from, raft::RaftId to, bool is_snapshot, BytesView message) {
    MutexLock lock(mutex_);
    Peer* sender = find(from);
    Peer* receiver = find(to);
    if (sender == nullptr) return;
    if (from == breaks_.id && message.size() >= breaks_.bytes && --breaks_.times_left == 0) {
      peers_.erase(from);
      return;
    }
    if (receiver == nullptr) {
      if (is_snapshot) sender->store->consensus().report_snapshot(to, false);
      return;
    }
    if (!is_snapshot) return receiver->store->inbox().deliver(from, Bytes(message));
    carrying_++;
    worker_.post([this, sender, receiver, to, bytes = Bytes(message)] {
      const bool arrived = carry(*sender, *receiver, to, bytes);
      if (arrived) snapshots_++;
      sender->store->consensus().report_snapshot(to, arrived);
      MutexLock done(mutex_);
      carrying_--;
      carried_.notify_all();
    });
  }
  [[nodiscard]] int snapshots() const { return snapshots_; }

 private:
  struct Breaks {
    raft::RaftId id{};
    std::size_t bytes = 0;
    int times_left = 0;
  };

  Peer* find(raft::RaftId id) REQUIRES(mutex_) {
    const auto found = peers_.find(id);
    return found == peers_.end() ? nullptr : found->second;
  }

  static bool carry(Peer& from, Peer& to, raft::RaftId to_id, const Bytes& message) {
    auto freezing = std::make_shared<std::promise<Result<std::unique_ptr<snapshot::FrozenMain>>>>();
    from.store->directory().freeze(std::chrono::seconds(5), snapshot::MainFileReader::kMember,
                                   [freezing](Result<std::unique_ptr<snapshot::FrozenMain>> done) {
                                     freezing->set_value(std::move(done));
                                   });
    Result<std::unique_ptr<snapshot::FrozenMain>> frozen = freezing->get_future().get();
    if (!frozen.ok()) return false;
    from.store->consensus().keep_log_after(to_id, (*frozen)->record().index);
    snapshot::ReceivedSnapshot received{(*frozen)->record(), {}, command::Replacement()};
    const dedup::OutcomeJournal::Extent& kept = received.record.state.journal;
    if (kept.sequence != 0) {
      const Bytes journal =
          *from.files.read_file(dedup::OutcomeJournal::file_of(from.store->paths().raft(), kept));
      EXPECT_TRUE(dedup::OutcomeJournal::read_records(
          journal, kept,
          [&](dedup::OutcomeRecord each) { received.kept.push_back(std::move(each)); }));
    }
    Bytes content(*(*frozen)->size(), '\0');
    EXPECT_EQ(*(*frozen)->read(0, content.data(), content.size()), content.size());
    received.file->bytes = content.size();
    auto file = to.files.open(to.store->set_aside().reserve(*received.file),
                              FileSystem::Open::kCreateOrTruncate);
    EXPECT_TRUE((*file)->write(0, content).ok());
    EXPECT_TRUE((*file)->sync_data().ok());
    EXPECT_TRUE(to.files.sync_directory(to.store->paths().set_aside()).ok());
    auto installed = std::make_shared<std::promise<bool>>();
    to.store->inbox().install(std::move(received), message,
                              [installed](bool done) { installed->set_value(done); });
    return installed->get_future().get();
  }

  Mutex mutex_;
  std::map<raft::RaftId, Peer*> peers_ GUARDED_BY(mutex_);
  Breaks breaks_ GUARDED_BY(mutex_);
  CondVar carried_;
  int carrying_ GUARDED_BY(mutex_) = 0;  // snapshots in flight
  std::atomic<int> snapshots_{0};
  Worker worker_{"wire"};
};

class WireEnd final : public raft::Transport {
 public:
  explicit WireEnd(Wire& wire) : wire_(wire) {}
  void send(raft::RaftId to, raft::MessageKind kind, BytesView message) override {
    // Take the sender from the message: this object is created before its store, which knows the
    // id.
    wire_.send(raft::peek_message(message)->from, to, kind == raft::MessageKind::kSnapshot,
               message);
  }

 private:
  Wire& wire_;
};

}  // namespace rqlite::replica
