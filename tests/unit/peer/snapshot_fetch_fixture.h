#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/peer/snapshot_fetch.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "peer/snapshot_sender.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/raft/members.h"
#include "storage/raft/message.h"

namespace rqlite::peer {

inline constexpr const char* kAside = "/aside";

// A store that installs every snapshot.
class FakeDestination final : public SnapshotFetch::Destination {
 public:
  FakeDestination() { EXPECT_TRUE(files_.make_directories(kAside).ok()); }

  raft::RaftId raft_id() override { return kSelf; }
  FileSystem& files() override { return files_; }
  std::string new_aside(command::Replacement& file) override {
    file.file = ++numbers_;
    return path_of(file);
  }
  void discard_aside(const command::Replacement& file) override {
    EXPECT_TRUE(files_.remove(path_of(file)).ok());
  }
  void install(snapshot::ReceivedSnapshot received, BytesView message,
               std::function<void(bool)> done) override {
    if (const auto during = std::exchange(during_install_, nullptr)) during();
    {
      MutexLock lock(mutex_);
      main_ = *files_.read_file(path_of(*received.file));
      if (received.incoming) incoming_ = *files_.read_file(path_of(*received.incoming));
      message_ = message;
      received_ = std::move(received);
    }
    done(begins_);
  }

  SimFileSystem files_;
  bool begins_ = true;
  std::function<void()> during_install_;  // of the next snapshot

  Mutex mutex_;
  std::optional<snapshot::ReceivedSnapshot> received_ GUARDED_BY(mutex_);
  Bytes main_ GUARDED_BY(mutex_);
  Bytes incoming_ GUARDED_BY(mutex_);
  Bytes message_ GUARDED_BY(mutex_);

 private:
  static std::string path_of(const command::Replacement& file) {
    return std::string(kAside) + "/" + std::to_string(file.file);
  }

  std::uint64_t numbers_ = 0;
};

class SnapshotFetchTest : public testing::Test {
 protected:
  ~SnapshotFetchTest() override {
    if (fetch_) fetch_->close();
    client_.close();
  }

  SnapshotFetch& fetch() {
    if (!fetch_) fetch_ = std::make_unique<SnapshotFetch>(to_, client_, clock_, options_);
    return *fetch_;
  }
  static Bytes announcement() {
    return raft::snapshot_message(
        kSender, kSelf, raft::Term(3),
        {raft::Index(90), raft::Term(3), raft::encode_members({{kSelf, kSender}, {}}), ""});
  }
  void begin(const SnapshotSender& from, Bytes message = announcement()) {
    fetch().begin(from.contact(), std::move(message));
  }
  // Blocks until the fetch pauses before a retry, then ends the pause.
  void rest() { rest(options_.try_again); }
  void rest(Nanos time) {
    clock_.await_sleeper(clock_.now() + time);
    clock_.advance(time);
  }
  // What the sender is told of a failed fetch, after a pause.
  std::string failure_told() {
    rest(options_.pause_after_failure);
    return sender_.outcome();
  }
  Bytes main() {
    MutexLock lock(to_.mutex_);
    return to_.main_;
  }
  std::vector<std::string> left_aside() { return *to_.files_.list(kAside); }
  // The paths of all requests except those for parts.
  std::vector<std::string> asked() {
    std::vector<std::string> paths;
    for (const PeerStandIn::Asked& each : sender_.asked()) {
      const std::string path = each.target.substr(0, each.target.find('?'));
      if (path != kPartPath) paths.push_back(each.method + " " + path);
    }
    return paths;
  }
  // Puts a journal with these records into the snapshot.
  void keep(const std::vector<std::string>& records) {
    SimFileSystem disk;
    ASSERT_TRUE(disk.make_directories("/raft").ok());
    auto journal = *dedup::OutcomeJournal::open(disk, "/raft", {}, [](dedup::OutcomeRecord) {});
    std::vector<dedup::OutcomeRecord> kept;
    for (const std::string& each : records) kept.push_back(std::make_shared<const Bytes>(each));
    ASSERT_TRUE(journal->append(kept).ok());
    sender_.keeps(*disk.read_file(dedup::OutcomeJournal::file_of("/raft", journal->extent())),
                  journal->extent().checksum);
  }
  std::vector<std::string> kept() {
    MutexLock lock(to_.mutex_);
    std::vector<std::string> texts;
    for (const dedup::OutcomeRecord& each : to_.received_->kept) texts.push_back(*each);
    return texts;
  }

  FakeClock clock_;
  SnapshotFetch::Options options_;
  FakeDestination to_;
  net::Client client_{net::Client::Options()};
  SnapshotSender sender_{kSender};
  std::unique_ptr<SnapshotFetch> fetch_;
};

}  // namespace rqlite::peer
