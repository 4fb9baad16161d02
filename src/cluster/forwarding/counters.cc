#include "cluster/forwarding/counters.h"

#include <numeric>
#include <utility>

namespace rqlite::forwarding {

RequestKind kind_of(std::string_view path) {
  using enum RequestKind;
  static constexpr std::array<std::pair<std::string_view, RequestKind>, 9> kPaths = {{
      {"/db/execute", kExecute},
      {"/db/query", kQuery},
      {"/db/request", kRequest},
      {"/db/backup", kBackup},
      {"/db/load", kLoad},
      {"/remove", kRemoveNode},
      {"/leader", kStepdown},
      {"/promote", kPromote},
      {"/demote", kDemote},
  }};
  for (const auto& [begin, kind] : kPaths) {
    if (path.starts_with(begin)) return kind;
  }
  return kOther;
}

std::uint64_t CountByKind::sum() const {
  return std::accumulate(counts_.begin(), counts_.end(), std::uint64_t{0});
}

}  // namespace rqlite::forwarding
