#include "api/auth/credentials.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "api/auth/bcrypt.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::auth {
namespace {

constexpr Permissions kSql = {Permission::kQuery, Permission::kExecute};
// What a read-only token cannot use.
constexpr Permissions kChanging =
    Permissions::all().without({Permission::kQuery, Permission::kBackup, Permission::kReady,
                                Permission::kStatus, Permission::kUi});

Decision allowed_as(std::shared_ptr<const Identity> identity) {
  return {Decision::Verdict::kAllowed, std::move(identity)};
}

// For each prefix, the latest tokens_issued_after of all patterns that cover it. The user * covers
// every name.
PrefixMap<WallTime> shared_revocations(const std::vector<UserEntry>& entries) {
  std::set<std::pair<std::string_view, WallTime>> dates;  // a prefix sorts before longer ones
  for (const UserEntry& entry : entries) {
    if (!entry.tokens_issued_after || (!entry.is_pattern && entry.user != "*")) continue;
    dates.emplace(entry.is_pattern ? entry.prefix() : "", *entry.tokens_issued_after);
  }
  PrefixMap<WallTime> latest;
  for (const auto& [prefix, date] : dates) {
    const WallTime* wider = latest.find(prefix);
    latest.set(prefix, wider == nullptr ? date : std::max(date, *wider));
  }
  return latest;
}

const KeyedDigest& digest_of_process() {
  static const KeyedDigest* const kDigest = new KeyedDigest();  // threads may outlive statics
  return *kDigest;
}

}  // namespace

Credentials::Credentials(const std::vector<UserEntry>& entries)
    : digest_(digest_of_process()),
      nobody_(digest_.of(Login())),
      shared_revocations_(shared_revocations(entries)) {
  for (const UserEntry& entry : entries) {
    if (entry.user == "*") everybody_ = entry;
  }
  anonymous_ = make_user({.user = "", .password = {}, .permissions = {}});
  const auto is_everybody = [](const UserEntry& entry) { return entry.user == "*"; };
  if (!entries.empty() && std::ranges::all_of(entries, is_everybody) && everybody_.limits.empty()) {
    without_subject_ = make_user({.user = "", .password = {}, .permissions = kSql});
  }
  for (const UserEntry& entry : entries) {
    if (entry.is_pattern) patterns_.set(entry.prefix(), make_user(entry));
  }
  for (const UserEntry& entry : entries) {
    if (entry.is_pattern) continue;
    User user = make_user(entry);
    user.is_shut_out =
        entry.is_shut_out || (!entry.names_permissions && patterns_.find(entry.user) != nullptr);
    std::size_t in_clear = 0;
    for (const std::optional<std::string>& password : {entry.password, entry.second_password}) {
      if (password && bcrypt_cost(*password) != 0) {
        user.hashes.push_back(*password);
      } else if (password) {
        user.digests.at(in_clear++) = digest_.of({entry.user, *password});
      }
    }
    users_.insert_or_assign(entry.user, std::move(user));
  }

  int cost = 0;
  for (const auto& [name, user] : users_) {
    hashes_max_ = std::max(hashes_max_, user.hashes.size());
    for (const std::string& hash : user.hashes) cost = std::max(cost, bcrypt_cost(hash));
  }
  if (cost != 0) stand_in_ = bcrypt_stand_in(cost);
  rejected_.fill(nobody_);
}

void Credentials::inherit_verified(const Credentials& earlier) const {
  decltype(accepted_) known;
  {
    const MutexLock lock(earlier.mutex_);
    known = earlier.accepted_;
  }
  const MutexLock lock(mutex_);
  for (const auto& [whose, login] : known) {
    const auto& [before, index] = whose;
    const User* const user = find(before->unlimited->name);
    if (user == nullptr) continue;
    const auto same = std::ranges::find(user->hashes, before->hashes[index]);
    if (same == user->hashes.end()) continue;
    accepted_[{user, static_cast<std::size_t>(same - user->hashes.begin())}] = login;
  }
}

Credentials::User Credentials::make_user(const UserEntry& entry) const {
  User user{.permissions = entry.permissions,
            .digests = {nobody_, nobody_},
            .tokens_issued_after = entry.tokens_issued_after};
  if (const WallTime* shared =
          shared_revocations_.find(entry.is_pattern ? entry.prefix() : entry.user)) {
    user.tokens_issued_after = std::max(*shared, entry.tokens_issued_after.value_or(*shared));
  }
  user.permissions |= everybody_.permissions;
  const bool may_write = Permissions{Permission::kExecute}.without(user.permissions).empty();
  user.unlimited = std::make_shared<const Identity>(Identity{entry.user, {}, may_write});
  if (const UserEntry& own = entry.limits.empty() ? everybody_ : entry; !own.limits.empty()) {
    user.limited = std::make_shared<const Identity>(Identity{
        .name = entry.user, .limits = own.limits, .may_write = true, .time_limit = own.time_limit});
  }
  return user;
}

