#include "api/http/routing/parameter.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include "common/base/duration.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "services/history/point.h"

namespace rqlite::http {
namespace {

using enum Parameter::Kind;
using command::RequestFlags;

constexpr std::string_view kOnlyPastReads = "only /db/query and /db/backup read the past";

// Those that set a flag of the request.
constexpr auto kFlagParameters = std::to_array<Parameter>({
    {"atomic", kSwitch, &RequestFlags::is_all_or_nothing},
    {"bail", kSwitch, &RequestFlags::bails, "use 'transaction', or /db/script"},
    {"extra", kText, &RequestFlags::spreads_keys},
    {"qualify_columns", kSwitch, &RequestFlags::qualify_columns},
    {"timings", kSwitch, &RequestFlags::timings},
    {"transaction", kSwitchOnlyOn, &RequestFlags::transaction},
});

constexpr auto kOtherParameters = std::to_array<Parameter>({
    {"after", kIndex, nullptr,
     "only a read over HTTP, or the first request of a transaction, waits for an index"},
    {"all", kSwitch},
    {"associative", kSwitch},
    {"at", kPastState, nullptr, kOnlyPastReads},
    {"before", kPastState, nullptr, kOnlyPastReads},
    {"blob_array", kSwitch},
    {"column"},
    {"compress", kSwitch},
    {"copy"},
    {"count", kSwitch, nullptr, "use GET to count"},
    {"db_timeout", kDuration},
    // No route takes it, but its users expect that nothing changes.
    {"dry_run", kSwitch, nullptr, "only /db/dry-run makes a dry run"},
    {"error"},
    {"errors"},
    {"fmt"},
    {"force", kSwitch},
    {"freshness", kDuration},
    {"freshness_strict", kSwitch},
    {"from"},
    {"immediate", kSwitch},
    {"inexact", kSwitch},
    {"interactive", kSwitch},
    {"key"},
    {"last", kSwitch},
    {"level", kLevel},
    {"limit"},
    {"linearizable_timeout", kDuration},
    {"mcp", kSwitch},
    {"min_rows"},
    {"node"},
    {"nojobs", kSwitch},
    {"noleader", kSwitch},
    {"nonvoters", kSwitch},
    {"not_utf8", kSwitch},
    {"preserve_row_ids"},
    {"pretty", kSwitch},
    {"q", kStatement},
    {"queue", kSwitch},
    {"raft_index", kSwitch},
    {"read_only", kSwitch, nullptr, "use /db/query, or begin a transaction with it"},
    {"redirect", kSwitch},
    {"results", kSwitch},
    {"retries", kInteger},
    {"samples", kSwitch},
    {"script", kSwitch},
    {"sequence_number"},
    {"session", kSwitch},
    {"since"},
    {"skip"},
    {"split", kSwitch},
    {"stop"},
    {"sync", kSwitch},
    {"table"},
    {"tables"},
    {"threshold", kDuration},
    {"timeout", kDuration},
    {"to"},
    {"trailing_logs", kInteger},
    {"until"},
    {"user"},
    {"vacuum", kSwitch},
    {"ver"},
    {"verbatim", kSwitch},
    {"wait", kSwitchOnlyOn},
    {"whole_rows", kSwitch},
});

bool means_on(std::string_view value) {
  return value.empty() || is_one_of(value, {"true", "1", "yes", "on"});
}

bool is_whole_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  return to_number<std::int64_t>(text).has_value();
}

}  // namespace

Status Parameter::check(std::string_view value) const {
  switch (kind) {
    case kText:
    case kPastState:
      return {};
    case kSwitch:
      if (means_on(value) || means_off(value)) return {};
      return invalid(fmt::format("{} must be true or false, not {}", name, json_string(value)));
    case kSwitchOnlyOn:
      if (means_on(value)) return {};
      return invalid(fmt::format("{0} cannot be {1}: write '{0}' to turn it on, or leave it out",
                                 name, json_string(value)));
    case kDuration:
      if (parse_duration(value)) return {};
      return invalid(fmt::format("{} is not a valid duration", name));
    case kInteger:
      if (is_whole_number(value)) return {};
      return invalid(fmt::format("{} is not a valid integer", name));
    case kIndex:
      if (to_number(value)) return {};
      return invalid(fmt::format("{} is not a valid Raft index", name));
    case kStatement:
      return value.empty() ? invalid("query parameter not set") : Status();
    case kLevel:
      break;
  }
  if (is_one_of(value, {"", "none", "weak", "linearizable", "strong", "auto"})) return {};
  return invalid(fmt::format("{} must be none, weak, linearizable, strong or auto, not {}", name,
                             json_string(value)));
}

bool Parameter::may_have(std::string_view value) const {
  if (kind == kPastState) return history::parse_target(value, false, WallTime()).ok();
  return kind == kSwitch ? means_on(value) : check(value).ok();
}

const Parameter* parameter_named(std::string_view name) {
  for (const std::span<const Parameter> list : {std::span<const Parameter>(kFlagParameters),
                                                std::span<const Parameter>(kOtherParameters)}) {
    const auto found = std::ranges::find(list, name, &Parameter::name);
    if (found != list.end()) return &*found;
  }
  return nullptr;
}

bool means_off(std::string_view value) { return is_one_of(value, {"false", "0", "no", "off"}); }

bool drop_switches_that_are_off(net::Parameters& parameters) {
  const auto is_off = [](const auto& pair) {
    const Parameter* parameter = means_off(pair.second) ? parameter_named(pair.first) : nullptr;
    return parameter != nullptr && parameter->kind == kSwitch;
  };
  return std::erase_if(parameters.pairs(), is_off) > 0;
}

RequestFlags flags_of(const net::Parameters& parameters) {
  RequestFlags flags;
  for (const Parameter& each : kFlagParameters) flags.*each.flag = parameters.has(each.name);
  return flags;
}

}  // namespace rqlite::http
