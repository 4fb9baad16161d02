#include "api/hrana/endpoint.h"

#include <algorithm>
#include <array>

namespace rqlite::hrana {
namespace {

constexpr std::string_view kLevelPrefix = "/level-";
constexpr std::array<std::string_view, 5> kLevels{"none", "weak", "linearizable", "strong", "auto"};
constexpr std::array<std::string_view, 5> kRoutesWithoutBody{"/v2", "/v3", "/health", "/version",
                                                             "/dump"};

// Returns false if the segment, which begins with its slash, is no setting.
bool read_setting(std::string_view segment, Endpoint& to) {
  if (segment == "/no-fk") {
    to.foreign_keys = Endpoint::ForeignKeys::kOff;
  } else if (segment == Endpoint::kRedirect) {
    to.foreign_keys = Endpoint::ForeignKeys::kRedirected;
  } else if (segment.starts_with(kLevelPrefix)) {
    to.level = segment.substr(kLevelPrefix.size());
    return std::ranges::find(kLevels, to.level) != kLevels.end();
  } else {
    return false;
  }
  return true;
}

}  // namespace

std::optional<Form> Endpoint::form() const {
  if (route == "/v2/pipeline" || route == "/v3/pipeline") return Form::kPipeline;
  if (route == "/v3/cursor") return Form::kCursor;
  if (route == "/v1/execute") return Form::kExecute;
  if (route == "/v1/batch") return Form::kBatch;
  if (route == "/") return Form::kStatements;
  return std::nullopt;
}

std::optional<Endpoint> endpoint_at(std::string_view path) {
  Endpoint endpoint{.route = path};
  std::string_view& rest = endpoint.route;
  for (std::string_view segment;
       read_setting(segment = rest.substr(0, rest.find('/', 1)), endpoint);) {
    rest.remove_prefix(segment.size());
    // Some clients need a slash at the end of the URL, and others add their own.
    if (rest.starts_with("//")) rest.remove_prefix(1);
    if (rest.empty()) rest = "/";
  }
  const bool is_known =
      endpoint.form() || std::ranges::find(kRoutesWithoutBody, rest) != kRoutesWithoutBody.end();
  return is_known ? std::optional(endpoint) : std::nullopt;
}

}  // namespace rqlite::hrana
