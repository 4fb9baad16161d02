#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "common/json/json_tree.h"
#include "rqlited/flags/options.h"
#include "services/cdc/changes_of_members.h"
#include "services/cdc/service.h"
#include "storage/replica/members/membership.h"
#include "storage/replica/store.h"

namespace rqlite::port {
class Cluster;
}  // namespace rqlite::port

namespace rqlite::rqlited {

// -cdc-config. Without it, a voter only warns if its cluster captures changes.
//
// Threads: the main thread, except that add_to() and set_leads() may run on any.
class CapturedChanges {
 public:
  // Reads the settings, and opens the queue of changes. The arguments must outlive *this. The error
  // is fatal.
  Status open(const Options& options, const Clock& clock);
  // Sends the changes on, and adds the routes for other members. The store and the cluster must
  // exist until stop().
  void start(replica::Store& store, port::Cluster& cluster, peer::Routes& routes);
  void stop();
  // Has the store report the rows that clients change.
  void feed_from(replica::Store::Options& store);
  // Null without -cdc-config.
  [[nodiscard]] cdc::Service* service() { return service_.get(); }
  void set_leads(bool leads);
  // On the apply thread.
  void on_members(const std::string& cluster_id, const replica::Membership& members,
                  raft::RaftId self);

  // For /status, /metrics and /debug/vars.
  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::MetricsText& text) const;
  void add_to(monitoring::CounterMaps& maps) const;

 private:
  void warn_if_uncaptured();

  cdc::Config config_;
  std::unique_ptr<cdc::ChangesOfMembers> members_;  // from start() to stop()
  std::unique_ptr<cdc::Service> service_;           // null: no change data capture
  std::vector<raft::RaftId> voters_;                // used by on_members()

  // For the warning.
  std::atomic<bool> leader_captures_{false};
  std::atomic<bool> votes_{false};
  std::atomic<bool> leads_{false};
  std::atomic<bool> has_warned_{false};
};

}  // namespace rqlite::rqlited
