#include "api/http/origin_policy.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "common/base/text.h"
#include "common/net/host_port.h"

namespace rqlite::http {

namespace {

using Values = std::vector<std::string_view>;

// `authority`, a host with or without a port, in lower case and without the default port of
// `scheme`.
std::string normalized(std::string_view scheme, std::string_view authority) {
  const std::string_view preset = equal_ignoring_case(scheme, "https") ? ":443" : ":80";
  if (authority.ends_with(preset)) authority.remove_suffix(preset.size());
  return to_lower(authority);
}

// Whether the page of `origin` came from the server that the request is for. The scheme may differ:
// a proxy may terminate TLS.
bool is_own(std::string_view origin, const net::Headers& headers) {
  const std::size_t end = origin.find("://");
  if (end == std::string_view::npos) return false;  // "null": the page hides its origin
  const std::string_view scheme = origin.substr(0, end);
  const std::string page = normalized(scheme, origin.substr(end + 3));
  // A proxy may use another host name than the browser, and passes on the browser's in
  // X-Forwarded-Host. Pages of other origins cannot set that field without a preflight request.
  for (const char* name : {"Host", "X-Forwarded-Host"}) {
    const Values values = headers.values(name);
    if (values.empty()) continue;
    const std::string_view first = values.front().substr(0, values.front().find(','));
    if (normalized(scheme, trimmed(first)) == page) return true;
  }
  return false;
}

// Whether the user followed a link, so that the response becomes a page of its own.
bool is_link(const net::Request& request) {
  return request.method == "GET" &&
         std::ranges::count(request.headers->values("Sec-Fetch-Mode"), "navigate") > 0 &&
         std::ranges::count(request.headers->values("Sec-Fetch-Dest"), "document") > 0;
}

// Whether `text` is a scheme and a host, perhaps with a port.
bool is_origin(std::string_view text) {
  const std::size_t end = text.find("://");
  if (end == 0 || end == std::string_view::npos) return false;
  return text.size() > end + 3 && text.find_first_of("* \t") == std::string_view::npos &&
         text.find_first_of("/?#@", end + 3) == std::string_view::npos;
}

// A host with or without its port, which is 80 then. The name is empty if `authority` is invalid.
net::HostPort host_in(std::string_view authority) {
  const std::string text = to_lower(authority);
  Result<net::HostPort> parsed = net::HostPort::parse(text);
  if (!parsed.ok()) parsed = net::HostPort::parse(text + ":80");
  return parsed.ok() ? *parsed : net::HostPort();
}

// No attacker can register such a name.
bool is_ip_address(std::string_view host) {
  return host.find(':') != std::string_view::npos ||
         host.find_first_not_of("0123456789.") == std::string_view::npos;
}

bool is_localhost(std::string_view host) {
  return host == "localhost" || host.ends_with(".localhost");
}

// A browser sends Origin with every request, except for a GET to the page's own origin. Firefox
// lets a page set the User-Agent, but always adds the language. So do Node.js and Deno, each with a
// field that no page can set: over plain HTTP, no browser offers Brotli.
bool is_of_browser(const net::Request& request) {
  const auto has = [&](std::string_view name) { return !request.headers->values(name).empty(); };
  if (has("Origin")) return true;
  if (request.method != "GET" && request.method != "HEAD") return false;
  const Values agents = request.headers->values("User-Agent");
  const Values encodings = request.headers->values("Accept-Encoding");
  const bool offers_brotli = !encodings.empty() && encodings.front().contains("br");
  return (!agents.empty() && agents.front().starts_with("Mozilla/") &&
          agents.front().find("PowerShell/") == std::string_view::npos) ||
         (has("Accept-Language") && !has("Sec-Fetch-Mode") && !offers_brotli);
}

// Whether DNS rebinding may have brought the request here, and its page would gain by it.
//
// A browser sends Sec-Fetch-Site only to localhost, or over HTTPS, where a proxy has shown a
// certificate for the name. A WebSocket lacks that field, but a page with HTTPS can open only a
// secure one. Health checks return no data, and some load balancers look like browsers.
bool may_be_rebound(const net::Request& request) {
  const Values origins = request.headers->values("Origin");
  const bool is_secure = !request.headers->values("Sec-Fetch-Site").empty() ||
                         (origins.size() == 1 && starts_ignoring_case(origins.front(), "https://"));
  return is_of_browser(request) && !is_secure && request.path != "/readyz" &&
         request.path != "/health";
}

std::string refusal_of_page(const Values& origins, const net::Request& request) {
  std::string text = "a web page of ";
  text += origins.empty() ? "another origin" : origins.front();
  text += " sent this request";
  const Values hosts = request.headers->values("Host");
  if (!hosts.empty()) text.append(" to ").append(hosts.front());
  return text + ", and -http-allow-origin does not allow that";
}

}  // namespace

std::vector<std::string> origins_in(std::string_view allowed) {
  if (allowed.empty()) return {};
  if (!is_origin_list(allowed)) return {std::string(allowed)};
  std::vector<std::string> origins;
  for (const std::string_view part : split_trimmed(allowed, ',')) {
    if (is_origin(part)) origins.emplace_back(part);
  }
  return origins;
}

Status check_origins(std::string_view allowed) {
  if (!is_origin_list(allowed)) return {};
  const std::vector<std::string_view> parts = split_trimmed(allowed, ',');
  const auto wrong = std::ranges::find_if_not(parts, is_origin);
  if (wrong == parts.end()) return {};
  return invalid(
      "\"" + std::string(*wrong) +
      "\" is not an origin such as https://app.example.com, without a path or a wildcard");
}

Status check_hosts(std::string_view hosts) {
  if (hosts.empty()) return {};
  for (const std::string_view part : split_trimmed(hosts, ',')) {
    if (!host_in(part).host.empty() && part.find_first_of("/*@ \t") == std::string_view::npos)
      continue;
    return invalid("\"" + std::string(part) +
                   "\" is not a host name such as db.example.com, without a scheme or a wildcard");
  }
  return {};
}

bool has_login_of_page(const net::Headers& headers) {
  const auto begins = [&headers](std::string_view name, std::string_view start) {
    const Values values = headers.values(name);
    return values.size() == 1 && starts_ignoring_case(values.front(), start);
  };
  return begins("Authorization", "bearer ") || begins("Content-Type", "application/json");
}

OriginPolicy::OriginPolicy(std::string_view allowed, std::optional<std::string_view> hosts)
    : allowed_(origins_in(allowed)), checks_hosts_(hosts.has_value()) {
  for (const std::string_view host : split_trimmed(hosts.value_or(""), ',')) {
    host_names_.insert(host_in(host).host);
  }
  for (const std::string& origin : allowed_) {
    host_names_.insert(host_in(origin.substr(origin.rfind('/') + 1)).host);
  }
}

bool OriginPolicy::is_unknown_host(std::string_view host) const {
  const std::string name = host_in(host).host;
  return name.empty() ||
         (!is_ip_address(name) && !is_localhost(name) && !host_names_.contains(name));
}

std::optional<std::string> OriginPolicy::refusal(const net::Request& request) const {
  if (request.method == "OPTIONS" || allows_all()) return std::nullopt;
  return refusal_without_star(request);
}

bool OriginPolicy::is_of_any_page(const net::Request& request) const {
  return allows_all() && refusal_without_star(request).has_value();
}

std::optional<std::string> OriginPolicy::refusal_without_star(const net::Request& request) const {
  if (checks_hosts_ && may_be_rebound(request)) {
    for (const std::string_view host : request.headers->values("Host")) {
      if (!is_unknown_host(host)) continue;
      return "a browser sent this request to " + std::string(host) +
             ", which any web page could pretend to be: use localhost, or name that host in "
             "-http-allow-host";
    }
  }
  const Values origins = request.headers->values("Origin");
  const Values sites = request.headers->values("Sec-Fetch-Site");
  if (origins.empty() && sites.empty()) return std::nullopt;  // no browser
  if (!origins.empty() && lists(origins)) return std::nullopt;
  if (sites.empty()) {
    const auto is_ours = [&](std::string_view each) { return is_own(each, *request.headers); };
    if (std::ranges::all_of(origins, is_ours)) return std::nullopt;
  } else {
    const auto is_same = [](std::string_view site) {
      return site == "same-origin" || site == "none";  // none: the user typed the address
    };
    if (std::ranges::all_of(sites, is_same) || is_link(request)) return std::nullopt;
  }
  return refusal_of_page(origins, request);
}

std::optional<std::string> OriginPolicy::refusal_unless_listed(const net::Request& request) const {
  const Values origins = request.headers->values("Origin");
  const auto is_own_loopback = [&request](std::string_view origin) {
    const std::string host = host_in(origin.substr(origin.rfind('/') + 1)).host;
    return is_own(origin, *request.headers) && is_one_of(host, {"localhost", "127.0.0.1", "::1"});
  };
  const bool is_known =
      allows_all() || lists(origins) || std::ranges::all_of(origins, is_own_loopback);
  return is_known ? refusal(request) : refusal_of_page(origins, request);
}

bool OriginPolicy::lists(const Values& origins) const {
  return std::ranges::all_of(origins, [this](std::string_view origin) {
    return std::ranges::any_of(
        allowed_, [&](const std::string& each) { return equal_ignoring_case(origin, each); });
  });
}

}  // namespace rqlite::http
