#include "common/curl/aws_signature.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <span>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/base/date_time.h"
#include "common/base/text.h"

namespace rqlite::curl {
namespace {

using Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::span<const unsigned char> octets(std::string_view text) {
  return {reinterpret_cast<const unsigned char*>(text.data()), text.size()};
}

Digest hmac(std::span<const unsigned char> key, std::string_view text) {
  Digest digest{};
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), octets(text).data(),
             text.size(), digest.data(), nullptr) != nullptr);
  return digest;
}

std::string single_spaced(std::string_view value) {
  std::string text(trimmed(value));
  const auto repeats =
      std::ranges::unique(text, [](char a, char b) { return a == ' ' && b == ' '; });
  text.erase(repeats.begin(), repeats.end());
  return text;
}

}  // namespace

Headers sign_for_s3(SignedRequest request, const AwsLogin& login, WallTime now) {
  const std::string time = format_time(now, "%Y%m%dT%H%M%SZ");
  Headers headers = std::move(request.headers);
  headers.emplace_back("Host", request.host);
  headers.emplace_back("X-Amz-Date", time);
  headers.emplace_back("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD");
  if (!login.session_token.empty())
    headers.emplace_back("X-Amz-Security-Token", login.session_token);

  Headers sorted;
  for (const auto& [name, value] : headers)
    sorted.emplace_back(to_lower(name), single_spaced(value));
  std::ranges::sort(sorted);
  std::string names;
  std::string canonical = fmt::format("{}\n{}\n{}\n", request.method, request.path, request.query);
  for (const auto& [name, value] : sorted) {
    names += (names.empty() ? "" : ";") + name;
    canonical += fmt::format("{}:{}\n", name, value);
  }
  canonical += fmt::format("\n{}\nUNSIGNED-PAYLOAD", names);
  Digest hash{};
  SHA256(octets(canonical).data(), canonical.size(), hash.data());

  const std::string day = time.substr(0, time.find('T'));
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, login.region);
  const Digest key =
      hmac(hmac(hmac(hmac(octets("AWS4" + login.secret_access_key), day), login.region), "s3"),
           "aws4_request");
  const Digest signature =
      hmac(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{:02x}", time, scope, fmt::join(hash, "")));
  headers.emplace_back(
      "Authorization",
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={:02x}",
                  login.access_key_id, scope, names, fmt::join(signature, "")));
  return headers;
}

}  // namespace rqlite::curl
