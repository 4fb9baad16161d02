#include "api/http/api.h"

#include <string_view>
#include <utility>

#include "api/hrana/endpoint.h"
#include "api/http/activity.h"
#include "api/http/admin/member_commands.h"
#include "api/http/checked_headers.h"
#include "api/http/content_encoding.h"
#include "api/http/libsql/libsql.h"
#include "api/http/made_headers.h"
#include "api/http/mcp/mcp.h"
#include "api/http/request_options.h"
#include "api/http/routes.h"
#include "api/http/routing/after_index.h"
#include "api/http/routing/pending_request.h"
#include "api/http/routing/read_level.h"
#include "api/http/sql/watch.h"
#include "api/mcp/protocol.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/net/server.h"
#include "services/requests/requests.h"
#include "storage/command/level.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::http {

namespace {

using Body = Traits::Body;

command::User user_for(const auth::Identity& identity) {
  return {identity.name, identity.limits,
          std::chrono::ceil<std::chrono::milliseconds>(identity.time_limit)};
}

}  // namespace

// What a refusal must know of its request.
struct Api::Caller {
  Caller(const net::Request& request, const auth::Decision& decision, const OriginPolicy& origins)
      : method(request.method),
        is_forwarded(request.is_forwarded),
        is_console(!decision.is_allowed() && !request.headers->values("X-Rqlite-Console").empty()),
        is_any_page(!request.is_forwarded && origins.is_of_any_page(request)),
        has_own_login(is_any_page && has_login_of_page(*request.headers)) {}

  // Whether it is a web page that only `*` admits, and that has proved no user itself. `identity`
  // may be null.
  [[nodiscard]] bool is_unknown_page(const auth::Identity* identity) const {
    const bool is_proved =
        identity != nullptr && (!identity->name.empty() || !identity->token_fingerprint.empty());
    return is_any_page && !(has_own_login && is_proved);
  }
  // Such a page may only read. libSQL's and MCP's routes decide that for each statement or tool.
  [[nodiscard]] bool is_barred_from(const Route& route, const auth::Decision& decision) const {
    using enum auth::Permission;
    if (!is_unknown_page(decision.identity.get()) || method == "GET" || method == "HEAD")
      return false;
    return method != "POST" || !route.needed.permissions.without({kQuery, kHistory}).empty();
  }

  std::string method;
  bool is_forwarded;
  bool is_console;  // known only if the request may be refused
  bool is_any_page;
  bool has_own_login;  // known only for any page
};

std::optional<net::Response> Api::find_route(net::Request& request, const Route*& route) const {
  const bool is_mcp = request.path == kMcpPath;
  if (request.method == "OPTIONS") {
    net::Response preflight = net::Response::bare(200);
    if (is_mcp) {
      preflight.headers.emplace_back("Access-Control-Allow-Headers", mcp::kProtocolHeaders);
    }
    return preflight;
  }
  // The node that forwards a request has already checked its origin and its namespace.
  if (!request.is_forwarded) {
    for (const std::string_view name : request.headers->values("X-Namespace")) {
      if (name == node_.options().database) continue;
      // Without the node's name, because the client is not authenticated yet.
      return net::Response::text(404,
                                 "this node does not hold the namespace in X-Namespace: it has one "
                                 "database, which its flag -database names");
    }
    if (std::optional<std::string> why =
            is_mcp ? origins_.refusal_unless_listed(request) : origins_.refusal(request)) {
      return net::Response::text(403, std::move(*why));
    }
  }
  Result<net::Parameters> parameters = net::Parameters::parse(request.raw_query);
  if (!parameters.ok()) return net::Response::text(400, parameters.error().text());
  request.parameters = std::move(*parameters);
  // In the query too, because release 0.8.0 takes any switch for on if it gets the request.
  if (drop_switches_that_are_off(request.parameters)) {
    request.raw_query = request.parameters.to_query();
  }
  const std::optional<hrana::Endpoint> endpoint = hrana::endpoint_at(request.path);
  const std::string_view path = endpoint ? endpoint->route : std::string_view(request.path);
  for (const Route& each : routes()) {
    if (each.is_prefix ? !path.starts_with(each.path) : path != each.path) continue;
    if (each.traits.takes != nullptr && !each.traits.takes(request)) continue;
    if (const Status status = each.read_target(request); !status.ok()) {
      return net::Response::text(400, status.text());
    }
    route = &each;
    return std::nullopt;
  }
  return net::Response::bare(404);
}

