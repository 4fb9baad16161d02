// How a node stops, and what Drain asks of it.
#include <chrono>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

#include "api/http/admin/status.h"
#include "cluster/membership/leaver.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "rqlited/node.h"
#include "rqlited/start/announcements.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;

// Time to tell clients that another node did not answer.
constexpr auto kLastResponseTimeout = 500ms;
constexpr auto kFirstCommitTimeout = 500ms;

// systemd kills a service 90 s into its stop, whatever the operator has allowed the node. So the
// node asks for those 90 s on top of the two waits that the operator can set.
void ask_for_stop_time(Nanos for_queue, Nanos for_storage) {
  const auto micros = [](Nanos time) { return std::chrono::ceil<std::chrono::microseconds>(time); };
  const std::chrono::microseconds total = micros(for_queue) + micros(for_storage) + 90s;
  notify_service_manager("EXTEND_TIMEOUT_USEC=" + std::to_string(total.count()));
}

}  // namespace

bool Node::stop(bool leaves) {
  if (leaves) {
    const auto backups = restore_.backup_report();
    ask_for_stop_time(options_.queue_drain_timeout, backups && backups->config.backup_at_stop
                                                        ? backups->config.stop_timeout
                                                        : 0s);
  }
  return stop({.queue_timeout = options_.queue_drain_timeout,
               .leaves = leaves && options_.raft_cluster_remove_shutdown,
               .must_leave = has_started_,
               .transfers_leadership = options_.raft_shutdown_stepdown},
              /*completes_archive=*/true);
}

void Node::stop_for_other_release() {
  // The log names each queued request that is at risk.
  stop({.queue_timeout = 0s, .request_timeout = 0s}, /*completes_archive=*/false);
}

void Node::fail_hard(const Status& why) {
  log("rqlited", "this node cannot continue, so it exits: {}", why.text());
  std::_Exit(1);
}

void Node::step_down_without_storage() {
  if (restore_.should_step_down()) cluster_->members().hand_over("", [](const Status&) {});
}

bool Node::resumes_after_handover() {
  const Result<bool> resumes = restore_.resumes();
  if (!resumes.ok()) fail_hard(resumes.error());
  if (!*resumes) return false;
  // All writes are archived, and the other members may have stopped already.
  stop({.queue_timeout = 0s, .request_timeout = 0s}, /*completes_archive=*/false);
  return true;
}

bool Node::stop(const Drain::Options& options, bool completes_archive) {
  if (std::exchange(has_stopped_, true)) return true;
  voter_poll_.enter(VoterPoll::Phase::kDrains);
  Drain::Archive* const archive = completes_archive ? restore_.begin_stop() : nullptr;
  Pause sleeper(clock_);
  // Without a queue, the node has accepted no request.
  const bool is_complete = !queue_ || Drain(*this, archive, clock_, sleeper, options).run();
  // Before the services that it uses.
  const bool has_left_nothing = restore_.end_stop(is_complete, has_cluster_);
  teardown_.run();
  exported_.send_last();
  return is_complete && has_left_nothing;
}

bool Node::leads() { return store_->member().is_leader(); }

bool Node::has_leader() { return store_->member().has_leader(); }

bool Node::is_member() {
  return store_->member().membership().contains(store_->member().raft_id());
}

bool Node::has_other_voters() { return store_->member().membership().voters() > 1; }

bool Node::votes() {
  const replica::Membership membership = store_->member().membership();
  const replica::Membership::Entry* const self = membership.find(store_->member().raft_id());
  return self != nullptr && self->votes;
}

Drain::OtherVoters Node::ask_other_voters() { return voter_poll_.ask(*cluster_, *store_); }

Drain::Queued Node::drain_queue(Nanos timeout) {
  jobs_.stop();
  history_.cancel_jobs();
  store_->begin_stop();
  const queue::WriteQueue::Left left = queue_->drain(timeout);
  say_what_is_left(left);
  if (!left.nothing()) return Drain::Queued::kAtRisk;
  return left.spooled.count() > 0 ? Drain::Queued::kSpooled : Drain::Queued::kStored;
}

void Node::drain_clients(Nanos timeout) {
  services_->live_queries.stop();
  api_->close();
  services_->transactions.host().close();  // commits that are under way go on
  cluster_->leader_proxy().end_after(timeout);
  const TimePoint deadline = clock_.now() + timeout + kLastResponseTimeout;
  server_->stop(timeout + kLastResponseTimeout);
  api_->node().websockets().await_closed(deadline - clock_.now());
  if (samples_) samples_->stop();   // it makes such work
  api_->node().finish_disk_work();  // it refers to the server
  voter_poll_.enter(VoterPoll::Phase::kDrained);
  profiles_.write([this] { return http::metrics_text(api_->node()); });
}

bool Node::leave() {
  if (!is_member()) {
    log("rqlited", "this node is not a member of a cluster, so there is none to leave");
    return true;
  }
  log("rqlited", "initiating removal of this node from cluster before shutdown");
  Result<net::HeaderFields> credentials = join_login(options_);
  Status status = credentials.status();
  if (status.ok()) {
    net::HeaderFields headers = cluster_->headers();
    for (auto& field : *credentials) headers.push_back(std::move(field));
    status = membership::leave_cluster(store_->member(), cluster_->members(), cluster_->client(),
                                       headers, clock_);
  }
  if (!status.ok()) {
    // The operator must now make sure that the cluster does not wait for this node.
    log("rqlited", "failed to remove this node from cluster before shutdown: {}", status.text());
    has_failed_to_leave_ = true;
    return false;
  }
  log("rqlited", "removed this node successfully from cluster before shutdown");
  return true;
}

void Node::transfer_leadership() {
  log("store", "stepping down as Leader before shutdown");
  const Awaited<Status> transferred;
  const raft::Index last = store_->consensus().status().last;
  cluster_->members().hand_over("", transferred.taker());
  // The first choice may have just stopped. That attempt takes one timeout, and the next follows.
  const std::optional<Status> outcome = transferred.wait_for(2 * election_timeout(options_));
  if (!outcome || !outcome->ok()) return;
  // If another voter is down, the new leader needs this node to commit its first entry.
  const TimePoint deadline = later(clock_.now(), kFirstCommitTimeout);
  Pause pause(clock_);
  while (store_->consensus().status().commit <= last && clock_.now() < deadline) {
    (void)pause.sleep(1ms);
  }
}

}  // namespace rqlite::rqlited
