#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/auth/credentials_file.h"
#include "api/auth/identity.h"
#include "api/auth/keyed_digest.h"
#include "api/auth/login.h"
#include "api/auth/permissions.h"
#include "api/auth/prefix_map.h"
#include "api/auth/token.h"
#include "common/base/mutex.h"

namespace rqlite::auth {

// The users of a credentials file, and the decision whether a request is allowed.
//
// Each permission that a request needs must be granted to the user *, or to the user that the login
// names with a right password, or a token as its subject. Where the request admits it, a user who
// lacks kQuery or kExecute runs with its own limits, or else with those of the user *, if any.
//
// A token whose subject has no entry of its own gets that of the longest matching pattern, and
// keeps its name. Patterns are never for passwords. But a token must be newer than the
// tokens_issued_after of every entry that matches its subject, including the user *.
//
// The file may hold a password as a bcrypt hash, which takes tens of milliseconds to check. So
// check() answers from what is known, and verify(), which may block, computes the hash. Results are
// remembered, one right login per password and at most kRejectedMax wrong ones: a client that sends
// the same password with each request costs one hash, whether the password is right or wrong.
//
// Immutable, apart from these results. A new file becomes a new object.
//
// Timing: a wrong login takes the same time whether or not the user exists. If the file holds
// hashes, it is the time of the most expensive one, also for users without a hash, and twice that
// if any user has two; so only a user whose own hash is cheaper can be detected. Digests are
// compared in constant time, and only digests of clear-text passwords are kept.
//
// Threads: any, concurrently.
class Credentials {
 public:
  using Verdict = Decision::Verdict;

  // The number of remembered wrong logins, 32 bytes each.
  static constexpr std::size_t kRejectedMax = 256;

  // Of several entries with the same name, only the last one counts.
  explicit Credentials(const std::vector<UserEntry>& entries);
  Credentials(const Credentials&) = delete;
  Credentials& operator=(const Credentials&) = delete;

  // Takes over the verified credentials of the users whose hashes are unchanged.
  void inherit_verified(const Credentials& earlier) const EXCLUDES(mutex_);

  // Takes microseconds.
  [[nodiscard]] Decision check(const std::optional<Login>& login, Needs needs) const
      EXCLUDES(mutex_);
  // Never returns kNeedsHashing. Blocks while it hashes, so do not call it on a thread that serves
  // connections. The caller limits the number of waiting requests.
  [[nodiscard]] Decision verify(const std::optional<Login>& login, Needs needs) const
      EXCLUDES(mutex_);
  // For the claims of a valid token. One without a subject has kQuery and kExecute, but only if the
  // file has just the user *, without limits. Elsewhere its issuer may have failed to name a user.
  [[nodiscard]] Decision check_token(const Claims& claims, Needs needs) const;
  // The limits under which this user may write now, even if the user is not limited. The empty name
  // stands for clients without credentials. Without limits if the user is unknown or may not write.
  [[nodiscard]] Identity writer_named(std::string_view name) const;
  // How long a write may run that this user has sent with limits; 0: no limit.
  [[nodiscard]] Nanos time_limit_of(std::string_view name) const;

 private:
  using Digest = KeyedDigest::Digest;

  struct User {
    Permissions permissions = {};  // with those of the user *
    std::vector<std::string> hashes = {};
    std::array<Digest, 2> digests = {};  // of the logins with clear-text passwords, then nobody_
    std::shared_ptr<const Identity> unlimited = nullptr;  // where `permissions` suffice
    std::shared_ptr<const Identity> limited = nullptr;    // null: it has no limits to run with
    std::optional<WallTime> tokens_issued_after = {};
    // Its entry has no permissions, and takes the name away from a pattern. So its tokens do not
    // even get those of the user *.
    bool is_shut_out = false;
  };
  enum class Password { kRight, kWrong, kNotKnown };

  // A user without passwords.
  [[nodiscard]] User make_user(const UserEntry& entry) const;
  // Only by an entry of its own.
  [[nodiscard]] const User* find(std::string_view name) const;
  // Also by a pattern, whose identities have the pattern's text as their name.
  [[nodiscard]] const User* find_or_match(std::string_view name) const;
  static Decision decide(const User& user, Needs needs);
  // What is known about the password of the login with this digest. `user` is null if unknown.
  [[nodiscard]] Password judge(const User* user, const Digest& digest) const EXCLUDES(mutex_);
  // Hashes the login's password to check it, and remembers the result. `user` is null if unknown.
  [[nodiscard]] bool hash(const User* user, const Login& login) const EXCLUDES(mutex_);

  // Constant after construction.
  const KeyedDigest& digest_;  // the same for all objects, so that their digests are comparable
  const Digest nobody_;        // of a login that no client can send
  const PrefixMap<WallTime> shared_revocations_;
  std::map<std::string, User, std::less<>> users_;
  PrefixMap<User> patterns_;
  UserEntry everybody_;                  // the user *
  User anonymous_;                       // a client without a right password
  std::optional<User> without_subject_;  // a client whose token names no user
  std::string stand_in_;        // hashed in place of a missing hash; empty: no user has one
  std::size_t hashes_max_ = 0;  // of one user

  mutable Mutex mutex_;
  // The last right login for each hash, by its user and its index.
  mutable std::map<std::pair<const User*, std::size_t>, Digest> accepted_ GUARDED_BY(mutex_);
  // Indexed by the first byte of the digest, so a new digest replaces at most one other.
  mutable std::array<Digest, kRejectedMax> rejected_ GUARDED_BY(mutex_);
  static_assert(kRejectedMax == 256);
};

}  // namespace rqlite::auth