namespace {

std::optional<auth::Login> login_of(const net::Request& request) {
  const std::string_view field = authorization_of(request);
  if (field.empty()) return std::nullopt;
  std::optional<auth::Login> login = auth::parse_basic_auth(field);
  if (!login) login = auth::parse_web_token(field);
  if (!login && (request.path == kMcpPath || hrana::endpoint_at(request.path))) {
    login = auth::parse_bearer_token(field);
  }
  return login;
}

// For a name that a page has pointed here, a browser has no saved login, and the node no
// certificate.
OriginPolicy origin_policy(const LocalNode::Options& options, bool asks_for_credentials) {
  if (asks_for_credentials || options.identity.api_url.starts_with("https:")) {
    return OriginPolicy(options.allowed_origin);
  }
  return OriginPolicy(options.allowed_origin, options.http_address + "," + options.allowed_hosts);
}

}  // namespace

Api::Api(LocalNode::Options options, std::shared_ptr<const auth::Credentials> credentials,
         const Clock& clock, std::shared_ptr<const auth::TokenVerifier> tokens)
    : origins_(origin_policy(options, credentials || tokens)),
      gate_(std::move(credentials), std::move(tokens), clock),
      node_(std::move(options), *this, *this, clock) {}

void Api::close() {
  node_.websockets().stop_receiving();
  gate_.close();
}

void Api::may(const net::Request& request, auth::Needs needs,
              std::function<void(auth::Decision)> then, auth::Gate::Need need) {
  const std::optional<auth::Login> login =
      gate_.asks_for_credentials() ? login_of(request) : std::nullopt;
  auth::Decision decision = gate_.check(request.client, login, needs, need);
  if (!login || decision.verdict != auth::Decision::Verdict::kNeedsHashing) {
    return then(std::move(decision));
  }
  if (!waits(gate_.verify(request.client, *login, needs, then, need))) then({});
}

std::string Api::user_of(const net::Request& request) {
  if (!gate_.asks_for_credentials()) return "";
  const auth::Identity* identity = CheckedHeaders::identity_of(request);
  if (identity != nullptr && !identity->token_fingerprint.empty()) {
    return identity->token_fingerprint;
  }
  const std::optional<auth::Login> login = login_of(request);
  return login && login->token.empty() ? auth::fingerprint_of(*login) : "";
}

std::string Api::name_of(const net::Request& request) {
  if (!gate_.asks_for_credentials()) return "";
  const auth::Identity* identity = CheckedHeaders::identity_of(request);
  if (identity != nullptr && !identity->name.empty()) return identity->name;
  const std::optional<auth::Login> login = login_of(request);
  return login ? login->user : "";
}

command::User Api::sender_of(const net::Request& request) {
  if (!gate_.asks_for_credentials()) return {};
  const auth::Identity* identity = CheckedHeaders::identity_of(request);
  if (identity == nullptr) return {"", sqlite::UserLimits::encode({}, 0)};
  return user_for(*identity);
}

command::User Api::writer_named(std::string_view name) {
  return user_for(gate_.writer_named(name));
}

std::string Api::describe(const net::Request& request) {
  const auth::Identity* identity = CheckedHeaders::identity_of(request);
  Bytes text = "an unnamed client";
  if (identity != nullptr && !identity->name.empty()) {
    append_json_string(text = "user ", identity->name);
  }
  return text + (request.is_forwarded ? " through the node at " : " at ") + request.client;
}

bool Api::only_reads(const net::Request& request) {
  const auth::Identity* identity = CheckedHeaders::identity_of(request);
  if (Caller(request, {}, origins_).is_unknown_page(identity)) return true;
  return identity != nullptr &&
         (!identity->may_write ||
          (identity->is_limited() && !sqlite::UserLimits(identity->limits).allows_writes()));
}

