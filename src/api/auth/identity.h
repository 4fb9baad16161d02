#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/clock.h"

namespace rqlite::auth {

// Who a request runs as. The decision that allows the request also yields this, so a file that is
// replaced afterwards cannot lift the request's limits.
struct Identity {
  std::string name = {};   // only if a password or a token proves it
  Bytes limits = {};       // an encoded sqlite::UserLimits; empty: none
  bool may_write = false;  // within the limits
  // Of a token: equal for all tokens with the same subject and access. Empty without a token.
  std::string token_fingerprint = {};
  Nanos time_limit{0};  // of its writes, with `limits`; 0: none

  [[nodiscard]] bool is_limited() const { return !limits.empty(); }
};

// Whether a request is allowed.
struct Decision {
  enum class Verdict : std::uint8_t {
    kAllowed,
    kDenied,
    kNeedsHashing,  // call verify()
  };

  Verdict verdict = Verdict::kDenied;
  std::shared_ptr<const Identity> identity = nullptr;  // with kAllowed, if the node has users
  std::string_view why = {};  // a constant, for the client of a refused token; otherwise empty
  bool has_right_password = false;  // with kDenied: its user lacks a permission

  [[nodiscard]] bool is_allowed() const { return verdict == Verdict::kAllowed; }
};

}  // namespace rqlite::auth
