#pragma once

#include <initializer_list>
#include <string_view>
#include <vector>

#include "api/http/routing/parameter.h"
#include "common/base/status.h"
#include "common/net/message.h"

namespace rqlite::http {

// The parameters of one route, and what happens to all others.
//
// A name that the route does not take is ignored, because client libraries send the same options to
// every route, and webhooks, proxies and browsers add their own. But a request must not run without
// a protection that its client has asked for. So a route refuses the parameters that it guards, if
// it lacks them or they are misspelt.
class RouteParameters {
 public:
  // Each text has names from parameter.cc, separated by spaces.
  using Names = std::initializer_list<std::string_view>;

  RouteParameters() = default;
  explicit RouteParameters(Names taken);

  [[nodiscard]] RouteParameters guards(Names guarded) &&;
  // For a route whose parameters select what it deletes or executes. It refuses every other name,
  // unless that is_harmless().
  [[nodiscard]] RouteParameters and_no_others() &&;
  [[nodiscard]] bool has_guards() const { return !guarded_.empty(); }

  // Checks the request's parameters, and leaves only those that the route takes. The error is the
  // text for the client. Precondition: it has no switch that is off.
  //
  // rqlite's client for JavaScript says `atomic` for `transaction`, so this renames it on the
  // routes that take `transaction`, also in the query that another node may get.
  Status read(net::Request& request) const;

 private:
  [[nodiscard]] const Parameter* taken(std::string_view name) const;
  // Ok if the request may run without this parameter, which the route does not take.
  [[nodiscard]] Status check_other(const net::Request& request, std::string_view name,
                                   std::string_view value) const;

  std::vector<const Parameter*> taken_;
  std::vector<const Parameter*> guarded_;
  bool refuses_others_ = false;
};

// Whether a parameter of this name can only concern the form or the transport of a response.
bool is_harmless(std::string_view name);

}  // namespace rqlite::http