void Api::may_query(const net::Request& request,
                    std::function<void(const Result<net::Request>&)> then) {
  may(request, auth::or_limited({auth::Permission::kQuery}),
      [request, fields = request.headers->keep(),
       then = std::move(then)](const auth::Decision& decision) {
        if (!decision.is_allowed()) return then(invalid("unauthorized"));
        const CheckedHeaders headers(*fields, decision.identity);
        net::Request checked = request;
        checked.headers = &headers;
        then(std::move(checked));
      });
}

void Api::may_write(const net::Request& request, std::function<void(bool)> then) {
  const auth::Identity* identity = CheckedHeaders::identity_of(request);
  if (Caller(request, {}, origins_).is_unknown_page(identity)) return then(false);
  if (identity == nullptr) return then(!gate_.asks_for_credentials());
  if (identity->may_write || !identity->name.empty()) return then(identity->may_write);
  // The user * may query, so the password was not checked. The request has no limits, and so a
  // limited user must not pass here, even if the file has changed.
  may(
      request, {auth::Permission::kExecute},
      [then = std::move(then)](const auth::Decision& decision) { then(decision.is_allowed()); },
      auth::Gate::Need::kOptional);
}

void Api::would_allow(net::Request head, std::function<void(auth::Decision)> then) {
  const Route* route = nullptr;
  if (find_route(head, route)) return then({});
  auto tell = [route, caller = Caller(head, {}, origins_),
               then = std::move(then)](const auth::Decision& decision) {
    then(caller.is_barred_from(*route, decision) ? auth::Decision() : decision);
  };
  may(head, route->needed, std::move(tell), auth::Gate::Need::kOptional);
}

namespace {

// An earlier copy may have been executed, by this node before a restart or by another leader. The
// forwarding node decides whether to retry.
net::Response not_open_to_nodes() { return peer::failure({Code::kUnavailable, "store not open"}); }

// In HTTP, a request without a length has no body. But a sender that has only forgotten the length
// must not get the success of an empty request, which may commit half of its transaction.
bool may_have_unread_body(const net::Request& request) {
  return request.body.empty() && request.method == "POST" && !request.is_forwarded &&
         request.headers->values("Content-Length").empty() &&
         request.headers->values("Transfer-Encoding").empty();
}

// The answer for a request whose password is not checked now; nullopt if it waits for that.
std::optional<net::Response> too_many(auth::HashQueue::Placement outcome) {
  if (waits(outcome)) return std::nullopt;
  net::Response response = retry_later("too many passwords wait to be checked");
  if (outcome == auth::HashQueue::Placement::kClientHasTooMany) response.status = 429;
  return response;
}

}  // namespace

void Api::handle(net::Request request, std::shared_ptr<net::Reply> reply) {
  if (request.is_forwarded && !node_.is_open()) return reply->send(not_open_to_nodes());
  const Route* route = nullptr;
  if (std::optional<net::Response> answer = find_route(request, route)) {
    return reply->send(std::move(*answer));
  }
  if (route->traits.sends_events) reply = reply_for_event_source(std::move(reply));
  const std::optional<auth::Login> login =
      gate_.asks_for_credentials() ? login_of(request) : std::nullopt;
  const auth::Decision decision = gate_.check(request.client, login, route->needed);
  if (!login || decision.verdict != auth::Decision::Verdict::kNeedsHashing) {
    return decided(*route, decision, std::move(request), std::move(reply));
  }
  const auto waiting = make_pending(node_, std::move(request), reply);
  const auth::HashQueue::Placement outcome =
      gate_.verify(waiting->request().client, *login, route->needed,
                   [this, route, waiting, reply](const auth::Decision& verified) {
                     reply->post([this, route, waiting, reply, verified] {
                       decided(*route, verified, std::move(waiting->request()), reply);
                     });
                   });
  if (std::optional<net::Response> answer = too_many(outcome)) reply->send(std::move(*answer));
}

