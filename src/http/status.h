#pragma once

#include <memory>
#include <string>

#include "discovery/address_lookup.h"
#include "http/local_node.h"
#include "http/metrics.h"
#include "json/json_writer.h"
#include "net/message.h"
#include "net/tls_context.h"

namespace rqlite::http {

// Fills the member `http.tls` of `/status`. `tls` is null without TLS.
void add_tls_status(json::JsonTree& tree, const net::TlsContext* tls);

// Adds the TLS metrics of a port, with names that begin with `prefix`. `who` names the other side
// in the help texts: "clients".
void add_tls_metrics(MetricsText& text, const std::string& prefix, const std::string& who,
                     const net::TlsContext& tls);

// "cert c.pem, key k.pem, CA cert ca.pem, mutual TLS enabled, required client CN "x"": for the log.
std::string describe(const net::TlsContext::Options& options);

// The section `disco` of `/status`.
json::JsonTree disco_status(const discovery::DiscoReport& report);

// GET /status: the state of the node, as one JSON object with sorted keys.
void status(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /readyz: whether the node can serve, with one line for each part that can, up to the first
// that cannot.
void readiness(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
