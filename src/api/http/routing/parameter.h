#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/status.h"
#include "common/net/parameters.h"
#include "storage/command/request.h"

namespace rqlite::http {

// A parameter in the URL of a request. parameter.cc lists all of them, and routes.cc says which
// route takes which.
struct Parameter {
  enum class Kind : std::uint8_t {
    kText,  // its handler checks the value
    kSwitch,
    // A switch that cannot be set to false. rqlite takes that for on, so a program that sends it
    // may rely on either meaning, and the wrong one would cost it data.
    kSwitchOnlyOn,
    kDuration,
    kInteger,
    kIndex,  // of the Raft log
    kStatement,
    kLevel,
    kPastState,  // its handler checks the value, too, because that needs the present time
  };

  std::string_view name;
  Kind kind = Kind::kText;
  bool command::RequestFlags::* flag = nullptr;  // which the parameter sets
  std::string_view instead = {};                 // what to tell a client whose route lacks it

  // The error is the text for the client.
  [[nodiscard]] Status check(std::string_view value) const;
  // As in rqlite, an invalid value of these kinds is an error even on a route that lacks them.
  [[nodiscard]] bool is_checked_everywhere() const {
    return kind == Kind::kDuration || kind == Kind::kInteger || kind == Kind::kStatement;
  }
  // Whether a client may have meant this parameter with `value`. Webhooks use the same words for
  // their own data, as in `transaction=tx_4711`.
  [[nodiscard]] bool may_have(std::string_view value) const;
};

// Null if there is no such parameter.
const Parameter* parameter_named(std::string_view name);

// Whether a switch with this value is off.
bool means_off(std::string_view value);

// Removes the switches that are set to false, so that a present switch is on. Returns whether there
// was one.
bool drop_switches_that_are_off(net::Parameters& parameters);

// The flags that a request's parameters set. Precondition: it has only those of its route.
command::RequestFlags flags_of(const net::Parameters& parameters);

}  // namespace rqlite::http
