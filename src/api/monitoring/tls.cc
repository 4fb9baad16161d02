#include "api/monitoring/subsystems.h"

namespace rqlite::monitoring {

void add_tls_status(JsonTree& tree, const net::TlsContext* tls) {
  tree["enabled"] = tls != nullptr ? "true" : "false";
  if (tls == nullptr) return;
  const net::TlsContext::Options& options = tls->options();
  tree["ca_file"] = options.ca_file;
  tree["cert_file"] = options.certificate_file;
  tree["client_auth"] = options.verify_client ? "RequireAndVerifyClientCert" : "NoClientCert";
  tree["key_file"] = options.key_file;
  tree["next_protos"] = JsonTree::array({"http/1.1"});
}

void add_tls_metrics(MetricsText& text, const std::string& prefix, const std::string& who,
                     const net::TlsContext& tls) {
  const net::TlsContext::Report report = tls.report();
  text.counter(prefix + "tls_handshakes_total", "TLS handshakes that " + who + " have begun.",
               report.sessions);
  text.counter(prefix + "tls_failed_handshakes_total", "TLS handshakes that failed.",
               report.failed_handshakes);
  text.counter(prefix + "tls_reloads_total",
               "Times that this node reloaded the certificate from its files.", report.reloads);
  text.counter(prefix + "tls_failed_reloads_total", "Failed attempts to reload the certificate.",
               report.failed_reloads);
  text.gauge(prefix + "tls_certificate_expiry_timestamp_seconds",
             "Unix time at which the certificate expires.", report.expires.time_since_epoch());
}

}  // namespace rqlite::monitoring
