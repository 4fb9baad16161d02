#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "api/auth/gate.h"
#include "api/http/counters.h"
#include "api/http/local_node.h"
#include "api/http/routing/route_parameters.h"
#include "api/http/routing/router.h"
#include "common/net/message.h"

namespace rqlite::http {

// What the API must know of a route besides its permissions.
struct Traits {
  // kList: a JSON list of statements, or the parameter `q` of a GET. kListOrText: also one SQL
  // text.
  enum class Body : std::uint8_t { kOther, kList, kListOrText, kHrana, kRows, kFile };
  Body body = Body::kOther;
  bool may_write = false;             // so other members get copies of its statements
  bool counts_as_writer = false;      // its clients are listed in /status
  std::string_view name = "request";  // in the refusal of a forwarded request
  bool reads = false;                 // returns data of the database, so `after` applies
  // If set, other requests for its path go to a later route.
  bool (*takes)(const net::Request&) = nullptr;
  bool sends_events = false;
  bool fails_in_json = false;
  bool makes_csv = false;  // if the parameter `fmt` or the header Accept asks for it
};

// The first matching route wins. A prefix matches every path that begins with it, but if the route
// guards parameters, more may follow only after a slash at the end of the prefix.
struct Route {
  std::string_view path;
  bool is_prefix;
  std::string_view methods;  // separated by spaces; empty: all
  auth::Needs needed;        // empty: no login is checked or counted
  std::string_view preset_type;
  std::optional<Counter> counter;
  Routing routing;  // here or at the leader?
  RouteParameters parameters = {};
  Traits traits = {};

  [[nodiscard]] bool allows(std::string_view method) const;
  // Refuses a path that only begins with that of the route, then does RouteParameters::read().
  Status read_target(net::Request& request) const;
  // Calls `routing`, and lists a request for the database in /activity while it runs.
  void run(LocalNode& node, const std::string& user, net::Request&& request,
           std::shared_ptr<net::Reply> reply) const;
};

// All routes of the client API.
std::span<const Route> routes();

}  // namespace rqlite::http
