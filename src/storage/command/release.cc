#include "storage/command/release.h"

#include <fmt/format.h>

#include "common/base/result.h"
#include "common/base/text.h"

namespace rqlite::command {

std::string to_text(const Release& release) {
  return std::to_string(release.level_max) + " " + std::to_string(release.level) + " " +
         release.sqlite;
}

std::optional<Release> release_of(std::string_view text) {
  Release release;
  if (!take_integer(text, release.level_max, ' ')) return std::nullopt;
  if (!take_integer(text, release.level, ' ')) return std::nullopt;
  release.sqlite = text;
  return release;
}

std::string needs_later_release(const std::string& what, std::uint32_t level,
                                const std::string& release) {
  const std::string needs = what + " needs cluster level " + std::to_string(level);
  if (level <= kLevelMax) {
    return needs + ", and a level never falls: start this node without -cluster-level-max. " +
           "Nothing is lost";
  }
  return needs + ", and this release supports " + std::to_string(kLevelMax) + ": start " +
         (release.empty() ? "the release that wrote it" : "release " + release) +
         ", or a later one. Nothing is lost";
}

Status awaits_served_level(std::uint32_t level) {
  return {Code::kUnavailable,
          fmt::format("the cluster has level {}, and this release takes requests from level {} on. "
                      "A leader of this release raises it at once. One of {} names in its log "
                      "the member that holds it back: upgrade or remove that member",
                      level, kLevelServed, kPreviousRelease)};
}

Status check_is_previous_or_later(std::uint32_t level_max) {
  if (level_max >= kLevelServed) return {};
  return invalid(fmt::format(
      "release {0} is the oldest that can share a cluster with this one, and the cluster has a "
      "node that runs an older one, or holds the level below {1}. Either upgrade all nodes to {0} "
      "first, without -cluster-level-max, or stop all nodes and then start all of them with the "
      "new release",
      kPreviousRelease, kLevelServed));
}

Status check_release(const Release& other, const Release& own) {
  if (other.level_max < own.level) {
    return {Code::kInvalid, "this cluster has level " + std::to_string(own.level) +
                                ", and the other node's release supports " +
                                std::to_string(other.level_max) +
                                ": it needs a later one, or a higher -cluster-level-max"};
  }
  RETURN_IF_ERROR(check_is_previous_or_later(other.level_max));
  if (other.level == own.level && other.sqlite != own.sqlite) {
    return {Code::kInvalid, "this cluster runs SQLite " + own.sqlite + ", and the other node " +
                                other.sqlite + ": all members need the same"};
  }
  return {};
}

}  // namespace rqlite::command
