// How a node stops.
#include <chrono>
#include <cstdlib>
#include <utility>

#include "api/http/admin/status.h"
#include "cluster/membership/leaver.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "rqlited/node.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;

// How long a stop waits for requests in progress, and for the last snapshot.
constexpr auto kAnswerPatience = 10s;
constexpr auto kSnapshotPatience = 10s;
// The same for requests if the queue could not be drained: their results may never come.
constexpr auto kLastAnswerPatience = 1s;
// Time to tell clients that another node did not answer.
constexpr auto kLastWordsPatience = 500ms;

}  // namespace

Node::~Node() {
  // Replies pending in the API refer to the server, which is destroyed first.
  if (services_) services_->live_queries.stop();
  if (api_) api_->close();
  // Requests from other nodes use the store.
  close_cluster();
  if (!server_) return;
  server_->stop(kLastAnswerPatience);
  history_.join();
  if (cluster_) cluster_->join();  // its threads wait for the server's threads
  server_->join();
}

void Node::close_cluster() {
  changes_.stop();
  history_.stop();
  if (services_) services_->stop();
  if (cluster_) cluster_->close();
}

bool Node::leave() {
  if (!store_->member().membership().contains(store_->member().raft_id())) {
    log("rqlited", "this node is not a member of a cluster, so there is none to leave");
    return true;
  }
  log("rqlited", "initiating removal of this node from cluster before shutdown");
  Result<net::HeaderFields> login = join_login(options_);
  Status status = login.ok() ? Status() : login.error();
  if (status.ok()) {
    Pause sleeper(clock_);
    membership::Leaver::Options leaving;
    leaving.headers = cluster_->headers();
    for (auto& field : *login) leaving.headers.push_back(std::move(field));
    status = membership::Leaver(store_->member(), cluster_->members(), cluster_->client(), clock_,
                                sleeper, std::move(leaving))
                 .leave();
  }
  if (!status.ok()) {
    // The operator must now make sure that the cluster does not wait for this node.
    log("rqlited", "failed to remove this node from cluster before shutdown: {}", status.text());
    return false;
  }
  log("rqlited", "removed this node successfully from cluster before shutdown");
  return true;
}

void Node::hand_over() {
  if (!store_->member().is_leader() || store_->member().membership().voters() < 2) return;
  log("store", "stepping down as Leader before shutdown");
  const Awaited<Status> handed_over;
  cluster_->members().hand_over("", handed_over.taker());
  (void)handed_over.wait_for(election_timeout(options_));
}

bool Node::stop(bool leaves) {
  backups_.begin_stop(store_ && store_->member().is_leader() &&
                      store_->member().membership().voters() > 1);
  if (!queue_) return true;  // no request was accepted
  history_.cancel_jobs();
  store_->begin_stop();
  // Clients still get responses meanwhile, but the queue refuses new requests.
  const queue::WriteQueue::Left left = queue_->drain(options_.queue_drain_timeout);
  say_what_is_left(left);
  const bool all_stored = left.nothing() && left.spooled.count() == 0;
  services_->live_queries.stop();
  api_->close();
  services_->transactions.host().close();  // commits that are under way go on
  const std::chrono::nanoseconds patience = all_stored ? kAnswerPatience : kLastAnswerPatience;
  cluster_->leader_proxy().end_after(patience);
  const TimePoint deadline = clock_.now() + patience + kLastWordsPatience;
  server_->stop(patience + kLastWordsPatience);
  api_->node().websockets().await_closed(deadline - clock_.now());
  api_->node().finish_disk_work();  // it refers to the server
  profiles_->write([this] { return http::metrics_text(api_->node()); });
  const auto must_archive = [this, has_led = store_->member().is_leader()] {
    if (has_led || store_->member().is_leader()) return true;
    return !store_->member().has_leader() &&
           store_->member().membership().contains(store_->member().raft_id());
  };
  const bool cannot_leave =
      leaves && options_.raft_cluster_remove_shutdown && !leave() && has_started_;
  if (options_.raft_shutdown_stepdown && !cannot_leave) hand_over();
  // Only now, because a leader commits the queued writes of other members until it hands over.
  const bool is_archived = backups_.finish_archive(must_archive, !all_stored);
  backups_.stop();
  if (cannot_leave) std::_Exit(1);
  if (discovery_) discovery_->stop();
  exported_.stop();
  close_cluster();
  store_->close(kSnapshotPatience);
  history_.join();
  // Threads of the cluster and the server use the store; the cluster's wait for the server's.
  cluster_->join();
  server_->join();
  discovery_.reset();  // its thread uses the store
  queue_.reset();
  services_.reset();
  cluster_.reset();
  store_.reset();
  server_.reset();
  exported_.send_last();
  return left.nothing() && is_archived;
}

}  // namespace rqlite::rqlited
