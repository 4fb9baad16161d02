#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/status.h"
#include "storage/command/level.h"

namespace rqlite::command {

// The versions that determine a node's results. Nodes exchange them before one sends entries to
// another: with different versions of SQLite they would store different rows.
struct Release {
  std::uint32_t level_max = kLevelMax;  // the highest cluster level that the node supports
  std::uint32_t level = kFirstLevel;    // the level of its data
  std::string sqlite = {};              // from sqlite::library_source()

  bool operator==(const Release&) const = default;
};

std::string to_text(const Release& release);
std::optional<Release> release_of(std::string_view text);

// The error of a node that finds a level above its own, or above its -cluster-level-max.
std::string needs_later_release(const std::string& what, std::uint32_t level,
                                const std::string& release);

// What a request gets while the cluster has `level`, which is below kLevelServed.
Status awaits_served_level(std::uint32_t level);

// Fails if a node that supports levels up to `level_max` is too old to share a cluster with this
// one. The error names both ways to upgrade.
Status check_is_previous_or_later(std::uint32_t level_max);

// Why a node with release `other` cannot be in a cluster with one of `own`; ok if it can.
//
// When the level rises, each member switches as it applies the same entry, and may run another
// SQLite from then on. So only nodes at the same level must run the same version.
Status check_release(const Release& other, const Release& own);

}  // namespace rqlite::command
