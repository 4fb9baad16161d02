#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace rqlite::net {

// An address written as "host:port", with brackets around an IPv6 address.
struct HostPort {
  std::string host;  // without the brackets
  std::uint16_t port = 0;

  // The error is "address <text>: " and the reason.
  static Result<HostPort> parse(std::string_view text);
};

}  // namespace rqlite::net
