#include "rqlited/exported_metrics.h"

#include <utility>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/net/tls_context.h"
#include "rqlited/version.h"

namespace rqlite::rqlited {

Status check_otlp_files(const Options& options, const Clock& clock) {
  const bool has_pair = !options.otlp_cert.empty() && !options.otlp_key.empty();
  if (options.otlp_ca_cert.empty() && !has_pair) return {};
  const net::TlsDialer::Options tls{.certificate_file = has_pair ? options.otlp_cert : "",
                                    .key_file = has_pair ? options.otlp_key : "",
                                    .ca_file = options.otlp_ca_cert,
                                    .server_name = "",
                                    .component = "otlp-metrics"};
  return net::TlsDialer::open(tls, posix_file_system(), clock)
      .status()
      .with_context("cannot use -otlp-ca-cert, -otlp-cert or -otlp-key");
}

ExportedMetrics::ExportedMetrics(const Options& options, const Clock& clock)
    : options_(options), clock_(clock), created_at_(clock.wall_now()) {}

void ExportedMetrics::start(std::function<monitoring::CounterMaps()> counters) {
  if (options_.otlp_endpoint.empty()) return;
  exporter_ = std::make_unique<otlp::Exporter>(
      otlp::Exporter::Options{.endpoint = options_.otlp_endpoint,
                              .interval = options_.otlp_metrics_interval,
                              .uses_tls = !options_.otlp_insecure,
                              .tls = {.ca_file = options_.otlp_ca_cert,
                                      .certificate_file = options_.otlp_cert,
                                      .key_file = options_.otlp_key,
                                      .verify_server = !options_.otlp_no_verify},
                              .sender = {options_.node_id, kVersion, created_at_}},
      std::move(counters), clock_);
  is_running_ = true;
}

void ExportedMetrics::stop() {
  if (!exporter_) return;
  is_running_ = false;
  exporter_->stop();
}

void ExportedMetrics::send_last() {
  if (exporter_) exporter_->send_last();
}

void ExportedMetrics::add_to(json::JsonTree& tree) const {
  if (options_.otlp_endpoint.empty()) return;
  json::JsonTree& metrics = tree["otlp_metrics"];
  metrics["endpoint"] = options_.otlp_endpoint;
  metrics["interval"] = format_duration(options_.otlp_metrics_interval);
  metrics["insecure"] = options_.otlp_insecure;
  metrics["no_verify"] = options_.otlp_no_verify;
  metrics["running"] = is_running_.load();
}

}  // namespace rqlite::rqlited
