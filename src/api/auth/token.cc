#include "api/auth/token.h"

#include <fmt/format.h>
#include <openssl/sha.h>
#include <simdjson.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>
#include <set>

#include "common/base/base64.h"
#include "common/base/json_text.h"

namespace rqlite::auth {
namespace {

using Members = std::map<std::string_view, simdjson::dom::element>;

constexpr std::string_view kMalformedToken = "the token is malformed";
// Issuers set "nbf" to the present time of their own clock, which may be ahead.
constexpr std::int64_t kStartLeewaySeconds = 30;
// As seconds, this is after the year 30000. As milliseconds, it is in 2001.
constexpr std::int64_t kMillisecondsFrom = 1'000'000'000'000;

TokenOutcome refused_token(std::string_view why) { return {.refusal = why}; }

// The members of a JSON object. Nullopt for other JSON, and for a repeated name, which the issuer
// may have read differently.
//
// Issuers write null for claims that they do not set, so those are left out. But a null subject
// comes from a failed lookup of the user, and a token without a subject may run any SQL.
std::optional<Members> members_of(simdjson::dom::parser& parser, std::string_view json) {
  simdjson::dom::object object;
  if (parser.parse(std::string(json).data(), json.size()).get(object) != simdjson::SUCCESS) {
    return std::nullopt;
  }
  Members members;
  std::set<std::string_view> names;
  for (const auto& [name, value] : object) {
    if (!names.insert(name).second) return std::nullopt;
    if (!value.is_null() || name == "sub") members.emplace(name, value);
  }
  return members;
}

// These two return false if the member has another type.
bool read_member(const Members& members, std::string_view name, std::optional<std::string>& to) {
  const auto found = members.find(name);
  if (found == members.end()) return true;
  std::string_view text;
  if (found->second.get(text) != simdjson::SUCCESS) return false;
  to = text;
  return true;
}

bool read_member(const Members& members, std::string_view name, std::optional<std::int64_t>& to) {
  const auto found = members.find(name);
  if (found == members.end()) return true;
  double seconds = 0;
  if (found->second.get(seconds) != simdjson::SUCCESS) return false;
  constexpr double kFarAway = 1e18;
  to = static_cast<std::int64_t>(std::floor(std::clamp(seconds, -kFarAway, kFarAway)));
  return true;
}

// Why a token with this header is refused; empty if it is not.
std::string_view refusal_of_header(std::string_view json) {
  simdjson::dom::parser parser;
  const std::optional<Members> members = members_of(parser, json);
  std::optional<std::string> algorithm;
  if (!members || !read_member(*members, "alg", algorithm)) return kMalformedToken;
  // The second is the name in RFC 9864.
  if (algorithm != "EdDSA" && algorithm != "Ed25519") {
    return "the algorithm of the token must be EdDSA or Ed25519";
  }
  return members->contains("crit") ? "the token's header \"crit\" is not supported" : "";
}

}  // namespace

TokenOutcome parse_claims(std::string_view json) {
  simdjson::dom::parser parser;
  const std::optional<Members> members = members_of(parser, json);
  if (!members) return refused_token(kMalformedToken);
  Claims claims;
  if (!read_member(*members, "sub", claims.subject)) {
    return refused_token(R"(the token is malformed: its claim "sub" must be a string)");
  }
  if (!read_member(*members, "exp", claims.expires)) {
    return refused_token(R"(the token is malformed: its claim "exp" must be a number)");
  }
  if (claims.expires >= kMillisecondsFrom) {
    return refused_token(R"(the token's claim "exp" must count seconds, not milliseconds)");
  }
  if (!read_member(*members, "nbf", claims.not_before)) {
    return refused_token(R"(the token is malformed: its claim "nbf" must be a number)");
  }
  // Few users need this claim, so a wrong one only counts as missing. In milliseconds, it would be
  // later than every date that is meant to revoke the token.
  (void)read_member(*members, "iat", claims.issued);
  if (claims.issued >= kMillisecondsFrom) claims.issued.reset();
  std::optional<std::string> access;
  if (!read_member(*members, "a", access) || (access && access != "ro" && access != "rw")) {
    return refused_token(R"(the token's claim "a" must be "ro" or "rw")");
  }
  claims.reads_only = access == "ro";
  // The first four name databases or tables for libSQL. The others name the servers that may accept
  // the token, and a key that its client must have.
  for (const std::string_view name : {"p", "id", "gid", "perm", "aud", "cnf"}) {
    if (members->contains(name)) {
      return refused_token("the token's claims p, id, gid, perm, aud and cnf are not supported");
    }
  }
  return {.claims = std::move(claims)};
}

std::string issue_token(const Claims& claims, const PrivateKey& key) {
  Bytes payload = claims.reads_only ? R"({"a":"ro")" : R"({"a":"rw")";
  if (claims.subject) append_json_string(payload += R"(,"sub":)", *claims.subject);
  if (claims.issued) payload += fmt::format(R"(,"iat":{})", *claims.issued);
  if (claims.expires) payload += fmt::format(R"(,"exp":{})", *claims.expires);
  if (claims.not_before) payload += fmt::format(R"(,"nbf":{})", *claims.not_before);
  const std::string text =
      encode_base64url(R"({"alg":"EdDSA","typ":"JWT"})") + "." + encode_base64url(payload + "}");
  return text + "." + encode_base64url(key.sign(text));
}

TokenOutcome TokenVerifier::verify(std::string_view token, WallTime now) const {
  TokenOutcome outcome = verify_cached(token);
  if (!outcome.claims) return outcome;
  if (options_.requires_subject && !outcome.claims->subject) {
    return refused_token(kTokenNamesNoUser);
  }
  const std::int64_t seconds =
      std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count();
  if (seconds >= outcome.claims->expires.value_or(INT64_MAX)) {
    return refused_token("the token has expired");
  }
  if (seconds + kStartLeewaySeconds < outcome.claims->not_before.value_or(INT64_MIN)) {
    return refused_token("the token is not valid yet");
  }
  return outcome;
}

std::size_t TokenVerifier::cached() const {
  const MutexLock lock(mutex_);
  return cache_.size();
}

TokenOutcome TokenVerifier::verify_cached(std::string_view token) const {
  if (token.size() > kTokenBytesMax) return refused_token("the token is longer than 8 KiB");
  Digest digest;
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), digest.data());
  {
    const MutexLock lock(mutex_);
    if (const auto known = cache_.find(digest); known != cache_.end()) {
      return {.claims = known->second};
    }
  }
  TokenOutcome outcome = verify_signed(token);
  if (!outcome.claims) return outcome;
  const MutexLock lock(mutex_);
  if (!cache_.empty() && cache_.size() >= options_.cached_max) {
    // The neighbor of a digest is a random entry.
    std::size_t bucket = cache_.bucket(digest);
    while (cache_.bucket_size(bucket) == 0) bucket = (bucket + 1) % cache_.bucket_count();
    cache_.erase(Digest(cache_.begin(bucket)->first));
  }
  cache_.emplace(digest, *outcome.claims);
  return outcome;
}

TokenOutcome TokenVerifier::verify_signed(std::string_view token) const {
  if (keys_.empty()) return refused_token("the file of -auth-jwt-key-file has no key");
  const std::size_t first = token.find('.');
  const std::size_t last = token.rfind('.');
  if (first == last) return refused_token(kMalformedToken);
  const std::optional<Bytes> header = decode_base64url(token.substr(0, first));
  const std::optional<Bytes> payload = decode_base64url(token.substr(first + 1, last - first - 1));
  const std::optional<Bytes> signature = decode_base64url(token.substr(last + 1));
  if (!header || !payload || !signature) return refused_token(kMalformedToken);
  if (const std::string_view why = refusal_of_header(*header); !why.empty()) {
    return refused_token(why);
  }
  const bool is_signed = std::ranges::any_of(
      keys_, [&](const PublicKey& key) { return key.verifies(token.substr(0, last), *signature); });
  return is_signed ? parse_claims(*payload) : refused_token("the token's signature is not valid");
}

}  // namespace rqlite::auth
