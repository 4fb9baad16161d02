#include "rqlited/users_file.h"

#include <cstddef>
#include <functional>
#include <vector>

#include "common/json/mistakes.h"

namespace rqlite::rqlited {
namespace {

// Enough for 300,000 users with hashed passwords.
constexpr ReloadedKind kUsersKind{"credential store", "auth", 64 << 20};
constexpr ReloadedKind kTokenKeysKind{"token key set", "auth-jwt-key-file"};
// A generated file has the same mistake in each of its entries.
constexpr std::size_t kEntryWarningsMax = 100;

void warn_of_entries(const std::string& path, const std::vector<auth::UserEntry>& entries) {
  std::size_t count = 0;
  for (const auth::UserEntry& entry : entries) {
    for (const std::string& mistake : entry.withheld) {
      if (++count > kEntryWarningsMax) continue;
      warn("rqlited", "{}, user \"{}\": {}", path, entry.user, mistake);
    }
    for (const std::string& warning : entry.warnings) {
      if (++count > kEntryWarningsMax) continue;
      warn("rqlited", "{}, user \"{}\": {}", path, entry.user, warning);
    }
  }
  if (count > kEntryWarningsMax) {
    warn("rqlited", "{}: {} more warnings are left out", path, count - kEntryWarningsMax);
  }
}

Result<UsersFile::Shared> parse_users(const std::string& path, const Bytes& text) {
  std::vector<std::string> warnings;
  const Result<std::vector<auth::UserEntry>> entries =
      auth::parse_credentials_file(text, &warnings);
  if (!entries.ok()) return mistakes_in(path, entries.error());
  for (const std::string& warning : warnings) warn("rqlited", "{}: {}", path, warning);
  warn_of_entries(path, *entries);
  return std::make_shared<const auth::Credentials>(*entries);
}

Result<TokenKeysFile::Shared> parse_token_keys(auth::TokenVerifier::Options options,
                                               const std::string& path, const Bytes& text) {
  Result<std::vector<auth::PublicKey>> keys = auth::PublicKey::parse_all(text);
  if (!keys.ok()) return keys.error().with_context(path);
  if (keys->empty()) warn("rqlited", "{} has no key, so this node refuses all tokens", path);
  return std::make_shared<const auth::TokenVerifier>(*std::move(keys), options);
}

}  // namespace

UsersFile::UsersFile(const std::string& path, FileSystem& files, const Clock& clock,
                     ReloadStates& states)
    : ReloadedFile(kUsersKind, parse_users, path, files, clock, states) {}

Status check_users_file(const std::string& path, FileSystem& files, const Clock& clock) {
  const auto texts = WatchedFiles(files, clock, {path}, kUsersKind.bytes_max).read_if_new();
  if (!texts.ok()) return texts.error();
  CHECK(texts->has_value());
  const auto entries = auth::parse_credentials_file((*texts)->front());
  if (!entries.ok()) return mistakes_in(path, entries.error());
  Mistakes mistakes;
  for (const auth::UserEntry& entry : *entries) {
    for (const std::string& mistake : entry.withheld) {
      mistakes.add(fmt::format(R"({}, user "{}")", path, entry.user), invalid(mistake));
    }
  }
  return mistakes.status();
}

TokenKeysFile::TokenKeysFile(const std::string& path, auth::TokenVerifier::Options options,
                             FileSystem& files, const Clock& clock, ReloadStates& states)
    : ReloadedFile(kTokenKeysKind, std::bind_front(parse_token_keys, options), path, files, clock,
                   states) {}

}  // namespace rqlite::rqlited