Decision Credentials::check(const std::optional<Login>& login, Needs needs) const {
  // No user has the empty name, and nobody_ is the digest of its login with the empty password.
  if (!login || login->user.empty()) return decide(anonymous_, needs);

  const User* user = find(login->user);
  switch (judge(user, digest_.of(*login))) {
    // Check permissions last: a faster refusal of users who lack them would reveal which users
    // exist.
    case Password::kRight:
      return decide(*user, needs);
    case Password::kWrong:
      return decide(anonymous_, needs);
    case Password::kNotKnown:
      break;
  }
  // Only the name would be gained, which is worth a hash only for SQL: current_user() returns it,
  // and idempotency keys belong to it, so it must be the same on every node.
  const bool runs_sql = needs.permissions.without(kSql) != needs.permissions;
  if (!runs_sql && needs.permissions.without(everybody_.permissions).empty()) {
    return decide(anonymous_, needs);
  }
  return {Verdict::kNeedsHashing};
}

Decision Credentials::verify(const std::optional<Login>& login, Needs needs) const {
  // An earlier request with the same login may have settled this in the meantime.
  Decision known = check(login, needs);
  if (known.verdict != Verdict::kNeedsHashing || !login) return known;

  const User* user = find(login->user);
  return decide(hash(user, *login) ? *user : anonymous_, needs);
}

Decision Credentials::check_token(const Claims& claims, Needs needs) const {
  if (!claims.subject && !without_subject_) return {.why = kTokenNamesNoUser};
  const User* user = claims.subject ? find_or_match(*claims.subject) : &*without_subject_;
  if (user == nullptr || claims.subject == "*") return {.why = "the token's subject is not a user"};
  if (user->is_shut_out) return {.why = "the token's user has no permissions"};
  if (user->tokens_issued_after) {
    if (!claims.issued) return {.why = R"(this user's tokens need the claim "iat", in seconds)"};
    const auto first = std::chrono::ceil<std::chrono::seconds>(*user->tokens_issued_after);
    if (*claims.issued < first.time_since_epoch().count()) {
      return {.why = "the token was issued before its user's tokens_issued_after"};
    }
  }
  if (claims.reads_only && needs.permissions.without(kChanging) != needs.permissions) {
    return {.why = "the token is read-only"};
  }
  const Decision decision = decide(*user, needs);
  if (!decision.is_allowed()) return {.why = "the token lacks the permission"};
  Identity identity = *decision.identity;
  identity.name = claims.subject.value_or("");
  identity.may_write = identity.may_write && !claims.reads_only;
  // No login has the empty user, so no password leads to the same fingerprint.
  identity.token_fingerprint =
      fingerprint_of({"", (claims.reads_only ? "ro:" : "rw:") + identity.name});
  return allowed_as(std::make_shared<const Identity>(std::move(identity)));
}

Identity Credentials::writer_named(std::string_view name) const {
  const User* user = name.empty() ? &anonymous_ : find_or_match(name);
  if (user == nullptr) return {};
  const Decision decision = decide(*user, or_limited({Permission::kExecute}));
  if (!decision.is_allowed()) return {};
  Identity writer = *decision.identity;
  writer.name = name;
  if (writer.is_limited()) return writer;
  using enum sqlite::Right;
  writer.limits = sqlite::UserLimits::encode(
      {{std::string(sqlite::UserLimits::kAllTables), {kRead, kInsert, kUpdate, kDelete}}});
  return writer;
}

Nanos Credentials::time_limit_of(std::string_view name) const {
  const User* user = find_or_match(name);
  const std::shared_ptr<const Identity>& limited = (user == nullptr ? anonymous_ : *user).limited;
  return limited ? limited->time_limit : Nanos(0);
}

const Credentials::User* Credentials::find_or_match(std::string_view name) const {
  const User* own = find(name);
  return own != nullptr ? own : patterns_.find(name);
}

const Credentials::User* Credentials::find(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

Decision Credentials::decide(const User& user, Needs needs) {
  const Permissions missing = needs.permissions.without(user.permissions);
  if (missing.empty()) return allowed_as(user.unlimited);
  if (needs.admits_limited && user.limited && missing.without(kSql).empty()) {
    return allowed_as(user.limited);
  }
  return {.has_right_password = !user.unlimited->name.empty()};
}

Credentials::Password Credentials::judge(const User* user, const Digest& digest) const {
  bool right_in_clear = false;
  for (const Digest& each : (user == nullptr ? anonymous_ : *user).digests) {
    right_in_clear |= KeyedDigest::equal(digest, each);
  }
  if (right_in_clear) return Password::kRight;
  if (stand_in_.empty()) return Password::kWrong;

  const MutexLock lock(mutex_);
  for (std::size_t i = 0; i < hashes_max_; i++) {
    const auto accepted = accepted_.find({user, i});
    if (accepted != accepted_.end() && KeyedDigest::equal(digest, accepted->second)) {
      return Password::kRight;
    }
  }
  return KeyedDigest::equal(digest, rejected_[digest[0]]) ? Password::kWrong : Password::kNotKnown;
}

bool Credentials::hash(const User* user, const Login& login) const {
  const Digest digest = digest_.of(login);
  for (std::size_t i = 0; i < hashes_max_; i++) {
    const bool has_hash = user != nullptr && i < user->hashes.size();
    if (bcrypt_matches(has_hash ? user->hashes[i] : stand_in_, login.password) && has_hash) {
      const MutexLock lock(mutex_);
      accepted_[{user, i}] = digest;
      return true;
    }
  }
  const MutexLock lock(mutex_);
  rejected_[digest[0]] = digest;
  return false;
}

}  // namespace rqlite::auth
