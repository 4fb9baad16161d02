// The value of an Authorization header.
#include <cstddef>
#include <cstdint>

#include "api/auth/login.h"
#include "common/base/base64.h"
#include "common/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view header(reinterpret_cast<const char*>(data), size);
  if (const auto bearer = rqlite::auth::parse_bearer_token(header)) CHECK(!bearer->user.empty());
  const auto login = rqlite::auth::parse_basic_auth(header);
  if (!login) return 0;
  CHECK(!login->user.empty() && login->user.find(':') == std::string::npos);
  // Only one text stands for a login.
  rqlite::Bytes encoded;
  rqlite::append_base64(encoded, login->user + ":" + login->password);
  CHECK(header.substr(6) == encoded);
  return 0;
}
