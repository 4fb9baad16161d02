#include "api/auth/limits_entry.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "common/base/text.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::auth {
namespace {

using sqlite::UserLimits;

Result<std::set<sqlite::Right>> read_rights(simdjson::dom::element list) {
  simdjson::dom::array names;
  if (list.get(names) != simdjson::SUCCESS) return invalid("the rights are not a list");
  std::set<sqlite::Right> rights;
  for (const simdjson::dom::element each : names) {
    std::string_view name;
    const std::optional<sqlite::Right> right =
        each.get(name) == simdjson::SUCCESS ? sqlite::right_named(name) : std::nullopt;
    if (!right) {
      return invalid(fmt::format("{} is none of the rights read, insert, update and delete",
                                 simdjson::minify(each)));
    }
    rights.insert(*right);
  }
  return rights;
}

Result<UserLimits::Grants> read_grants(simdjson::dom::element tables) {
  simdjson::dom::object object;
  if (tables.get(object) != simdjson::SUCCESS) return invalid("tables is not an object");
  UserLimits::Grants grants;
  std::set<std::string> seen;
  for (const auto& [name, list] : object) {
    if (name.empty()) return invalid("tables has an empty name");
    const std::string context = fmt::format(R"(table "{}")", name);
    if (!seen.insert(to_lower(name)).second) return invalid(context + " is listed twice");
    Result<std::set<sqlite::Right>> rights = read_rights(list);
    if (!rights.ok()) return rights.error().with_context(context);
    grants.emplace(name, *std::move(rights));
  }
  const auto all = grants.find(std::string(UserLimits::kAllTables));
  if (all == grants.end() || all->second.empty()) return grants;
  for (const auto& [name, rights] : grants) {
    if (!rights.empty()) continue;
    return invalid(fmt::format(
        R"(table "{}" has an empty list, which cannot take away the rights of "*")", name));
  }
  return grants;
}

}  // namespace

Result<Bytes> encode_limits(simdjson::dom::element tables,
                            std::optional<simdjson::dom::element> max_rows) {
  const Result<UserLimits::Grants> grants = read_grants(tables);
  if (!grants.ok()) return grants.error();
  std::optional<std::uint64_t> rows;
  if (max_rows) {
    std::int64_t number = -1;
    if (max_rows->get(number) != simdjson::SUCCESS || number < 0) {
      return invalid(fmt::format("max_rows is not an integer from 0 to {}", INT64_MAX));
    }
    rows = static_cast<std::uint64_t>(number);
  }
  Bytes encoded = UserLimits::encode(*grants, rows);
  if (encoded.size() <= kLimitsBytesMax) return encoded;
  return invalid(fmt::format("the limits take {} bytes in each request, and at most {} are allowed",
                             encoded.size(), kLimitsBytesMax));
}

Result<Nanos> read_time_limit(simdjson::dom::element max_seconds) {
  double seconds = 0;
  if (max_seconds.get(seconds) != simdjson::SUCCESS || seconds < 0.001 || seconds > 1e6) {
    return invalid("max_seconds is not a number from 0.001 to 1000000");
  }
  return std::chrono::duration_cast<Nanos>(std::chrono::duration<double>(seconds));
}

}  // namespace rqlite::auth
