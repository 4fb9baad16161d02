#include "rqlited/captured_changes.h"

#include <utility>

#include "cluster/port/cluster.h"
#include "common/base/log.h"
#include "services/cdc/table_filter.h"
#include "services/undo/commit/staging.h"
#include "storage/replica/store_options.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {

Status CapturedChanges::open(const Options& options, const Clock& clock) {
  if (options.cdc_config.empty()) return {};
  constexpr const char* kFailed = "failed to create CDC Service";
  Result<cdc::Config> config = cdc::read_config(options.cdc_config, posix_file_system());
  if (!config.ok()) return config.error().with_context(kFailed);
  config_ = std::move(*config);
  Result<std::unique_ptr<cdc::Service>> service =
      cdc::Service::open({.config = config_,
                          .directory = snapshot::DatabaseFiles(options.data_directory).changes(),
                          .node_id = options.node_id},
                         posix_file_system(), clock);
  if (!service.ok()) return service.error().with_context(kFailed);
  service_ = std::move(*service);
  return {};
}

void CapturedChanges::start(replica::Store& store, port::Cluster& cluster, peer::Routes& routes) {
  cdc::add_routes(routes, service_.get(), [this] {
    leader_captures_ = true;
    warn_if_uncaptured();
  });
  if (!service_) return;
  members_ = std::make_unique<cdc::ChangesOfMembers>(
      store.member().raft_id(), cluster.client(), [&store] { return store.member().membership(); },
      [&cluster] { return cluster.headers(); });
  service_->start(*members_);
}

void CapturedChanges::stop() {
  if (!members_) return;
  members_->stop();
  service_->stop();
  members_.reset();
}

void CapturedChanges::feed_from(replica::Store::Options& store) {
  if (!service_) return;
  store.changes = &service_->queue();
  store.capture.row_ids_only = config_.row_ids_only;
  store.capture.wants_table = [](std::string_view table) { return !undo::is_staging_name(table); };
  if (config_.table_filter.empty()) return;
  Result<cdc::TableFilter> filter = cdc::TableFilter::compile(config_.table_filter);
  store.capture.wants_table = [filter = std::move(*filter)](std::string_view table) {
    return !undo::is_staging_name(table) && filter.matches(table);
  };
}

void CapturedChanges::set_leads(bool leads) {
  if (service_) return service_->set_leads(leads);
  if (leads_.exchange(leads) || !leads) return;
  has_warned_ = false;  // now the delivery stops
  warn_if_uncaptured();
}

void CapturedChanges::warn_if_uncaptured() {
  if (!leader_captures_ || !votes_ || has_warned_.exchange(true)) return;
  warn("cdc-service",
       "no changes are sent while this node leads: other members capture them, but this voter "
       "runs without -cdc-config. Restart it with that flag");
}

void CapturedChanges::on_members(const std::string& cluster_id, const replica::Membership& members,
                                 raft::RaftId self) {
  if (!service_) {
    const replica::Membership::Entry* own = members.find(self);
    votes_ = own != nullptr && own->votes;
    return warn_if_uncaptured();
  }
  service_->set_cluster_id(cluster_id);
  std::vector<raft::RaftId> voters;
  for (const auto& [id, entry] : members.entries()) {
    if (entry.votes) voters.push_back(id);
  }
  if (voters == voters_) return;
  voters_ = std::move(voters);
  service_->voters_changed();
}

void CapturedChanges::add_to(json::JsonTree& tree) const {
  if (!service_) return;
  const cdc::Service::Report report = service_->report();
  json::JsonTree& cdc = tree["cdc"];
  cdc["node_id"] = report.node_id;
  cdc["dir"] = report.directory;
  cdc["highwater_mark"] = report.delivered;
  cdc["is_leader"] = report.leads;
  cdc["sink"] = report.endpoint;
  cdc["fifo"]["has_next"] = report.length > 0;
  cdc["fifo"]["length"] = report.length;
  if (report.awaited) {
    cdc["awaits_voter"]["from"] = report.awaited->after.next().value();
    cdc["awaits_voter"]["to"] = report.awaited->to.value();
  }
  if (!report.service_id.empty()) cdc["service_id"] = report.service_id;
  for (const char* name : {"enabled", "registered"}) {
    tree["store"]["cdc"][name] = true;
  }
}

void CapturedChanges::add_to(monitoring::MetricsText& text) const {
  if (!service_) return;
  const cdc::Service::Report report = service_->report();
  text.gauge("rqlite_cdc_waiting_requests",
             "Requests needed to deliver the pending changes to the receiver.",
             static_cast<double>(report.length));
  text.gauge("rqlite_cdc_delivered_index",
             "Index of the last Raft log entry whose changes were delivered to the receiver.",
             static_cast<double>(report.delivered));
  for (const auto& [name, count] : report.counters) {
    const std::string_view key = name;
    if (key == "num_events_tx_ok") {
      text.counter("rqlite_cdc_requests_total", "Requests with changes that the receiver accepted.",
                   static_cast<double>(count));
    } else if (key == "num_events_tx_failed") {
      text.counter("rqlite_cdc_failed_requests_total",
                   "Requests with changes that the receiver did not accept.",
                   static_cast<double>(count));
    }
  }
}

void CapturedChanges::add_to(monitoring::CounterMaps& maps) const {
  if (!service_) return;
  for (const auto& [name, count] : service_->report().counters) maps["cdc.service"][name] = count;
}

}  // namespace rqlite::rqlited
