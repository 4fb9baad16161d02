#include "api/auth/credentials_file.h"

#include <simdjson.h>

#include <algorithm>
#include <utility>

#include "api/auth/bcrypt.h"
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

Status read_permissions(dom::element value, UserEntry& to) {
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

Result<UserEntry> read_entry(dom::element element) {
  dom::object object;
  if (element.get_object().get(object) != simdjson::SUCCESS) return invalid("is not an object");
  UserEntry entry;
  std::optional<std::string> user;
  for (const auto& [key, value] : object) {
    if (equal_ignoring_case(key, "username")) {
      RETURN_IF_ERROR(read_text("username", value, user));
    } else if (equal_ignoring_case(key, "password")) {
      RETURN_IF_ERROR(read_text("password", value, entry.password));
    } else if (equal_ignoring_case(key, "perms")) {
      RETURN_IF_ERROR(read_permissions(value, entry));
    } else {
      entry.warnings.push_back(describe_unknown_key(key, {"username", "password", "perms"}));
    }
  }
  // Such an entry grants nothing, so it is a mistake that must not go unnoticed.
  if (!user || user->empty()) return invalid("has no username");
  // Such a user could log in with the hash, and not with the password.
  if (entry.password && is_other_hash(*entry.password)) {
    return invalid("the password of " + *user +
                   " is a hash, but not of bcrypt: use a bcrypt hash or clear text");
  }
  // Used as clear text, a broken hash would lock out its user and admit anyone who saw the file.
  if (entry.password && begins_like_bcrypt(*entry.password) && bcrypt_cost(*entry.password) == 0) {
    return invalid("password begins like a bcrypt hash, and is none of a cost from " +
                   std::to_string(kBcryptCostMin) + " to " + std::to_string(kBcryptCostMax));
  }
  entry.user = *std::move(user);
  return entry;
}

}  // namespace

Result<std::vector<UserEntry>> parse_credentials_file(std::string_view text) {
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
    return std::vector<UserEntry>();
  }

  std::vector<UserEntry> entries;
  for (const dom::element element : elements) {
    Result<UserEntry> entry = read_entry(element);
    if (!entry.ok()) {
      return entry.error().with_context("entry " + std::to_string(entries.size() + 1));
    }
    entries.push_back(*std::move(entry));
  }
  return entries;
}

}  // namespace rqlite::auth
