#pragma once

#include <chrono>
#include <string>

#include "common/base/bytes.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::command {

// The name of a scheduled job follows it. The node warns of a user whose name begins so.
inline constexpr BytesView kJobUserStart = "job:";

// Who has sent a request. From cluster level 4 on, the request carries it into the log, so that no
// member's credentials file decides what is stored.
struct UserView {
  BytesView name;    // empty: not known
  BytesView limits;  // an encoded sqlite::UserLimits; empty: none
  // The longest run of a limited user's write, when the node accepted it; 0: no limit, or the
  // cluster is below level 8. Only the leader reads it.
  std::chrono::milliseconds time_limit{0};

  [[nodiscard]] bool is_limited() const { return !limits.empty(); }
  [[nodiscard]] bool is_job() const { return name.starts_with(kJobUserStart) && !is_limited(); }
  // Whether the limits allow no write at all.
  [[nodiscard]] bool may_only_read() const {
    return is_limited() && !sqlite::UserLimits(limits).allows_writes();
  }
  // Whether SQL sees and may change the same for both. A view may depend on the name.
  [[nodiscard]] bool acts_as(UserView other) const {
    return name == other.name && limits == other.limits;
  }

  friend bool operator==(const UserView&, const UserView&) = default;
};

// The same with its own bytes.
struct User {
  std::string name;
  Bytes limits = {};
  std::chrono::milliseconds time_limit{0};

  static User copy_of(UserView user) {
    return {std::string(user.name), Bytes(user.limits), user.time_limit};
  }
  [[nodiscard]] UserView view() const { return {name, limits, time_limit}; }
  [[nodiscard]] bool is_limited() const { return !limits.empty(); }
  [[nodiscard]] bool may_only_read() const { return view().may_only_read(); }

  friend bool operator==(const User&, const User&) = default;
};

}  // namespace rqlite::command
