#pragma once

#include <optional>
#include <string>

#include "common/net/message.h"

namespace rqlite::http {

// Decides which web pages may use the API.
//
// A browser sends requests for any page that its user visits, with the user's saved login and from
// inside the user's network. It hides the response from pages of other origins, but a write needs
// no response, and the duration of a query reveals something too. Browsers name the page behind a
// request in Sec-Fetch-Site, over HTTPS and to localhost, or else in Origin, except for a GET that
// a page embeds. Other programs send neither field, and are not affected.
class OriginPolicy {
 public:
  // `allowed`: the one other origin whose pages may use the API, `*` for all; empty: none.
  explicit OriginPolicy(std::string allowed) : allowed_(std::move(allowed)) {}

  // Why `request` is refused, as text for the client; nullopt if it is allowed.
  [[nodiscard]] std::optional<std::string> refusal(const net::Request& request) const;

 private:
  const std::string allowed_;
};

}  // namespace rqlite::http
