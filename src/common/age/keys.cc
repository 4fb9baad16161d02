#include "common/age/keys.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/age/bech32.h"
#include "common/age/primitives.h"
#include "common/age/signature.h"
#include "common/base/text.h"

namespace rqlite::age {
namespace {

constexpr std::string_view kRecipientPrefix = "age";
constexpr std::string_view kIdentityPrefix = "age-secret-key-";

constexpr const char* kMistyped = "it is mistyped or incomplete: its checksum does not match";
constexpr const char* kOtherKind = "only X25519 keys are supported, not those of SSH or of plugins";

Result<Recipient> parse_recipient(std::string_view text) {
  if (contains_identity(text)) {
    return invalid(
        "it is a private key, which must stay secret: `age-keygen -y` prints its public key");
  }
  if (text.starts_with("ssh-")) return invalid(kOtherKind);
  if (!text.starts_with("age1")) return invalid("it is not a public key, which begins with age1");
  // The keys of plugins have longer prefixes, such as "age1yubikey".
  const std::string_view prefix = text.substr(0, text.rfind('1'));
  std::optional<Bytes> key = decode_bech32(prefix, text);
  if (!key) return invalid(kMistyped);
  if (prefix != kRecipientPrefix || key->size() != kKeyBytes) return invalid(kOtherKind);
  // Any private key shows whether encryption to this one is possible.
  const Result<Identity> probe = Identity::from_key(Bytes(kKeyBytes, '\x01'));
  if (!probe.ok()) return probe.error();
  if (!x25519_shared_secret(probe->key, *key)) return invalid("it is not a valid X25519 key");
  return Recipient{std::move(*key)};
}

Result<Identity> parse_identity(std::string_view line) {
  if (line.starts_with("age1")) return invalid("it is a public key, not a private one");
  if (!line.starts_with("AGE-SECRET-KEY-1")) {
    const bool is_other = line.starts_with("AGE-") || line.starts_with("-----BEGIN");
    return invalid(is_other ? kOtherKind
                            : "it is not a private key, which begins with AGE-SECRET-KEY-1");
  }
  std::optional<Bytes> key = decode_bech32(kIdentityPrefix, line);
  if (!key || key->size() != kKeyBytes) return invalid(kMistyped);
  return Identity::from_key(std::move(*key));
}

}  // namespace

std::string Recipient::text() const { return encode_bech32(kRecipientPrefix, key); }

Result<Identity> Identity::from_key(Bytes secret) {
  Result<Bytes> public_key = x25519_public_key(secret);
  if (!public_key.ok()) return public_key.error();
  return Identity{std::move(secret), {std::move(*public_key)}};
}

bool contains_identity(std::string_view text) {
  return to_lower(text).find(std::string(kIdentityPrefix) + "1") != std::string::npos;
}

Result<std::vector<Recipient>> parse_recipients(std::string_view list) {
  const std::vector<std::string_view> texts = split_trimmed(list, ',');
  if (texts.size() > kRecipientsMax) {
    return invalid("there are more than " + std::to_string(kRecipientsMax) + " keys");
  }
  std::vector<Recipient> recipients;
  for (std::size_t i = 0; i < texts.size(); i++) {
    Result<Recipient> recipient = parse_recipient(texts[i]);
    if (!recipient.ok()) return recipient.error().with_context("key " + std::to_string(i + 1));
    if (std::ranges::count(recipients, *recipient) == 0)
      recipients.push_back(std::move(*recipient));
  }
  return recipients;
}

Result<std::vector<Identity>> parse_identities(std::string_view file) {
  if (is_encrypted(file)) return invalid("it is itself encrypted: decrypt it with `age -d` first");
  const std::vector<std::string_view> lines = split_trimmed(file, '\n');
  std::vector<Identity> identities;
  for (std::size_t i = 0; i < lines.size(); i++) {
    if (lines[i].empty() || lines[i].starts_with('#')) continue;
    Result<Identity> identity = parse_identity(lines[i]);
    if (!identity.ok()) return identity.error().with_context("line " + std::to_string(i + 1));
    identities.push_back(std::move(*identity));
  }
  if (identities.empty()) return invalid("it has no private key");
  return identities;
}

}  // namespace rqlite::age
