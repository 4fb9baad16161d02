#include "services/backup/encryption.h"

#include <algorithm>
#include <utility>

#include "common/base/text_encoding.h"
#include "services/backup/sha256.h"

namespace rqlite::backup {

Result<Encryption> Encryption::parse(std::string_view flag) {
  if (flag.empty()) return Encryption();
  if (flag == "none") return Encryption{.is_turned_off = true};
  Result<std::vector<age::Recipient>> recipients = age::parse_recipients(flag);
  if (!recipients.ok()) return recipients.error().with_context("invalid -auto-backup-recipient");
  return Encryption{.recipients = std::move(*recipients)};
}

std::string Encryption::recipients_id() const {
  constexpr std::size_t kIdDigits = 32;
  if (recipients.empty()) return "";
  std::vector<age::Recipient> sorted = recipients;
  std::ranges::sort(sorted, {}, &age::Recipient::key);
  Sha256 digest;
  for (const age::Recipient& each : sorted) digest.add(each.key);
  return digest.finish().substr(0, kIdDigits);
}

Status Encryption::may_follow(const std::string& last_recipients) const {
  if (last_recipients.empty() || !recipients.empty() || is_turned_off) return {};
  return {Code::kFailed,
          "the last backup there is encrypted, and this node has no -auto-backup-recipient. Give "
          "all nodes that flag, with the value none if backups should no longer be encrypted"};
}

bool Encryption::is_for_any(const std::vector<age::Identity>& identities) const {
  return std::ranges::any_of(identities, [&](const age::Identity& each) {
    return std::ranges::count(recipients, each.recipient) > 0;
  });
}

Result<std::vector<age::Identity>> read_identities(FileSystem& files, const std::string& path) {
  if (path.empty()) return no_identity();
  const Result<Bytes> text = read_text_file(files, path);
  Result<std::vector<age::Identity>> identities =
      text.ok() ? age::parse_identities(*text) : text.error();
  if (identities.ok()) return identities;
  return invalid("cannot use " + path + " as -auto-backup-identity: " + identities.error().text());
}

Status no_identity() {
  return invalid(
      "the backup is encrypted with age: set -auto-backup-identity to the file with its private "
      "key");
}

}  // namespace rqlite::backup
