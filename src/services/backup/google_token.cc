#include "services/backup/google_token.h"

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <chrono>
#include <memory>
#include <utility>

#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/config.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds kValidFor = 1h;
constexpr auto kTokenMargin = 2min;
constexpr auto kTokenPatience = 30s;

constexpr const char* kScope = "https://www.googleapis.com/auth/devstorage.read_write";

struct FreeOpenSsl {
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
};

// RSA with SHA-256, known as RS256.
Result<Bytes> sign(const std::string& private_key, BytesView text) {
  const Status unusable = invalid("the private key of the service account cannot be used");
  const std::unique_ptr<BIO, FreeOpenSsl> pem(
      BIO_new_mem_buf(private_key.data(), static_cast<int>(private_key.size())));
  const std::unique_ptr<EVP_PKEY, FreeOpenSsl> key(
      PEM_read_bio_PrivateKey(pem.get(), nullptr, nullptr, nullptr));
  if (!key || EVP_PKEY_get_base_id(key.get()) != EVP_PKEY_RSA) return unusable;
  const std::unique_ptr<EVP_MD_CTX, FreeOpenSsl> context(EVP_MD_CTX_new());
  std::size_t size = static_cast<std::size_t>(EVP_PKEY_get_size(key.get()));
  Bytes signature(size, '\0');
  const bool is_signed =
      EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
      EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     reinterpret_cast<const unsigned char*>(text.data()), text.size()) == 1;
  if (!is_signed) return unusable;
  signature.resize(size);
  return signature;
}

}  // namespace

Result<ServiceAccount> ServiceAccount::read(FileSystem& files, const std::string& path) {
  const Result<Bytes> json = read_text_file(files, path);
  if (!json.ok()) return json.error();
  const Result<ConfigObject> object = ConfigObject::parse(*json);
  if (!object.ok()) return object.error().with_context(path);
  ServiceAccount account;
  Status status = object->read("client_email", account.client_email);
  if (status.ok()) status = object->read("private_key", account.private_key);
  if (status.ok()) status = object->read("token_uri", account.token_uri);
  if (status.ok() && (account.client_email.empty() || account.private_key.empty())) {
    status = invalid("client_email or private_key is missing");
  }
  if (status.ok()) status = sign(account.private_key, "").status();
  if (!status.ok()) return status.with_context(path);
  return account;
}

Result<std::string> make_assertion(const ServiceAccount& account, WallTime now) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch());
  JsonMembers claims;
  claims.add("iss", account.client_email);
  claims.add("scope", kScope);
  claims.add("aud", account.token_uri);
  claims.add_json("iat", std::to_string(seconds.count()));
  claims.add_json("exp", std::to_string((seconds + kValidFor).count()));
  const std::string text =
      encode_base64url(R"({"alg":"RS256","typ":"JWT"})") + "." + encode_base64url(claims.to_json());
  const Result<Bytes> signature = sign(account.private_key, text);
  if (!signature.ok()) return signature.error();
  return text + "." + encode_base64url(*signature);
}

GoogleToken::GoogleToken(std::function<Result<ServiceAccount>()> account, Send send,
                         const Clock& clock)
    : account_(std::move(account)), send_(std::move(send)), clock_(clock) {}

Result<std::string> GoogleToken::get() {
  const WallTime now = clock_.wall_now();
  if (!token_.empty() && now + kTokenMargin < expires_) return token_;
  const Result<ServiceAccount> account = account_();
  if (!account.ok()) return account.error();
  const Result<std::string> assertion = make_assertion(*account, now);
  if (!assertion.ok()) return assertion.error();
  const Result<curl::Response> response =
      send_({.method = "POST",
             .url = account->token_uri,
             .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
             .body = "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&assertion=" +
                     *assertion,
             .timeout = kTokenPatience});
  Status status = response.status();
  if (status.ok()) status = check_status(*response, trimmed(response->body.substr(0, 200)));
  if (!status.ok()) return status.with_context("cannot get an access token");
  const Result<ConfigObject> object = ConfigObject::parse(response->body);
  if (!object.ok()) return object.error().with_context("cannot read the access token");
  std::string token;
  std::int64_t valid_for = 0;
  status = object->read("access_token", token);
  if (status.ok()) status = object->read("expires_in", valid_for);
  if (status.ok() && token.empty()) status = {Code::kFailed, "the response has none"};
  if (!status.ok()) return status.with_context("cannot read the access token");
  expires_ = now + std::chrono::seconds(std::clamp<std::int64_t>(valid_for, 0, kValidFor.count()));
  return token_ = token;
}

}  // namespace rqlite::backup
