#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace rqlite::rqlited {

// The flags without which a node runs less protected, or keeps less. An empty value usually comes
// from a script with an unset variable, so the node refuses it for these.
inline constexpr auto kProtectiveFlags = std::to_array<std::string_view>({
    "auth",
    "auth-jwt-key-file",
    "auth-jwt-require-user",
    "auto-backup",
    "auto-backup-recipient",
    "auto-restore",
    "cluster-level-max",
    "config",
    "http-ca-cert",
    "http-cert",
    "http-key",
    "http-verify-client",
    "http-verify-common-name",
    "node-ca-cert",
    "node-cert",
    "node-key",
    "node-verify-client",
    "node-verify-common-name",
    "node-verify-server-name",
    "otlp-ca-cert",
});

inline bool is_protective(std::string_view flag) {
  return std::ranges::contains(kProtectiveFlags, flag);
}

}  // namespace rqlite::rqlited
