#include "api/http/libsql/libsql.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/auth/login.h"
#include "api/hrana/exchange.h"
#include "api/http/admin/backup.h"
#include "api/http/libsql/libsql_database.h"
#include "api/http/made_headers.h"
#include "api/http/request_options.h"
#include "api/http/routing/router.h"
#include "common/net/watch_client.h"
#include "storage/command/level.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

// Whether the client reaches this node at the address in its field Host. Behind a proxy, the node
// knows neither the scheme nor the path of the client's URL.
bool is_direct(const LocalNode& node, const net::Headers& headers) {
  constexpr std::array<std::string_view, 6> kOfProxies{
      "Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"};
  const auto is_there = [&headers](std::string_view name) { return !headers.values(name).empty(); };
  const std::vector<std::string_view> hosts = headers.values("Host");
  const std::string_view own = node.options().http_address;
  // By default, nginx adds only "Connection: close".
  return hosts.size() == 1 && hosts.front().ends_with(own.substr(own.rfind(':'))) &&
         std::ranges::none_of(kOfProxies, is_there) && !is_there("Connection");
}

// The driver for Go sends its version, and so do the crate for Rust and the clients that are built
// on it. They all replace a connection's stream without telling the program. Empty for others.
std::string_view client_version(const net::Headers& headers) {
  const std::vector<std::string_view> values = headers.values("X-Libsql-Client-Version");
  return values.empty() ? "" : values.front();
}

// It closes a stream only when it takes the connection from its pool, so it sends a baton only for
// a connection that the program has pinned.
bool is_driver_for_go(std::string_view version) { return version.starts_with("libsql-remote-go"); }

// Whether all later streams of a connection use a `base_url`. Rust's transaction() does not. The
// clients for Python never call it, and the one for Node.js has the same version as the crate.
bool follows_base_url(std::string_view version) {
  return version.starts_with("libsql-remote-libsql-python") || is_driver_for_go(version);
}

// As Exchange::base_url.
std::string base_url_for(LocalNode& node, const net::Request& request,
                         const hrana::Endpoint& endpoint) {
  if (!follows_base_url(client_version(*request.headers)) || !is_direct(node, *request.headers)) {
    return "";
  }
  std::string url = node.options().identity.api_url.starts_with("https:") ? "https://" : "http://";
  url += request.headers->values("Host").front();
  return endpoint.level.empty() ? url : url.append("/level-").append(endpoint.level);
}

net::Response libsql_failure(std::string_view path, int status, hrana::Error error) {
  return hrana::response_of({status, std::move(error)},
                            hrana::endpoint_at(path)->form().value_or(hrana::Form::kPipeline));
}

}  // namespace

net::Response libsql_unauthorized(std::string_view path, std::string_view why) {
  hrana::Error error = hrana::unauthorized();
  if (path == "/dump") error.message = "the token must be user:password of a user who may back up";
  if (!why.empty()) error.message = why;
  return libsql_failure(path, 401, std::move(error));
}

void libsql(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (const Status status = check_libsql_headers(*request.headers); !status.ok()) {
    return reply->send(libsql_failure(request.path, 400, hrana::protocol_error(status.text())));
  }
  if (const Status serves = serves_libsql(node); !serves.ok()) {
    return reply->send(libsql_failure(request.path, 503, hrana::error_of(serves)));
  }
  const hrana::Endpoint endpoint = *hrana::endpoint_at(request.path);
  const auto database = std::make_shared<ClusterDatabase>(node, reply, net::watch_client(*reply));
  hrana::Client client = libsql_client(node, request, endpoint);
  const std::string_view version = client_version(*request.headers);
  if (!version.empty()) client.pragma_scope = hrana::PragmaScope::kRequest;
  if (endpoint.form() == hrana::Form::kCursor) database->let_stream(request, client.level);
  const auto exchange = std::make_shared<hrana::Exchange>(
      hrana::Exchange{std::move(request.body), *endpoint.form(), endpoint.foreign_keys,
                      base_url_for(node, request, endpoint), is_driver_for_go(version)});
  node.users().may_write(request, [reply, database, client, exchange](bool may_write) {
    reply->post([reply, database, client = client, exchange, may_write]() mutable {
      client.may_write = may_write;
      hrana::answer(database, std::move(client), std::move(*exchange),
                    [reply](net::Response response) { reply->send(std::move(response)); });
    });
  });
}

// It becomes a request for /db/backup, which a leader of any release answers.
void libsql_dump(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (request.parameters.text("preserve_row_ids", "false") != "false") {
    return reply->send(net::Response::text(
        400, "a dump keeps only the rowids that are an INTEGER PRIMARY KEY: /db/backup keeps all"));
  }
  const MadeHeaders headers(auth::bearer_as_basic(authorization_of(request)));
  request.headers = &headers;
  request.path = "/db/backup";
  request.raw_query = "fmt=sql";
  request.parameters = *net::Parameters::parse(request.raw_query);
  static const Routing kAsBackup = routed(Policy::kRead, backup_operation());
  kAsBackup(node, std::move(request), std::move(reply));
}

void libsql_version(LocalNode& node, net::Request /*request*/, std::shared_ptr<net::Reply> reply) {
  reply->send(
      net::Response::text(200, "rqlited " + node.options().identity.version + " (Hrana 3)"));
}

void libsql_probe(LocalNode& node, net::Request, std::shared_ptr<net::Reply> reply) {
  reply->send(node.is_open() ? net::Response::bare(200) : not_open_yet());
}

}  // namespace rqlite::http
