#include "api/auth/credentials_file.h"

#include <fmt/format.h>
#include <simdjson.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "api/auth/bcrypt.h"
#include "api/auth/limits_entry.h"
#include "api/auth/prefix_map.h"
#include "common/base/date_time.h"
#include "common/base/text.h"
#include "common/json/json.h"
#include "common/json/mistakes.h"
#include "common/json/unknown_key.h"

namespace rqlite::auth {

namespace dom = simdjson::dom;

namespace {

// A generated file has the same mistake in each of its entries.
constexpr std::size_t kMistakesMax = 100;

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
};

Status read_permissions(dom::element value, UserEntry& to, LimitKeys& keys) {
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
    if (permissions.empty()) {
      to.withheld.push_back(
          fmt::format("perms has the unknown permission {}, which allows nothing: correct or "
                      "remove it",
                      simdjson::minify(element)));
    }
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

// The first permission of `entry` with which a client reads or changes rows regardless of limits;
// empty if it has none. History has the rows of all tables, leader-ops shows the statements of
// other users, and whoever joins gets a copy of the database.
std::string_view way_around_limits(const UserEntry& entry) {
  for (const std::string_view name : {"all", "query", "execute", "history", "backup", "load",
                                      "leader-ops", "join", "join-read-only"}) {
    // Operators let everybody join if only their nodes can reach the Raft port.
    if (entry.user == "*" && name.starts_with("join")) continue;
    if (Permissions::of_name(name).without(entry.permissions).empty()) return name;
  }
  return {};
}

Status check_has_no_limits(const LimitKeys& keys) {
  Mistakes mistakes;
  for (const auto& [key, value] : {std::pair{"tables", keys.tables},
                                   {"max_rows", keys.max_rows},
                                   {"max_seconds", keys.max_seconds}}) {
    if (!value || value->is_null()) continue;
    mistakes.add(invalid(fmt::format(
        R"({} would limit nothing: give the user the permission "limited", or remove the key)",
        key)));
  }
  return mistakes.status();
}

Status read_limits(const LimitKeys& keys, UserEntry& entry) {
  if (const std::string_view other = way_around_limits(entry); !other.empty()) {
    return invalid(fmt::format(
        "the permission limited cannot be combined with {}: move that to another user", other));
  }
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

// The values of an entry that read_entry() interprets once it knows all keys.
struct EntryKeys {
  std::optional<std::string> user;
  std::optional<std::string> pattern;
  std::optional<dom::element> issued_after;
  LimitKeys limits;
};

Status read_entry_key(std::string_view key, dom::element value, UserEntry& entry, EntryKeys& keys) {
  const std::string name = to_lower(key);
  if (name == "username") return read_text(name, value, keys.user);
  if (name == "usernames") return read_text(name, value, keys.pattern);
  if (name == "password") return read_text(name, value, entry.password);
  if (name == "second_password") return read_text(name, value, entry.second_password);
  if (name == "perms") return read_permissions(value, entry, keys.limits);
  if (name == "tokens_issued_after") {
    keys.issued_after = value;
  } else if (name == "tables") {
    keys.limits.tables = value;
  } else if (name == "max_rows") {
    keys.limits.max_rows = value;
  } else if (name == "max_seconds") {
    keys.limits.max_seconds = value;
  } else {
    return unknown_key(key, {"username", "usernames", "password", "second_password", "perms",
                             "tables", "max_rows", "max_seconds", "tokens_issued_after"});
  }
  return {};
}

// A template's unset variable must not open the account.
void drop_empty_passwords(UserEntry& entry) {
  if (entry.second_password == "") {
    entry.second_password.reset();
    entry.warnings.emplace_back("second_password is empty, and is ignored");
  }
  if (entry.password == "" && entry.user != "*") {
    entry.password.reset();
    entry.withheld.emplace_back(
        "the password is empty, so nobody can log in with it: set one, or remove the key if the "
        "user has only tokens");
  }
}

Result<UserEntry> read_entry(dom::element element) {
  dom::object object;
  if (element.get_object().get(object) != simdjson::SUCCESS) return invalid("is not an object");
  UserEntry entry;
  EntryKeys keys;
  Mistakes mistakes;
  std::set<std::string> seen;
  for (const auto& [key, value] : object) {
    if (is_comment_key(key)) continue;
    const bool is_new = seen.insert(to_lower(key)).second;
    mistakes.add(is_new ? read_entry_key(key, value, entry, keys) : repeated_key(key));
  }
  entry.is_pattern = keys.pattern && !keys.user;
  entry.user = keys.user.value_or(keys.pattern.value_or(""));
  if (entry.is_pattern) {
    mistakes.add("usernames \"" + entry.user + '"', check_pattern(entry, keys.limits));
  } else if (entry.user.empty()) {
    if (mistakes.empty()) mistakes.add(invalid("has no username"));
    return mistakes.status();
  } else if (keys.pattern) {
    mistakes.add(invalid("has both username and usernames: remove one of the two"));
  }
  if (keys.issued_after) {
    mistakes.add("tokens_issued_after of " + entry.user,
                 read_tokens_issued_after(*keys.issued_after, entry));
  }
  mistakes.add(check_password("password", entry.password, entry.user));
  mistakes.add(check_password("second_password", entry.second_password, entry.user));
  if (keys.limits.is_limited) {
    mistakes.add("limited user " + entry.user, read_limits(keys.limits, entry));
  } else {
    mistakes.add("user " + entry.user, check_has_no_limits(keys.limits));
  }
  RETURN_IF_ERROR(mistakes.status());
  warn_of_name(entry);
  drop_empty_passwords(entry);
  return entry;
}

// Adds the entries of `list` to `entries`.
Status read_entries(dom::array list, std::vector<UserEntry>& entries) {
  Mistakes mistakes;
  std::size_t number = entries.size();
  for (const dom::element element : list) {
    number++;
    if (mistakes.texts().size() >= kMistakesMax) {
      mistakes.add(invalid(fmt::format("the entries from {} on are not checked", number)));
      break;
    }
    Result<UserEntry> entry = read_entry(element);
    if (entry.ok()) {
      entries.push_back(*std::move(entry));
    } else {
      mistakes.add(fmt::format("entry {}", number), entry.error());
    }
  }
  return mistakes.status();
}

// A pattern cannot be shut out, because its date also revokes the tokens of users who have entries
// of their own. The same holds for the user * with a date.
Status shut_out(UserEntry& entry, const std::string& why) {
  if (entry.is_pattern) return invalid(fmt::format(R"(usernames "{}": {})", entry.user, why));
  if (entry.user == "*" && entry.tokens_issued_after) return invalid("user *: " + why);
  entry = {.user = std::move(entry.user),
           .password = {},
           .permissions = {},
           .withheld = {"this user is shut out, because " + why},
           .is_shut_out = true};
  return {};
}

// Nothing tells which of two entries its owner has meant.
Status shut_out_repeated_names(std::vector<UserEntry>& entries) {
  std::map<std::pair<std::string, bool>, std::size_t> first_places;
  for (std::size_t at = 0; at < entries.size(); at++) {
    const auto [first, is_new] =
        first_places.try_emplace({entries[at].user, entries[at].is_pattern}, at);
    if (is_new) continue;
    const std::string why =
        fmt::format("entries {} and {} have the same name: remove one", first->second + 1, at + 1);
    RETURN_IF_ERROR(shut_out(entries[at], why));
    RETURN_IF_ERROR(shut_out(entries[first->second], why));
    entries[first->second].withheld.clear();  // the later entry tells of both
  }
  return {};
}

// The text after the list may have been appended to restrict a user, so it cannot be ignored.
Status shut_out_second_list(std::string_view rest, std::vector<UserEntry>& entries) {
  if (trimmed(rest).empty()) return {};
  dom::parser parser;
  dom::array list;
  if (parser.parse(rest.data(), rest.size()).get(list) != simdjson::SUCCESS) {
    return invalid("text follows the list of users: remove it, or move it into the list");
  }
  const std::size_t first = entries.size();
  RETURN_IF_ERROR(read_entries(list, entries));
  for (std::size_t at = first; at < entries.size(); at++) {
    RETURN_IF_ERROR(shut_out(entries[at], "its entry is in a second list: move it to the first"));
  }
  return {};
}

// Such an entry shuts a user out if a pattern would let it in. Otherwise it is a mistake.
void warn_of_entries_without_permissions(std::vector<UserEntry>& entries) {
  PrefixMap<bool> patterns;
  for (const UserEntry& entry : entries) {
    if (entry.is_pattern) patterns.set(entry.prefix(), true);
  }
  for (UserEntry& entry : entries) {
    if (entry.names_permissions || entry.is_shut_out) continue;
    // With a date, the owner probably expects the permissions of the pattern.
    if (patterns.find(entry.user) == nullptr || entry.tokens_issued_after) {
      entry.warnings.emplace_back("this user has no permissions");
    }
  }
}

// A limited user could leave out its password, and use what the user * may do.
Status check_limits_hold(const std::vector<UserEntry>& entries) {
  const auto everybody = std::ranges::find(entries, "*", &UserEntry::user);
  const auto limited =
      std::ranges::find_if(entries, [](const UserEntry& each) { return !each.limits.empty(); });
  if (everybody == entries.end() || limited == entries.end()) return {};
  const std::string_view other = way_around_limits(*everybody);
  if (other.empty()) return {};
  return invalid(fmt::format(
      "the limits of {} would not hold, because the user * has {}: move that to a user with a "
      "password",
      limited->user, other));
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

  std::vector<UserEntry> entries;
  RETURN_IF_ERROR(read_entries(elements, entries));
  RETURN_IF_ERROR(shut_out_second_list(text.substr(list.size()), entries));
  RETURN_IF_ERROR(shut_out_repeated_names(entries));
  RETURN_IF_ERROR(check_limits_hold(entries));
  warn_of_entries_without_permissions(entries);
  return entries;
}

}  // namespace rqlite::auth