void Api::decided(const Route& route, const auth::Decision& decision, net::Request&& request,
                  std::shared_ptr<net::Reply> reply) {
  if (std::optional<net::Response> answer = judge(route, decision, {request, decision, origins_})) {
    return reply->send(std::move(*answer));
  }
  if (route.traits.body != Body::kOther && may_have_unread_body(request)) {
    return reply->send(net::Response::text(
        411,
        "the request has no Content-Length, so its body was not read and nothing has changed. "
        "If it has no body, send Content-Length: 0, as curl does with -d ''"));
  }
  // A follower must refuse, too, because the previous release as leader would ignore the parameter.
  if (node_.is_open()) {
    const Status level = requests::has_level_for(node_.member(), flags_of(request.parameters));
    if (!level.ok()) return reply->send(retry_later(level.text()));
  }
  const CheckedHeaders headers(*request.headers, decision.identity);
  if (decision.identity) request.headers = &headers;
  if (asks_for_strong(request.parameters) && only_reads(request)) ask_for_linearizable(request);
  const std::string user = route.needed.empty() ? "" : name_of(request);
  // Routes that need no permission ignore their bodies, as every GET does. MCP's limit must
  // hold before any work, and its clients do not compress.
  if (!route.needed.empty() && request.method != "GET" && route.traits.body != Body::kFile &&
      route.path != kMcpPath && !request.headers->values("Content-Encoding").empty()) {
    if (auto refusal = decode_body(request, node_.memory(), cost_of(route, request), reply)) {
      return reply->send(*std::move(refusal));
    }
  }
  if (const Status held = hold_memory(route, request, decision.identity.get(), reply); !held.ok()) {
    return reply->send(refused(RequestOptions(request.parameters, node_.counters()), held));
  }
  if (!request.is_forwarded) {
    if (route.traits.counts_as_writer) node_.activity().note_write(request, user);
    reply = node_.activity().watch(request, user, std::move(reply));
  }
  if (!route.traits.reads || !request.parameters.has("after")) {
    return route.run(node_, user, std::move(request), std::move(reply));
  }
  read_after_index(node_, std::move(request), reply,
                   [this, &route, user, reply](net::Request& same) {
                     route.run(node_, user, std::move(same), reply);
                   });
}

std::optional<RequestCost> Api::cost_of(const Route& route, const net::Request& head) const {
  using enum RequestCost::Form;
  const Body body = route.traits.body;
  if (body == Body::kOther || body == Body::kFile) return std::nullopt;
  if (body == Body::kRows) return node_.cost(kRows, true).with_table_name(head.path.size());
  const bool is_text = head.method == "GET" || (body == Body::kListOrText && has_text_body(head));
  return node_.cost(body == Body::kHrana ? kHrana : is_text ? kSql : kList, route.traits.may_write);
}

Status Api::hold_memory(const Route& route, const net::Request& request,
                        const auth::Identity* identity, std::shared_ptr<net::Reply>& reply) const {
  const BytesView text =
      request.method == "GET" ? request.parameters.text("q", "") : BytesView(request.body);
  const std::size_t limits_bytes = identity == nullptr ? 0 : identity->limits.size();
  if (text.size() + limits_bytes < RequestCost::kSmallBytes) return {};
  const std::optional<RequestCost> cost = cost_of(route, request);
  if (!cost) return {};
  RETURN_IF_ERROR(node_.memory().check(cost->of_size(text.size() + limits_bytes)));
  return node_.memory().admit(cost->of(text) + cost->of_size(limits_bytes), request.body.size(),
                              reply);
}

std::optional<net::Response> Api::refuse_by_size(const Route& route,
                                                 const net::Request& head) const {
  const std::vector<std::string_view> lengths = head.headers->values("Content-Length");
  const std::uint64_t bytes = lengths.empty() ? 0 : to_number(lengths.front()).value_or(0);
  if (route.path == kMcpPath && bytes > mcp::kMessageBytesMax) return mcp::too_large();
  // The server refuses a larger body itself.
  if (bytes < RequestCost::kSmallBytes || bytes > net::ServerLimits().body_bytes_max) {
    return std::nullopt;
  }
  const std::optional<RequestCost> cost = cost_of(route, head);
  const Status fits = cost ? node_.memory().check(cost->of_size(bytes)) : Status();
  return fits.ok() ? std::nullopt : std::optional(net::Response::text(413, fits.text()));
}

