#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/age/keys.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::backup {

// What -auto-backup-recipient asks for.
struct Encryption {
  std::vector<age::Recipient> recipients = {};  // empty: backups are not encrypted
  // The operator has said so. A node that merely lacks the flag stores no backup after an encrypted
  // one.
  bool is_turned_off = false;

  // `flag` is public keys separated by commas, "none", or empty.
  static Result<Encryption> parse(std::string_view flag);

  // Identifies the recipients, in any order; empty if there are none.
  [[nodiscard]] std::string recipients_id() const;
  // An error if this node would store plain text after a backup with this recipients_id().
  [[nodiscard]] Status may_follow(const std::string& last_recipients) const;
  // Whether one of `identities` can decrypt the backups.
  [[nodiscard]] bool is_for_any(const std::vector<age::Identity>& identities) const;
};

// Reads the file of -auto-backup-identity. All errors are kInvalid, also that `path` is empty.
Result<std::vector<age::Identity>> read_identities(FileSystem& files, const std::string& path);

// Supplies the private keys when a backup turns out to be encrypted.
using GetIdentities = std::function<Result<std::vector<age::Identity>>()>;

// The error of a node that has none.
Status no_identity();

}  // namespace rqlite::backup
