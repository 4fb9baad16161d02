#pragma once

#include <string>

#include "api/http/metrics.h"
#include "common/json/json_tree.h"
#include "common/net/tls_context.h"

namespace rqlite::http {

// Fills the member `http.tls` of `/status`. `tls` is null without TLS.
void add_tls_status(json::JsonTree& tree, const net::TlsContext* tls);

// Adds the TLS metrics of a port, with names that begin with `prefix`. `who` names the other side
// in the help texts: "clients".
void add_tls_metrics(MetricsText& text, const std::string& prefix, const std::string& who,
                     const net::TlsContext& tls);

// "cert c.pem, key k.pem, CA cert ca.pem, mutual TLS enabled, required client CN "x"": for the log.
std::string describe(const net::TlsContext::Options& options);

}  // namespace rqlite::http
