#include "api/monitoring/subsystems.h"
#include "common/json/dates.h"

namespace rqlite::monitoring {

JsonTree disco_status(const discovery::DiscoReport& report) {
  JsonTree tree;
  tree["mode"] = JsonTree::text(discovery::text_of(report.mode));
  if (discovery::has_key(report.mode)) {
    tree["register_interval"] = JsonTree::integer(report.register_interval.count());
    tree["report_interval"] = JsonTree::integer(report.report_interval.count());
  } else {
    tree["name"] = JsonTree::text(report.name);
  }
  if (report.mode == discovery::DiscoMode::kDns) tree["port"] = JsonTree::number(report.port);
  if (report.mode == discovery::DiscoMode::kDnsSrv) {
    tree["service"] = JsonTree::text(report.service);
    // Clients expect the colon in this name.
    tree["dns_name:"] = JsonTree::text(report.dns_name);
  }
  if (!report.last_error.empty()) tree["last_error"] = JsonTree::text(report.last_error);
  if (report.last_contact) {
    tree["last_contact"] = JsonTree::text(json::date_of_time(*report.last_contact));
  }
  if (!report.last_addresses.empty()) tree["last_addresses"] = list_of(report.last_addresses);
  return tree;
}

}  // namespace rqlite::monitoring
