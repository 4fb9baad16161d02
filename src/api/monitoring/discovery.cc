#include "api/monitoring/subsystems.h"
#include "common/json/dates.h"

namespace rqlite::monitoring {

JsonTree disco_status(const discovery::DiscoReport& report) {
  JsonTree tree;
  tree["mode"] = discovery::text_of(report.mode);
  if (discovery::has_key(report.mode)) {
    tree["register_interval"] = report.register_interval.count();
    tree["report_interval"] = report.report_interval.count();
  } else {
    tree["name"] = report.name;
  }
  if (report.mode == discovery::DiscoMode::kDns) tree["port"] = report.port;
  if (report.mode == discovery::DiscoMode::kDnsSrv) {
    tree["service"] = report.service;
    // Clients expect the colon in this name.
    tree["dns_name:"] = report.dns_name;
  }
  if (!report.last_error.empty()) tree["last_error"] = report.last_error;
  if (report.last_contact) {
    tree["last_contact"] = json::date_of_time(*report.last_contact);
  }
  if (!report.last_addresses.empty()) tree["last_addresses"] = list_of(report.last_addresses);
  return tree;
}

}  // namespace rqlite::monitoring
