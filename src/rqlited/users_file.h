#pragma once

#include <string>

#include "api/auth/credentials.h"
#include "api/auth/token.h"
#include "rqlited/reloaded_file.h"

namespace rqlite::rqlited {

// The credentials file of -auth. Logs a warning for each likely mistake.
class UsersFile : public ReloadedFile<auth::Credentials> {
 public:
  UsersFile(const std::string& path, FileSystem& files, const Clock& clock, ReloadStates& states);
};

// Fails with a line for each mistake in the credentials file, including those with which a node
// starts and shuts a user out.
Status check_users_file(const std::string& path, FileSystem& files, const Clock& clock);

// The public keys of -auth-jwt-key-file.
class TokenKeysFile : public ReloadedFile<auth::TokenVerifier> {
 public:
  TokenKeysFile(const std::string& path, auth::TokenVerifier::Options options, FileSystem& files,
                const Clock& clock, ReloadStates& states);
};

}  // namespace rqlite::rqlited
