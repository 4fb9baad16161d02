#include "rqlited/start/second_cluster.h"

#include <fmt/format.h>

#include "common/base/advice.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "rqlited/start/leader_news.h"
#include "storage/replica/members/identity.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::rqlited {
namespace {

// Whether clients have stored nothing: a database without tables has one page at most.
bool is_empty(replica::Store& store, queue::WriteQueue& queue) {
  const queue::Report waiting = queue.report();
  if (waiting.depth + waiting.in_flight + waiting.waiting_for_room > 0) return false;
  const Awaited<std::int64_t> pages;
  store.database().on_reader(
      [done = pages.taker()](const Result<execution::ReaderPool::Reader>& reader) {
        std::int64_t count = INT64_MAX;
        if (reader.ok()) {
          for (const auto& [name, value] : sqlite::read_figures(reader->connection()).memory) {
            if (name == "page_count") count = value;
          }
        }
        done(count);
      });
  return pages.get() <= 1;
}

}  // namespace

SecondCluster::State SecondCluster::look(const Options& options, port::Cluster& cluster,
                                         replica::Store& store, queue::WriteQueue& queue,
                                         const std::function<bool()>& stop_is_wanted) {
  if (state_ == State::kAlone) {
    begin_to_end(options, cluster, store, queue, stop_is_wanted);
  } else if (state_ == State::kEnding) {
    finish(options, store, queue);
  }
  return state_;
}

void SecondCluster::begin_to_end(const Options& options, port::Cluster& cluster,
                                 replica::Store& store, queue::WriteQueue& queue,
                                 const std::function<bool()>& stop_is_wanted) {
  const auto claim = cluster.take_claim();
  if (!claim || !store.member().is_leader() || store.member().membership().entries().size() != 1)
    return;
  const LeaderNews news =
      ask_for_leader(cluster.client(), {claim->address}, claim->cluster_id, stop_is_wanted).front();
  if (news == LeaderNews::kNothing) return;
  if (news == LeaderNews::kNone && !is_empty(store, queue)) return;
  member_ = claim->address;
  state_ = State::kEnding;
  cluster.end_writes(fmt::format(
      "the node at {0} counts this node as a member of its cluster, so this node has lost its data "
      "and bootstrapped another cluster. It takes no more writes. To bring it back, save what is "
      "needed of its new data (/db/backup), and start it with an empty data directory and -join "
      "{0}. If the clusters have nothing to do with each other, remove the member at {1} from the "
      "other one, and restart this node. {2}",
      member_, options.raft_adv_addr, kKeepQueueAdvice));
  warn("cluster", "{}", cluster.takes_writes().text());
}

// Writes that were on their way when the node began to refuse them are applied by now, or soon.
void SecondCluster::finish(const Options& options, replica::Store& store,
                           queue::WriteQueue& queue) {
  const replica::Store::Report report = store.report();
  if (report.applied < report.raft.last) return;
  // With -auth, the node would have to send its login to an address that nobody gave it.
  if (options.has_auth() || !is_empty(store, queue)) {
    state_ = State::kKept;
    return;
  }
  const Result<std::string> kept = replica::decide_fresh_start(
      store.directory().files(), store.paths(), store.member().cluster_id());
  if (!kept.ok()) {
    state_ = State::kKept;
    warn("store", "cannot archive the data of the new cluster: {}", kept.error().text());
    return;
  }
  state_ = State::kBack;
  log("cluster", "the new cluster has no data, so this node joins the cluster of the node at {}",
      member_);
}

}  // namespace rqlite::rqlited
