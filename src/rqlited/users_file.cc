#include "rqlited/users_file.h"

#include <vector>

namespace rqlite::rqlited {
namespace {

Result<UsersFile::Shared> parse_users(const std::string& path, const Bytes& text) {
  std::vector<std::string> warnings;
  const Result<std::vector<auth::UserEntry>> entries =
      auth::parse_credentials_file(text, &warnings);
  if (!entries.ok()) return entries.error();
  for (const std::string& warning : warnings) warn("rqlited", "{}: {}", path, warning);
  for (const auth::UserEntry& entry : *entries) {
    for (const std::string& name : entry.unknown_permissions) {
      warn("rqlited", "{} gives \"{}\" the unknown permission \"{}\", which is ignored", path,
           entry.user, name);
    }
    for (const std::string& warning : entry.warnings) {
      warn("rqlited", "{}, user \"{}\": {}", path, entry.user, warning);
    }
  }
  return std::make_shared<const auth::Credentials>(*entries);
}

Result<TokenKeysFile::Shared> parse_token_keys(const std::string& path, const Bytes& text) {
  Result<std::vector<auth::PublicKey>> keys = auth::PublicKey::parse_all(text);
  if (!keys.ok()) return keys.error().with_context(path);
  return std::make_shared<const auth::TokenVerifier>(*std::move(keys));
}

}  // namespace

UsersFile::UsersFile(const std::string& path, FileSystem& files, const Clock& clock)
    : ReloadedFile("credential store", parse_users, path, files, clock) {}

TokenKeysFile::TokenKeysFile(const std::string& path, FileSystem& files, const Clock& clock)
    : ReloadedFile("token key set", parse_token_keys, path, files, clock) {}

}  // namespace rqlite::rqlited
