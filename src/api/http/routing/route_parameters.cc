#include "api/http/routing/route_parameters.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/check.h"
#include "common/base/edit_distance.h"
#include "common/base/json_text.h"
#include "common/base/text.h"

namespace rqlite::http {
namespace {

std::vector<const Parameter*> parameters_named(RouteParameters::Names lists) {
  std::vector<const Parameter*> parameters;
  for (std::string_view list : lists) {
    while (!list.empty()) {
      parameters.push_back(parameter_named(take_until(list, ' ')));
      CHECK(parameters.back() != nullptr);
    }
  }
  return parameters;
}

// So that `dryRun`, `dry-run` and `dry_run` are the same.
std::string letters_of(std::string_view name) {
  std::string letters = to_lower(name);
  std::erase_if(letters, [](char c) { return c == '_' || c == '-' || c == ' '; });
  return letters;
}

// Whether a client that has sent `name` and `value` has probably meant `parameter`. The bounds keep
// other words apart, such as `lat` from `at`, and `transaction_id=1` from `transaction`.
bool stands_for(const Parameter& parameter, std::string_view name, std::string_view value) {
  constexpr std::size_t kShortLetters = 3;
  constexpr std::size_t kLongLetters = 8;
  const std::string given = letters_of(name);
  const std::string meant = letters_of(parameter.name);
  if (given == meant && parameter.kind == Parameter::Kind::kSwitch) return !means_off(value);
  if (given.size() > meant.size() + 2 || !parameter.may_have(value)) return false;
  if (meant.size() <= kShortLetters) return given == meant;
  const bool allows_two_slips =
      std::ranges::is_permutation(given, meant) || (meant.size() >= kLongLetters && value != "1");
  return edit_distance(given, meant) <= (allows_two_slips ? 2U : 1U);
}

const Parameter* meant_among(const std::vector<const Parameter*>& parameters, std::string_view name,
                             std::string_view value) {
  const auto meant = std::ranges::find_if(
      parameters, [&](const Parameter* each) { return stands_for(*each, name, value); });
  return meant == parameters.end() ? nullptr : *meant;
}

}  // namespace

RouteParameters::RouteParameters(Names taken) : taken_(parameters_named(taken)) {}

RouteParameters RouteParameters::guards(Names guarded) && {
  guarded_ = parameters_named(guarded);
  return std::move(*this);
}

RouteParameters RouteParameters::and_no_others() && {
  refuses_others_ = true;
  return std::move(*this);
}

const Parameter* RouteParameters::taken(std::string_view name) const {
  const auto found = std::ranges::find(taken_, name, &Parameter::name);
  return found == taken_.end() ? nullptr : *found;
}

Status RouteParameters::read(net::Request& request) const {
  net::Parameters::Pairs& pairs = request.parameters.pairs();
  bool has_others = false;
  bool has_renamed = false;
  for (auto& [name, value] : pairs) {
    const Parameter* parameter = taken(name);
    RETURN_IF_ERROR(parameter != nullptr ? parameter->check(value)
                                         : check_other(request, name, value));
    has_others |= parameter == nullptr;
    if (name == std::string_view("atomic") && taken("transaction") != nullptr) {
      name = "transaction";
      has_renamed = true;
    }
  }
  if (has_renamed) request.raw_query = request.parameters.to_query();
  if (request.parameters.has("freshness_strict") && !request.parameters.has("freshness")) {
    return invalid("freshness_strict requires freshness");
  }
  if (has_others) std::erase_if(pairs, [this](const auto& each) { return !taken(each.first); });
  return {};
}

Status RouteParameters::check_other(const net::Request& request, std::string_view name,
                                    std::string_view value) const {
  const Parameter* known = parameter_named(name);
  if (known != nullptr && known->is_checked_everywhere()) RETURN_IF_ERROR(known->check(value));
  if (is_harmless(name)) return {};
  if (has_guards() && name.contains('?')) {
    return invalid(
        fmt::format("the parameter {} has a '?': separate parameters with '&'", json_string(name)));
  }
  const Parameter* meant = meant_among(refuses_others_ ? taken_ : guarded_, name, value);
  if (meant == nullptr && !refuses_others_) return {};
  if (meant == nullptr) meant = known;
  std::string error =
      fmt::format("{} {} has no parameter {}", request.method, request.path, json_string(name));
  if (meant != nullptr && taken(meant->name) != nullptr) {
    return invalid(fmt::format("{}: did you mean '{}'?", error, meant->name));
  }
  if (meant != nullptr && !meant->instead.empty()) {
    return invalid(fmt::format("{}: {}", error, meant->instead));
  }
  for (const Parameter* each : taken_) {
    error.append(each == taken_.front() ? ". It takes " : ", ").append(each->name);
  }
  return invalid(std::move(error));
}

bool is_harmless(std::string_view name) {
  // With `_`, browsers bypass their caches.
  return is_one_of(name, {"_", "errors", "pretty", "redirect", "retries", "timeout", "timings"});
}

}  // namespace rqlite::http
