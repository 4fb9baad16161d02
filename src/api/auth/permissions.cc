#include "api/auth/permissions.h"

#include <array>
#include <utility>

namespace rqlite::auth {

Permissions Permissions::of_name(std::string_view name) noexcept {
  using enum Permission;
  static constexpr std::array<std::pair<std::string_view, Permission>, kPermissions + 1> kNames = {{
      {"backup", kBackup},
      {"demote", kDemote},
      {"execute", kExecute},
      {"history", kHistory},
      {"join", kJoin},
      {"join-read-only", kJoinReadOnly},
      {"join-read-replica", kJoinReadOnly},  // its name in rqlite since v10.3
      {"leader-ops", kLeaderOps},
      {"load", kLoad},
      {"optimize", kOptimize},
      {"promote", kPromote},
      {"query", kQuery},
      {"ready", kReady},
      {"remove", kRemove},
      {"snapshot", kSnapshot},
      {"status", kStatus},
      {"ui", kUi},
  }};
  if (name == "all") return all();
  for (const auto& [known, permission] : kNames) {
    if (name == known) return {permission};
  }
  return {};
}

}  // namespace rqlite::auth