std::optional<net::Response> Api::judge(const Route& route, const auth::Decision& decision,
                                        const Caller& caller) {
  const bool allowed = decision.is_allowed();
  if (route.counter) node_.counters().add(*route.counter);
  if (!route.needed.empty()) node_.counters().add(allowed ? Counter::kAuthOk : Counter::kAuthFail);
  if (allowed && !route.allows(caller.method)) return net::Response::bare(405, route.preset_type);
  if (allowed && caller.is_barred_from(route, decision)) {
    return net::Response::text(
        403,
        "under -http-allow-origin '*', a web page may only read: name its origin in that flag, or "
        "let it send a token, or a password with Content-Type: application/json. For the node's "
        "own console, name its host in -http-allow-host");
  }
  if (allowed) return std::nullopt;
  net::Response response = unauthorized(route, decision, caller);
  // A browser answers the server's usual challenge with a dialog, which cannot help here.
  if (response.status == 401 && (decision.has_right_password || !decision.why.empty())) {
    response.headers.emplace_back(net::kChallengeHeader,
                                  decision.why.empty() ? "" : R"(Bearer realm="rqlite")");
  }
  return response;
}

net::Response Api::unauthorized(const Route& route, const auth::Decision& decision,
                                const Caller& caller) {
  if (caller.is_forwarded) {
    const std::string why = "remote " + std::string(route.traits.name) + " not authorized";
    return route.traits.fails_in_json ? json_failure(401, why) : net::Response::text(401, why);
  }
  if (hrana::endpoint_at(route.path)) return libsql_unauthorized(route.path, decision.why);
  if (route.path == kMcpPath) return mcp::unauthorized(decision.why);
  if (!decision.why.empty()) return net::Response::text(401, std::string(decision.why));
  // After any 401, a browser forgets its user's password.
  return net::Response::bare(caller.is_console && decision.has_right_password ? 403 : 401,
                             route.preset_type);
}

void Api::admit(net::Request head, std::function<void(Admission)> then) {
  if (head.is_forwarded && !node_.is_open()) return then({not_open_to_nodes(), nullptr});
  const Route* found = nullptr;
  if (std::optional<net::Response> answer = find_route(head, found))
    return then({std::move(answer), nullptr});
  const Route& route = *found;
  const std::optional<net::Response> too_large = refuse_by_size(route, head);
  const std::optional<auth::Login> login = login_of(head);
  const auth::Decision known = gate_.check(head.client, login, route.needed);
  if (!login || known.verdict != auth::Decision::Verdict::kNeedsHashing) {
    return then(admission(route, known, {head, known, origins_}, too_large));
  }
  auto tell = [this, &route, caller = Caller(head, known, origins_), too_large,
               then](const auth::Decision& decision) {
    then(admission(route, decision, caller, too_large));
  };
  if (std::optional<net::Response> answer =
          too_many(gate_.verify(head.client, *login, route.needed, tell))) {
    if (route.traits.sends_events) answer = for_event_source(*std::move(answer));
    then({std::move(answer), nullptr});
  }
}

net::Handler::Admission Api::admission(const Route& route, const auth::Decision& decision,
                                       const Caller& caller,
                                       std::optional<net::Response> too_large) {
  // handle() counts admitted requests when they are complete.
  if (!decision.is_allowed() || !route.allows(caller.method) ||
      caller.is_barred_from(route, decision)) {
    return {judge(route, decision, caller), nullptr};
  }
  if (too_large) return {std::move(too_large), nullptr};
  return {std::nullopt, route.traits.body == Body::kFile ? node_.new_upload() : nullptr};
}

}  // namespace rqlite::http
