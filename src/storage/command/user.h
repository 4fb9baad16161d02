#pragma once

#include <string>

#include "common/base/bytes.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::command {

// The name of a scheduled job follows it. No user of the credentials file has a colon.
inline constexpr BytesView kJobUserStart = "job:";

// Who has sent a request. From cluster level 4 on, the request carries it into the log, so that no
// member's credentials file decides what is stored.
struct UserView {
  BytesView name;    // empty: not known
  BytesView limits;  // an encoded sqlite::UserLimits; empty: none

  [[nodiscard]] bool is_limited() const { return !limits.empty(); }
  [[nodiscard]] bool is_job() const { return name.starts_with(kJobUserStart) && !is_limited(); }
  // Whether the limits allow no write at all.
  [[nodiscard]] bool may_only_read() const {
    return is_limited() && !sqlite::UserLimits(limits).allows_writes();
  }

  friend bool operator==(const UserView&, const UserView&) = default;
};

// The same with its own bytes.
struct User {
  std::string name;
  Bytes limits = {};

  static User copy_of(UserView user) { return {std::string(user.name), Bytes(user.limits)}; }
  [[nodiscard]] UserView view() const { return {name, limits}; }
  [[nodiscard]] bool is_limited() const { return !limits.empty(); }
  [[nodiscard]] bool may_only_read() const { return view().may_only_read(); }

  friend bool operator==(const User&, const User&) = default;
};

}  // namespace rqlite::command
