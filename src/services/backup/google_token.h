#pragma once

#include <functional>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/backup/network.h"

namespace rqlite::backup {

// The key of a Google service account, from the JSON file that Google makes for it.
struct ServiceAccount {
  std::string client_email;
  std::string private_key;  // PEM
  std::string token_uri = "https://oauth2.googleapis.com/token";

  static Result<ServiceAccount> read(FileSystem& files, const std::string& path);
};

// A signed statement (RFC 7523) by which the account asks for access to storage, valid for an hour.
// kInvalid: the private key cannot be used.
Result<std::string> make_assertion(const ServiceAccount& account, WallTime now);

// Access to Google's services as a service account. Used by one thread; blocks.
class GoogleToken {
 public:
  // `account` reads its file, which may be replaced at any time. `clock` must outlive *this.
  GoogleToken(std::function<Result<ServiceAccount>()> account, Send send, const Clock& clock);

  // A token that is valid for two more minutes.
  Result<std::string> get();
  // The service has refused the token: ask for a new one next time.
  void forget() { token_.clear(); }

 private:
  const std::function<Result<ServiceAccount>()> account_;
  const Send send_;
  const Clock& clock_;
  std::string token_;
  WallTime expires_;
};

}  // namespace rqlite::backup
