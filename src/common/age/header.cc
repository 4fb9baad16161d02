#include "common/age/header.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/age/primitives.h"
#include "common/age/signature.h"
#include "common/base/base64.h"
#include "common/base/text.h"

namespace rqlite::age {
namespace {

constexpr std::string_view kVersionLine = "age-encryption.org/v1";
constexpr std::string_view kStanzaMark = "-> ";
constexpr std::string_view kX25519Type = "X25519";
constexpr std::size_t kBodyColumns = 64;

// Each wrapping key is used once.
constexpr BytesView kZeroNonce("\0\0\0\0\0\0\0\0\0\0\0\0", kNonceBytes);

struct Stanza {
  std::vector<std::string_view> arguments;  // the first is its type
  Bytes body;
};

Status corrupt_header(const std::string& why) {
  return invalid("the header of the encrypted file is corrupt: " + why);
}

Bytes to_unpadded_base64(BytesView bytes) {
  Bytes text = encode_base64(bytes);
  while (text.ends_with('=')) text.pop_back();
  return text;
}

std::optional<Bytes> from_unpadded_base64(std::string_view text) {
  return text.ends_with('=') ? std::nullopt : decode_base64_leniently(text);
}

Bytes wrapping_key(BytesView shared_secret, BytesView share, const Recipient& recipient) {
  return hkdf_sha256(shared_secret, Bytes(share) + recipient.key, "age-encryption.org/v1/X25519");
}

Bytes header_mac(BytesView text, BytesView file_key) {
  return hmac_sha256(hkdf_sha256(file_key, "", "header"), text);
}

// Parses the stanza at the start of `text`, and removes it.
Result<Stanza> take_stanza(std::string_view& text) {
  std::string_view line = take_until(text, '\n');
  if (!line.starts_with(kStanzaMark) || line.ends_with(' ')) {
    return corrupt_header("a line is malformed");
  }
  line.remove_prefix(kStanzaMark.size());
  Stanza stanza;
  while (!line.empty()) {
    const std::string_view argument = take_until(line, ' ');
    const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
    if (argument.empty() || !std::ranges::all_of(argument, is_visible)) {
      return corrupt_header("the arguments of a recipient are malformed");
    }
    stanza.arguments.push_back(argument);
  }
  do {
    line = take_until(text, '\n');
    const std::optional<Bytes> bytes = from_unpadded_base64(line);
    if (!bytes || line.size() > kBodyColumns) return corrupt_header("a wrapped key is malformed");
    stanza.body += *bytes;
  } while (line.size() == kBodyColumns);
  return stanza;
}

// The file key in `stanza`; nullopt if that is for none of `identities`.
Result<std::optional<Bytes>> unwrap(const Stanza& stanza, const std::vector<Identity>& identities) {
  if (stanza.arguments.front() == "scrypt") {
    return invalid(
        "the file is encrypted with a passphrase, which is not supported: decrypt it with "
        "`age -d`");
  }
  if (stanza.arguments.front() != kX25519Type) return std::optional<Bytes>();
  const std::optional<Bytes> share =
      stanza.arguments.size() == 2 ? from_unpadded_base64(stanza.arguments[1]) : std::nullopt;
  if (!share || share->size() != kKeyBytes || stanza.body.size() != kFileKeyBytes + kTagBytes) {
    return corrupt_header("an X25519 recipient is malformed");
  }
  for (const Identity& identity : identities) {
    const std::optional<Bytes> secret = x25519_shared_secret(identity.key, *share);
    if (!secret) return corrupt_header("an X25519 recipient has an invalid key");
    const Bytes key = wrapping_key(*secret, *share, identity.recipient);
    if (Bytes file_key; unseal(key, kZeroNonce, stanza.body, file_key)) {
      return std::optional(std::move(file_key));
    }
  }
  return std::optional<Bytes>();
}

Status wrong_key(const std::vector<Identity>& identities) {
  std::string tried;
  for (const Identity& each : identities)
    tried += (tried.empty() ? "" : ", ") + each.recipient.text();
  return invalid("wrong key: the file is not encrypted to " + tried);
}

}  // namespace

Result<Bytes> make_header(const std::vector<Recipient>& recipients, BytesView file_key) {
  Bytes header = Bytes(kVersionLine) + "\n";
  for (const Recipient& recipient : recipients) {
    const Result<Bytes> random = secret_random_bytes(kKeyBytes);
    const Result<Identity> ephemeral = random.ok() ? Identity::from_key(*random) : random.error();
    if (!ephemeral.ok()) return ephemeral.error();
    const Bytes& share = ephemeral->recipient.key;
    const std::optional<Bytes> secret = x25519_shared_secret(ephemeral->key, recipient.key);
    if (!secret) return invalid(recipient.text() + " is not a valid X25519 key");
    Bytes body;
    RETURN_IF_ERROR(seal(wrapping_key(*secret, share, recipient), kZeroNonce, file_key, body));
    header.append(kStanzaMark).append(kX25519Type).append(" " + to_unpadded_base64(share) + "\n");
    header += to_unpadded_base64(body) + "\n";
  }
  header += kMacMark;
  return header + " " + to_unpadded_base64(header_mac(header, file_key)) + "\n";
}

Status check_version(BytesView line) {
  if (line == kVersionLine) return {};
  if (is_armored(line)) {
    return invalid(
        "the encrypted file is ASCII-armored, which is not supported: decrypt it with `age -d`");
  }
  if (!is_encrypted(line)) return invalid("the file is not in the age format");
  if (line.ends_with('\r')) return corrupt_header("its line ends were converted to CRLF");
  return invalid("the encrypted file is not in version 1 of the age format");
}

Result<Bytes> open_header(BytesView header, const std::vector<Identity>& identities) {
  std::string_view rest = header;
  RETURN_IF_ERROR(check_version(take_until(rest, '\n')));
  std::optional<Bytes> file_key;
  do {
    const Result<Stanza> stanza = take_stanza(rest);
    if (!stanza.ok()) return stanza.error();
    Result<std::optional<Bytes>> unwrapped = unwrap(*stanza, identities);
    if (!unwrapped.ok()) return unwrapped.error();
    if (!file_key) file_key = std::move(*unwrapped);
  } while (!rest.starts_with(kMacMark));
  rest.remove_prefix(kMacMark.size());
  const BytesView covered = header.substr(0, header.size() - rest.size());
  const std::string_view line = take_until(rest, '\n');
  const std::optional<Bytes> mac =
      line.starts_with(' ') ? from_unpadded_base64(line.substr(1)) : std::nullopt;
  if (!mac || mac->size() != kKeyBytes) return corrupt_header("its MAC is malformed");
  if (!file_key) return wrong_key(identities);
  if (!is_same_secret(*mac, header_mac(covered, *file_key))) {
    return corrupt_header("its MAC does not match");
  }
  return std::move(*file_key);
}

}  // namespace rqlite::age
