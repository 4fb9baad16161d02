#include "api/auth/credentials_file.h"

#include <simdjson.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/auth/bcrypt.h"
#include "api/auth/limits_entry.h"
#include "api/auth/prefix_map.h"
#include "common/base/date_time.h"
#include "common/base/text.h"
#include "common/json/json.h"
#include "common/json/unknown_key.h"

namespace rqlite::auth {

namespace dom = simdjson::dom;

namespace {

// Reads a string; nullopt if `value` is null.
Status read_text(std::string_view key, dom::element value, std::optional<std::string>& to) {
  to.reset();
  if (value.is_null()) return {};
  std::string_view text;
  if (value.get_string().get(text) != simdjson::SUCCESS) {
    return invalid(std::string(key) + " is not a string");
  }
  to = text;
  return {};
}

// What an entry says about limits.
struct LimitKeys {
  bool is_limited = false;
  std::optional<dom::element> tables;
  std::optional<dom::element> max_rows;
  std::optional<dom::element> max_seconds;
  std::string unknown;   // a key without a meaning
  std::string repeated;  // a key that the entry has twice
};

Status read_permissions(dom::element value, UserEntry& to, LimitKeys& keys) {
  keys.is_limited = to.names_permissions = false;
  to.permissions = {};
  to.unknown_permissions.clear();
  if (value.is_null()) return {};
  dom::array names;
  if (value.get_array().get(names) != simdjson::SUCCESS) {
    return invalid("perms is not a list");
  }
  for (const dom::element element : names) {
    std::string_view name;
    if (element.get_string().get(name) != simdjson::SUCCESS) {
      return invalid("perms holds what is not a string");
    }
    to.names_permissions = true;
    keys.is_limited |= name == "limited";
    // rqlite's nodes need the second for change data capture. Here, the cluster's secret serves.
    if (name == "limited" || name == "cdc-hwm-update") continue;
    const Permissions permissions = Permissions::of_name(name);
    to.permissions |= permissions;
    if (permissions.empty()) to.unknown_permissions.emplace_back(name);
  }
  return {};
}

// Whether this is the hash of a password by crypt(), Argon2 or LDAP, but not by bcrypt. Clear text
// may begin with a $, too.
bool is_other_hash(std::string_view password) {
  static constexpr std::string_view kKinds[] = {"$1$",
                                                "$5$",
                                                "$6$",
                                                "$7$",
                                                "$y$",
                                                "$gy$",
                                                "$md5$",
                                                "$sha1$",
                                                "$2$",
                                                "$2x$",
                                                "$apr1$",
                                                "$P$",
                                                "$argon2i$",
                                                "$argon2d$",
                                                "$argon2id$",
                                                "$scrypt$",
                                                "$s0$",
                                                "$pbkdf2$",
                                                "$pbkdf2-sha256$",
                                                "$pbkdf2-sha512$"};
  const bool is_ldap = password.starts_with("{SHA}") || password.starts_with("{SSHA}");
  return is_ldap || std::ranges::any_of(kKinds, [&](std::string_view kind) {
           // A salt or parameters follow, and another $.
           return password.starts_with(kind) &&
                  password.find('$', kind.size()) != std::string_view::npos;
         });
}

Status check_password(const std::string& key, const std::optional<std::string>& password,
                      const std::string& user) {
  if (!password) return {};
  // Such a user could log in with the hash, and not with the password.
  if (is_other_hash(*password)) {
    return invalid("the " + key + " of " + user +
                   " is a hash, but not of bcrypt: use a bcrypt hash or clear text");
  }
  // Used as clear text, a broken hash would lock out its user and admit anyone who saw the file.
  if (begins_like_bcrypt(*password) && bcrypt_cost(*password) == 0) {
    return invalid(key + " begins like a bcrypt hash, and is none of a cost from " +
                   std::to_string(kBcryptCostMin) + " to " + std::to_string(kBcryptCostMax));
  }
  return {};
}

bool runs_any_sql(const UserEntry& entry) {
  return entry.permissions.without({Permission::kQuery, Permission::kExecute}) != entry.permissions;
}

// History has the rows of all tables, and no limits apply to it.
bool sees_history(const UserEntry& entry) {
  return entry.permissions.without({Permission::kHistory}) != entry.permissions;
}

Status read_limits(const LimitKeys& keys, UserEntry& entry) {
  if (!keys.is_limited) {
    // Not an error, because earlier releases have accepted such a file.
    if (keys.tables || keys.max_rows) {
      entry.warnings.emplace_back(
          "tables and max_rows do not limit this user, who lacks the permission \"limited\"");
    }
    if (keys.max_seconds) {
      entry.warnings.emplace_back(
          "max_seconds does not limit this user, who lacks the permission \"limited\"");
    }
    return {};
  }
  if (runs_any_sql(entry)) {
    return invalid("the permission limited cannot be combined with query, execute or all");
  }
  if (sees_history(entry)) return invalid("the permission limited cannot be combined with history");
  if (!keys.unknown.empty()) {
    return invalid("unknown key \"" + keys.unknown +
                   "\": the keys are username or usernames, password, second_password, "
                   "perms, tables, max_rows, max_seconds and tokens_issued_after");
  }
  if (!keys.repeated.empty()) return invalid("the key \"" + keys.repeated + "\" is repeated");
  if (!keys.tables) return invalid("the key \"tables\" is missing");
  Result<Bytes> limits = encode_limits(*keys.tables, keys.max_rows);
  if (!limits.ok()) return limits.error();
  entry.limits = *std::move(limits);
  if (!keys.max_seconds) return {};
  const Result<Nanos> time = read_time_limit(*keys.max_seconds);
  if (!time.ok()) return time.error();
  entry.time_limit = *time;
  return {};
}

Status check_pattern(const UserEntry& entry, const LimitKeys& keys) {
  if (entry.user.size() < 2 || entry.user.find('*') != entry.user.size() - 1) {
    return invalid(R"(a pattern is a prefix and one * at its end, such as "sensor-*")");
  }
  if (entry.password || entry.second_password) {
    return invalid("a pattern is only for tokens, and cannot have a password");
  }
  // The issuer of tokens alone decides who these users are.
  return keys.is_limited ? Status() : invalid(R"(a pattern needs the permission "limited")");
}

Status read_tokens_issued_after(dom::element value, UserEntry& entry) {
  if (value.is_null()) return {};
  if (entry.user == "*") return invalid("the user * has no tokens");
  std::string_view text;
  // Without a zone, a date or a local time would leave the newest tokens valid.
  constexpr std::size_t kDateLength = 10;
  if (value.get_string().get(text) == simdjson::SUCCESS &&
      text.find_first_of("Zz+-", kDateLength) != std::string_view::npos) {
    entry.tokens_issued_after = parse_date_time(text);
  }
  return entry.tokens_issued_after
             ? Status()
             : invalid(R"(not a time with its zone, such as "2027-01-04T12:00:00Z")");
}

void warn_of_name(UserEntry& entry) {
  if (entry.user.starts_with("job:")) {
    entry.warnings.emplace_back("the writes of this user look like those of a scheduled job");
  }
  if (entry.user.find(':') != std::string::npos && (entry.password || entry.second_password)) {
    entry.warnings.emplace_back(
        "this user cannot log in with a password, because Basic authentication ends a name at its "
        "first colon: use a token, or another name");
  }
  if (!entry.is_pattern && entry.user.size() > 1 && entry.user.ends_with('*')) {
    entry.warnings.emplace_back("this is the name of one user: a pattern needs the key usernames");
  }
}

Result<UserEntry> read_entry(dom::element element) {
  dom::object object;
  if (element.get_object().get(object) != simdjson::SUCCESS) return invalid("is not an object");
  UserEntry entry;
  LimitKeys limits;
  std::optional<std::string> user;
  std::optional<dom::element> pattern;
  std::optional<dom::element> issued_after;
  std::set<std::string> seen;
  for (const auto& [key, value] : object) {
    const std::string name = to_lower(key);
    if (!seen.insert(name).second) limits.repeated = name;
    if (name == "username") {
      RETURN_IF_ERROR(read_text(name, value, user));
    } else if (name == "usernames") {
      pattern = value;
    } else if (name == "tokens_issued_after") {
      issued_after = value;
    } else if (name == "password") {
      RETURN_IF_ERROR(read_text(name, value, entry.password));
    } else if (name == "second_password") {
      RETURN_IF_ERROR(read_text(name, value, entry.second_password));
    } else if (name == "perms") {
      RETURN_IF_ERROR(read_permissions(value, entry, limits));
    } else if (name == "tables") {
      limits.tables = value;
    } else if (name == "max_rows") {
      limits.max_rows = value;
    } else if (name == "max_seconds") {
      limits.max_seconds = value;
    } else {
      limits.unknown = key;
      entry.warnings.push_back(describe_unknown_key(
          key, {"username", "usernames", "password", "second_password", "perms", "tables",
                "max_rows", "max_seconds", "tokens_issued_after"}));
    }
  }
  entry.is_pattern = pattern && !user;
  if (entry.is_pattern) RETURN_IF_ERROR(read_text("usernames", *pattern, user));
  // Such an entry grants nothing, so it is a mistake that must not go unnoticed.
  if (!user || (user->empty() && !entry.is_pattern)) return invalid("has no username");
  entry.user = *std::move(user);
  if (entry.is_pattern) {
    RETURN_IF_ERROR(check_pattern(entry, limits).with_context("usernames \"" + entry.user + '"'));
  } else if (pattern && limits.is_limited) {
    return invalid("limited user " + entry.user + ": has both username and usernames");
  } else if (pattern) {
    // Not an error, because earlier releases have accepted such a file.
    entry.warnings.emplace_back("usernames is ignored beside username");
  }
  if (issued_after) {
    RETURN_IF_ERROR(read_tokens_issued_after(*issued_after, entry)
                        .with_context("tokens_issued_after of " + entry.user));
  }
  warn_of_name(entry);
  RETURN_IF_ERROR(check_password("password", entry.password, entry.user));
  RETURN_IF_ERROR(check_password("second_password", entry.second_password, entry.user));
  RETURN_IF_ERROR(read_limits(limits, entry).with_context("limited user " + entry.user));
  if (entry.second_password == "") {
    entry.second_password.reset();  // a template's unset variable must not open the account
    entry.warnings.emplace_back("second_password is empty, and is ignored");
  }
  if (entry.password == "" && entry.user != "*") {
    entry.warnings.emplace_back("the password is empty, so anyone can log in as this user");
  }
  return entry;
}

// Such an entry shuts a user out if a pattern would let it in. Otherwise it is a mistake.
void warn_of_entries_without_permissions(std::vector<UserEntry>& entries) {
  PrefixMap<bool> patterns;
  for (const UserEntry& entry : entries) {
    if (entry.is_pattern) patterns.set(entry.prefix(), true);
  }
  for (UserEntry& entry : entries) {
    if (entry.names_permissions) continue;
    // With a date, the owner probably expects the permissions of the pattern.
    if (patterns.find(entry.user) == nullptr || entry.tokens_issued_after) {
      entry.warnings.emplace_back("this user has no permissions");
    }
  }
}

// A limited user could leave out its password, and use what the user * may do.
Status check_limits_hold(const std::vector<UserEntry>& entries) {
  std::map<std::pair<std::string_view, bool>, const UserEntry*> users;
  for (const UserEntry& entry : entries) users[{entry.user, entry.is_pattern}] = &entry;
  const auto everybody = users.find({"*", false});
  if (everybody == users.end()) return {};
  for (const auto& [name, user] : users) {
    if (user->limits.empty()) continue;
    if (!runs_any_sql(*everybody->second)) {
      if (!sees_history(*everybody->second)) return {};
      return invalid("the limits of " + user->user +
                     " would not hold, because the user * has history");
    }
    return invalid("the limits of " + user->user +
                   " would not hold, because the user * has query, execute or all: make it "
                   "limited, too");
  }
  return {};
}

}  // namespace

Result<std::vector<UserEntry>> parse_credentials_file(std::string_view text,
                                                      std::vector<std::string>* warnings) {
  // Operators know this error for an empty file.
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return invalid("EOF");

  const std::string list(text.substr(0, end_of_list(text)));
  dom::parser parser;
  dom::element root;
  if (const simdjson::error_code error = parser.parse(list).get(root)) {
    return json_error(text, simdjson::error_message(error), {.only_first = true});
  }
  dom::array elements;
  if (root.get_array().get(elements) != simdjson::SUCCESS) {
    dom::object object;
    if (root.get_object().get(object) != simdjson::SUCCESS) return invalid("EOF");
    if (object.size() != 0) return invalid("not a list of users");
    if (warnings != nullptr) warnings->emplace_back("{} is no list, so there are no users");
    return std::vector<UserEntry>();
  }
  if (warnings != nullptr && !trimmed(text.substr(list.size())).empty()) {
    warnings->emplace_back("the text after the list of users is ignored");
  }

  std::vector<UserEntry> entries;
  std::set<std::pair<std::string, bool>> names;
  for (const dom::element element : elements) {
    Result<UserEntry> entry = read_entry(element);
    if (!entry.ok()) {
      return entry.error().with_context("entry " + std::to_string(entries.size() + 1));
    }
    if (!names.emplace(entry->user, entry->is_pattern).second) {
      entry->warnings.emplace_back("this name is repeated, and only its last entry counts");
    }
    entries.push_back(*std::move(entry));
  }
  RETURN_IF_ERROR(check_limits_hold(entries));
  warn_of_entries_without_permissions(entries);
  return entries;
}

}  // namespace rqlite::auth
