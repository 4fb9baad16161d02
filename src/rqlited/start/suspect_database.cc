#include "rqlited/start/suspect_database.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/log.h"
#include "common/base/pause.h"
#include "rqlited/start/announcements.h"
#include "rqlited/start/readiness_wait.h"
#include "rqlited/start/suspicion.h"
#include "services/history/stored_intervals.h"
#include "storage/replica/integrity.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;

// Takes the steps that suspicion::next_step() decides, on the caller's thread.
class SuspectMember {
 public:
  // The arguments must outlive *this.
  SuspectMember(port::Cluster& cluster, scrub::Scrubber& scrubber, const Clock& clock)
      : cluster_(cluster), scrubber_(scrubber), clock_(clock) {}

  Status run(const std::stop_token& stop) {
    const std::stop_callback on_stop(stop, [this] { pause_->stop(); });
    log("store", "this node serves no client until the other members have confirmed its database");
    while (pause_->sleep(kPollEvery)) {
      poll();
      // After the poll: a replacement ends the suspicion before it ends the wait for itself.
      if (member_.is_suspect()) take(suspicion::next_step(state_));
      if (!member_.is_suspect()) return files_.remove(store_.paths().suspect());
    }
    return member_.has_data();
  }

 private:
  using State = suspicion::State;

  static constexpr auto kPollEvery = 100ms;
  static constexpr auto kMetaTimeout = 2s;
  static constexpr auto kAskLeaderAgainAfter = 1s;
  static constexpr auto kCompareAllAgainAfter = 10s;

  void poll() {
    state_.awaits_replacement = store_.integrity().awaits_replacement();
    state_.is_marked = is_marked();
    state_.may_compare = clock_.now() >= next_comparison_;
    leader_ = member_.leader();
    sound_voters_.clear();
    if (!leader_) {
      state_.leader = State::Leader::kNone;
    } else if (!leader_->is_self) {
      state_.leader = is_sound(leader_->member) ? State::Leader::kSound : State::Leader::kUnsound;
    } else {
      state_.leader = State::Leader::kSelf;
      const replica::Membership membership = member_.membership();
      for (const auto& [id, entry] : membership.entries()) {
        if (entry.votes && is_sound(entry.member)) sound_voters_.push_back(entry.member.node_id);
      }
    }
    state_.can_transfer = !std::exchange(has_failed_to_transfer_, false) && !sound_voters_.empty();
  }

  void take(suspicion::Step step) {
    switch (step) {
      case suspicion::Step::kWait:
        return announce_if_stuck();
      case suspicion::Step::kTrust:
        log("store", "this node keeps its database: {}",
            state_.is_marked ? "it equals those of the other members" : "raft/suspect was deleted");
        return store_.integrity().trust();
      case suspicion::Step::kReplace:
        return store_.integrity().replace_suspect();
      case suspicion::Step::kCompareWithLeader:
        return compare_with_leader();
      case suspicion::Step::kCompareAll:
        return compare_all();
      case suspicion::Step::kTransferLeadership:
        has_failed_to_transfer_ = std::ranges::none_of(
            sound_voters_, [this](const std::string& node_id) { return transfer_to(node_id); });
        return;
    }
  }

  // Only a deletion counts, not an error.
  bool is_marked() {
    const Result<bool> exists = files_.exists(store_.paths().suspect());
    return !exists.ok() || *exists;
  }

  bool is_sound(const snapshot::Member& other) {
    const Awaited<Result<peer::NodeMeta>> asked(pause_);
    cluster_.ask_meta(other.raft_address, kMetaTimeout, asked.taker());
    return suspicion::is_sound(asked.wait_until(TimePoint::max()));
  }

  bool transfer_to(const std::string& node_id) {
    const Awaited<Status> transferred(pause_);
    cluster_.members().hand_over(node_id, transferred.taker());
    return transferred.wait_until(TimePoint::max()).value_or(Status()).ok();
  }

  void compare_with_leader() {
    log("store", "this node compares its database with that of node {}", leader_->member.node_id);
    const raft::RaftId asked = member_.leader_id();
    const Result<bool> is_equal = scrubber_.compare_with_leader(leader_->member.raft_address, [&] {
      return pause_->is_stopped() || member_.leader_id() != asked || !is_marked();
    });
    if (is_equal.ok()) {
      state_.data = *is_equal ? State::Data::kEqual : State::Data::kDifferent;
    } else if (!pause_->is_stopped()) {
      log("store", "the comparison has failed: {}", is_equal.error().text());
      state_.failed_comparisons++;
      next_comparison_ = clock_.now() + kAskLeaderAgainAfter;
    }
  }

  void compare_all() {
    log("store", "this node compares the databases of all members");
    const Awaited<Status> compared(pause_);
    scrubber_.compare_all(compared.taker());
    const std::optional<Status> same = compared.wait_until(TimePoint::max());
    if (!same) return;
    if (same->ok()) {
      state_.data = State::Data::kEqual;
      return;
    }
    warn("store",
         "cannot confirm this node's database: {}. If no member gets ready, delete raft/suspect "
         "of the one with the right data",
         same->text());
    next_comparison_ = clock_.now() + kCompareAllAgainAfter;
  }

  // `systemctl start` must return, as in ReadinessWait, or the operator cannot start the next
  // member.
  void announce_if_stuck() {
    const bool downloads = state_.awaits_replacement && state_.leader == State::Leader::kSound;
    if (downloads || clock_.now() < announce_at_) return;
    announce_at_ = TimePoint::max();
    notify_service_manager("READY=1");
  }

  port::Cluster& cluster_;
  scrub::Scrubber& scrubber_;
  const Clock& clock_;
  replica::Store& store_ = *cluster_.store();
  replica::ClusterMember& member_ = store_.member();
  FileSystem& files_ = store_.directory().files();
  const std::shared_ptr<Pause> pause_ = std::make_shared<Pause>(clock_);

  State state_;
  std::optional<replica::Leader> leader_;
  std::vector<std::string> sound_voters_;  // if this node leads
  bool has_failed_to_transfer_ = false;
  TimePoint next_comparison_;
  TimePoint announce_at_ = clock_.now() + ReadinessWait::kWithoutProgressMax;
};

}  // namespace

Result<bool> has_suspect_database(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  if (!replica::has_data(files, paths)) return false;
  const auto record = snapshot::read_snapshot_record(files, paths);
  const auto main = files.open(paths.main(), FileSystem::Open::kReadOnly);
  if (!record || !main.ok()) return false;  // the store says what is wrong
  std::optional<history::MainChecksum> checksum;
  const Status same = record->phase == snapshot::SnapshotRecord::Phase::kComplete
                          ? history::check_main(files, paths, *record, **main, checksum)
                          : Status();
  const Result<bool> is_marked = files.exists(paths.suspect());
  if (!is_marked.ok()) return is_marked.error();
  const bool is_suspect = suspicion::is_suspect({.is_modified = !same.ok(),
                                                 .is_marked = *is_marked,
                                                 .members = record->state.members.size()});
  if (is_suspect && !*is_marked) RETURN_IF_ERROR(files.replace_file(paths.suspect(), {}));
  if (!same.ok() || is_suspect) {
    warn("snapshot",
         "{} was written to after this node's last snapshot, perhaps by another program",
         paths.main());
  }
  return is_suspect;
}

Status clear_suspicion(port::Cluster& cluster, scrub::Scrubber& scrubber, const Clock& clock,
                       const std::stop_token& stop) {
  if (!cluster.store()->options().is_suspect) return {};
  return SuspectMember(cluster, scrubber, clock).run(stop);
}

}  // namespace rqlite::rqlited
