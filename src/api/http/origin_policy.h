#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/status.h"
#include "common/net/message.h"

namespace rqlite::http {

inline bool is_origin_list(std::string_view allowed) {
  return allowed.find(',') != std::string_view::npos;
}
// The origins in a value of -http-allow-origin: one origin, `*` for all, several that are separated
// by commas, or none. Omits the parts of a list that are not origins.
std::vector<std::string> origins_in(std::string_view allowed);
// kInvalid if `allowed` is a list with a part that no browser would send as an origin. A single
// value may be anything, as in rqlite.
Status check_origins(std::string_view allowed);
// kInvalid if `hosts`, a value of -http-allow-host, is neither empty nor a list of host names.
Status check_hosts(std::string_view hosts);

// Whether a page of any origin must have supplied the login in `headers` itself. A browser adds the
// password that its user has saved, but under `*` only to requests that need no preflight request.
bool has_login_of_page(const net::Headers& headers);

// Decides which web pages may use the API.
//
// A browser sends requests for any page that its user visits, with the user's saved login and from
// inside the user's network. It hides the response from pages of other origins, but a write needs
// no response, and the duration of a query reveals something too. Browsers name the page behind a
// request in Sec-Fetch-Site, over HTTPS and to localhost, or else in Origin, except for a GET that
// a page embeds. Other programs send neither field, and are not affected.
class OriginPolicy {
 public:
  // `allowed`: the other origins whose pages may use the API, as origins_in() takes them.
  //
  // Any site can claim the server's own origin by DNS rebinding: it makes its name resolve to the
  // server's address. So a server with neither credentials nor TLS gives its host names as `hosts`,
  // separated by commas. Browsers must then use one of them, the host of an allowed origin,
  // localhost or an IP address.
  explicit OriginPolicy(std::string_view allowed, std::optional<std::string_view> hosts = {});

  // Why `request` is refused, as text for the client; nullopt if it is allowed.
  [[nodiscard]] std::optional<std::string> refusal(const net::Request& request) const;
  // Also refuses the server's own origin, except a loopback one, which DNS rebinding cannot fake.
  [[nodiscard]] std::optional<std::string> refusal_unless_listed(const net::Request& request) const;
  // Whether the request is allowed only because `*` admits every page.
  [[nodiscard]] bool is_of_any_page(const net::Request& request) const;

 private:
  [[nodiscard]] std::optional<std::string> refusal_without_star(const net::Request& request) const;
  [[nodiscard]] bool allows_all() const { return allowed_.size() == 1 && allowed_.front() == "*"; }
  [[nodiscard]] bool lists(const std::vector<std::string_view>& origins) const;
  [[nodiscard]] bool is_unknown_host(std::string_view host) const;

  const std::vector<std::string> allowed_;
  const bool checks_hosts_;
  std::set<std::string> host_names_;  // in lower case
};

}  // namespace rqlite::http
