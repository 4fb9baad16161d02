#include "common/net/host_port.h"

#include "common/base/text.h"

namespace rqlite::net {
namespace {

Status invalid_address(std::string_view text, std::string_view why) {
  return {Code::kInvalid, "address " + std::string(text) + ": " + std::string(why)};
}

}  // namespace

Result<HostPort> HostPort::parse(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || text.ends_with(']')) {
    return invalid_address(text, "missing port in address");
  }
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[')) {
    if (!host.ends_with(']')) return invalid_address(text, "missing ']' in address");
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return invalid_address(text, "too many colons in address");
  }
  if (host.find_first_of("[]") != std::string_view::npos) {
    return invalid_address(text, "unexpected bracket in address");
  }
  if (host.empty()) return invalid_address(text, "missing host in address");
  const std::uint16_t port = to_number<std::uint16_t>(text.substr(colon + 1)).value_or(0);
  if (port == 0) return invalid_address(text, "invalid port");
  return HostPort{std::string(host), port};
}

}  // namespace rqlite::net
