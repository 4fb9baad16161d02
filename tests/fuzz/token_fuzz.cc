// A JSON Web Token, its payload, and a file of public keys.
#include <cstddef>
#include <cstdint>

#include "api/auth/token.h"
#include "common/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace auth = rqlite::auth;
  static const auth::PrivateKey kKey = auth::PrivateKey::generate();
  static const auth::TokenVerifier kVerifier(*auth::PublicKey::parse_all(kKey.public_pem()), {});
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auth::TokenOutcome forged = kVerifier.verify(text, {});
  CHECK(!forged.claims && !forged.refusal.empty());
  const auth::TokenOutcome payload = auth::parse_claims(text);
  CHECK(payload.claims.has_value() == payload.refusal.empty());
  const auto keys = auth::PublicKey::parse_all(text);
  CHECK(keys.ok() || keys.error().code() == rqlite::Code::kInvalid);
  return 0;
}
