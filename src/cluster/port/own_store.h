#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/forwarding/leader_batch_sink.h"
#include "cluster/membership/membership_changer.h"
#include "cluster/peer/snapshot_fetch.h"
#include "cluster/peer/snapshot_source.h"
#include "cluster/port/own_pass.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/inbox.h"
#include "storage/replica/store.h"
#include "storage/replica/store_report.h"
#include "storage/replica/write.h"
#include "storage/snapshot/set_aside.h"

namespace rqlite::port {

// Adapts this node's store to the interfaces of this folder's classes. Each sees only what it
// needs.
//
// Thread-safe.
class OwnStore final : public membership::MembershipLog,
                       public peer::SnapshotSource::Content,
                       public peer::SnapshotFetch::Destination,
                       public forwarding::LeaderBatchSink::Log {
 public:
  // `store` and `pass` must outlive it; `version` is that of this program.
  OwnStore(replica::Store& store, OwnPass& pass, std::string version, command::Release release,
           std::function<bool()> delays_later_release)
      : store_(store),
        pass_(pass),
        version_(std::move(version)),
        release_(std::move(release)),
        delays_later_release_(std::move(delays_later_release)) {}

  raft::RaftId raft_id() override { return store_.member().raft_id(); }
  replica::WriterLoad writer_load(TimePoint now) override { return store_.writer_load(now); }
  std::string pass() override { return pass_.text(); }
  std::optional<replica::Leader> leader() override { return store_.member().leader(); }
  std::optional<replica::Leader> heir() override { return store_.member().heir(); }
  void pass_over(raft::RaftId heir) override { store_.member().pass_over(heir); }
  FileSystem& files() override { return store_.directory().files(); }

  replica::Membership membership() override { return store_.member().membership(); }
  bool was_member(raft::RaftId id) override { return store_.view().was_member(id); }
  raft::Core::Status raft_status() override { return store_.report().raft; }
  std::function<bool()> change_members(raft::ChangeKind kind,
                                       const replica::MembershipChange& change,
                                       Done done) override {
    return store_.member().change_members(kind, change, std::move(done));
  }
  void matches(std::vector<raft::RaftId> members,
               std::function<void(const replica::Consensus::Matches&)> then) override {
    store_.consensus().matches(std::move(members), std::move(then));
  }
  void confirm(std::unique_ptr<raft::Read> read) override {
    std::vector<std::unique_ptr<raft::Read>> reads;
    reads.push_back(std::move(read));
    store_.consensus().read(std::move(reads));
  }
  void when_applied(raft::Index index, Nanos timeout, Done then) override {
    store_.database().when_readable(index, timeout, std::move(then));
  }
  void transfer(raft::RaftId to) override { store_.consensus().transfer(to); }
  void leaves_as_leader() override { store_.view().leaves_as_leader(); }
  command::Release release() override {
    command::Release release = release_;
    release.level = store_.member().level();
    if (release.level_max > command::kLevelMax && store_.member().is_leader() &&
        delays_later_release_()) {
      release.level_max = command::kLevelMax;
    }
    return release;
  }
  bool has_secret() override { return store_.view().has_secret(); }
  void raise_level(std::uint32_t level) override {
    // If the entry is lost, the leader tries again later.
    store_.member().raise_level(level, version_, replica::on_done([](const Status&) {}));
  }

  void put_barrier(Done done) override {
    store_.database().write({}, replica::on_done(std::move(done)));
  }

  void freeze(Nanos patience, snapshot::FreezeCallback done) override {
    store_.directory().freeze(patience, snapshot::MainFileReader::kMember, std::move(done));
  }
  Result<std::unique_ptr<File>> open_journal(const dedup::OutcomeJournal::Extent& extent) override {
    return store_.directory().files().open(
        dedup::OutcomeJournal::file_of(store_.paths().raft(), extent), FileSystem::Open::kReadOnly);
  }
  Result<std::size_t> read_incoming(std::uint64_t file, std::uint64_t offset, char* to,
                                    std::size_t size) override {
    return store_.set_aside().read(file, offset, to, size);
  }
  void keep_log_after(raft::RaftId to, raft::Index index) override {
    store_.consensus().keep_log_after(to, index);
  }
  void report_snapshot(raft::RaftId to, bool arrived) override {
    store_.consensus().report_snapshot(to, arrived);
  }

  bool is_member(raft::RaftId id) override { return store_.member().membership().contains(id); }
  bool is_damaged() override { return store_.member().is_damaged(); }
  std::string name_of(raft::RaftId id) override {
    const replica::Membership membership = store_.member().membership();
    const replica::Membership::Entry* entry = membership.find(id);
    if (entry == nullptr) return "a node that is no member";
    return "node " + entry->member.node_id + " at " + entry->member.raft_address;
  }

  std::string new_aside(command::Replacement& file) override {
    return store_.set_aside().reserve(file);
  }
  void discard_aside(const command::Replacement& file) override {
    store_.set_aside().settled(file.file);
  }
  void install(snapshot::ReceivedSnapshot received, BytesView message,
               std::function<void(bool)> done) override {
    store_.inbox().install(std::move(received), message, std::move(done));
  }

  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override {
    store_.database().write(std::move(batch), place, std::move(callback));
  }
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override {
    store_.database().confirm(index, std::move(callback));
  }
  void listen(replica::BatchListener* listener) override { store_.listen(listener); }

 private:
  replica::Store& store_;
  OwnPass& pass_;
  const std::string version_;
  const command::Release release_;
  const std::function<bool()> delays_later_release_;
};

}  // namespace rqlite::port
