#include "rqlited/exported_metrics.h"

#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/text.h"
#include "common/json/dates.h"
#include "common/net/header_fields.h"
#include "common/net/parameters.h"
#include "common/net/tls_context.h"
#include "rqlited/version.h"

namespace rqlite::rqlited {

namespace {

constexpr const char* kHeadersVariable = "OTEL_EXPORTER_OTLP_HEADERS";
constexpr const char* kAttributesVariable = "OTEL_RESOURCE_ATTRIBUTES";

// Reads "key=value,key=value", with percent-encoded values. An error quotes nothing, because a
// value may be a secret.
Result<net::HeaderFields> pairs_in(const char* variable) {
  const char* const text = std::getenv(variable);
  net::HeaderFields pairs;
  for (std::string_view rest : split_trimmed(text == nullptr ? "" : text, ',')) {
    if (rest.empty()) continue;
    const bool has_value = rest.contains('=');
    const std::string_view key = trimmed(take_until(rest, '='));
    Result<std::string> value = net::percent_decode(trimmed(rest), /*plus_is_blank=*/false);
    const bool is_pair = has_value && !key.empty() && value.ok();
    const bool is_header = std::string_view(variable) == kHeadersVariable;
    if (!is_pair || (is_header && (!net::is_token(key) || !net::is_field_value(*value)))) {
      return invalid(std::string(variable) + " must be a list such as key=value,other=a%20b");
    }
    pairs.emplace_back(key, *std::move(value));
  }
  return pairs;
}

}  // namespace

Status check_otlp_settings(const Options& options, const Clock& clock) {
  // Without the flag, the variables may be meant for another program.
  if (!options.otlp_endpoint.empty()) {
    RETURN_IF_ERROR(pairs_in(kHeadersVariable).status());
    RETURN_IF_ERROR(pairs_in(kAttributesVariable).status());
  }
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
      otlp::Exporter::Options{
          .endpoint = options_.otlp_endpoint,
          .interval = options_.otlp_metrics_interval,
          .uses_tls = !options_.otlp_insecure,
          .tls = {.ca_file = options_.otlp_ca_cert,
                  .certificate_file = options_.otlp_cert,
                  .key_file = options_.otlp_key,
                  .verify_server = !options_.otlp_no_verify},
          .sender = {options_.node_id, kVersion, created_at_,
                     options_.database == Options().database ? "" : options_.database,
                     *pairs_in(kAttributesVariable)},
          .headers = *pairs_in(kHeadersVariable)},
      std::move(counters), clock_);
  has_started_ = true;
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
  const otlp::Exporter::Report sent = report();
  metrics["exports"] = sent.exports;
  metrics["export_errors"] = sent.errors;
  if (sent.last_success) metrics["last_success"] = json::date_of_time(*sent.last_success);
  if (sent.errors == 0) return;
  metrics["last_error"] = sent.last_error;
  metrics["last_error_time"] = json::date_of_time(sent.last_error_at);
}

void ExportedMetrics::add_to(monitoring::CounterMaps& maps) const {
  const otlp::Exporter::Report sent = report();
  monitoring::put(maps["otlp"], {{"exports", sent.exports}, {"export_errors", sent.errors}});
}

otlp::Exporter::Report ExportedMetrics::report() const {
  return has_started_ ? exporter_->report() : otlp::Exporter::Report();
}

}  // namespace rqlite::rqlited
