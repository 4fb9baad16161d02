#include "common/net/tls_certificates.h"

#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <climits>
#include <cstddef>
#include <ctime>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/date_time.h"
#include "common/base/log.h"
#include "common/base/text_encoding.h"

namespace rqlite::net {
namespace {

bool is_end_of_pem() {
  const unsigned long error = ERR_peek_last_error();
  return ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
}

// Keeps OpenSSL from asking for a passphrase on the terminal.
int no_passphrase(char*, int, int, void*) { return -1; }

using Bio = std::unique_ptr<BIO, decltype(&BIO_free_all)>;
Bio bio_of(BytesView text) {
  CHECK(text.size() <= INT_MAX);
  Bio bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free_all);
  CHECK(bio != nullptr);
  return bio;
}

WallTime expiry_of(const X509& certificate) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &parts) != 1) return WallTime::max();
  return std::chrono::system_clock::from_time_t(timegm(&parts));
}

std::string text_of(WallTime time) { return format_time(time, "%F %T UTC"); }

std::vector<std::string> paths_of(const TlsIdentity::Options& options) {
  std::vector paths{options.certificate_file, options.key_file, options.ca_file};
  std::erase(paths, "");
  return paths;
}

std::string describe(const TlsIdentity::Options& options) {
  const std::string authorities = "CA certificates at " + options.ca_file;
  if (options.certificate_file.empty()) return authorities;
  return "certificate at " + options.certificate_file + " and key at " + options.key_file +
         (options.ca_file.empty() ? "" : ", and " + authorities);
}

std::string cannot_load(const std::string& ca_file) {
  return "failed to load CA certificate(s) for verification in \"" + ca_file + "\"";
}

}  // namespace

Status openssl_failed(const std::string& what) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  return {Code::kInvalid, what + ": " + (reason == nullptr ? "unknown error" : reason)};
}

Result<std::vector<std::shared_ptr<X509>>> read_certificates(BytesView text) {
  std::vector<std::shared_ptr<X509>> certificates;
  const Bio bio = bio_of(text);
  ERR_clear_error();
  while (X509* next = PEM_read_bio_X509(bio.get(), nullptr, no_passphrase, nullptr)) {
    certificates.emplace_back(next, X509_free);
  }
  if (!is_end_of_pem()) {
    return openssl_failed("certificate " + std::to_string(certificates.size() + 1));
  }
  return certificates;
}

Result<std::shared_ptr<EVP_PKEY>> read_key(BytesView text) {
  const Bio bio = bio_of(text);
  ERR_clear_error();
  std::shared_ptr<EVP_PKEY> key(PEM_read_bio_PrivateKey(bio.get(), nullptr, no_passphrase, nullptr),
                                EVP_PKEY_free);
  if (key) return key;
  if (text.find("ENCRYPTED") != BytesView::npos) {
    return Status(Code::kInvalid,
                  "it is encrypted, and a server has nobody to ask for a passphrase");
  }
  if (text.find("PRIVATE KEY-----") == BytesView::npos) {
    return Status(Code::kInvalid, "there is no private key in PEM form in it");
  }
  return openssl_failed("the private key cannot be read");
}

Status check_key_pair(BytesView certificates, BytesView key) {
  const Result<std::vector<std::shared_ptr<X509>>> chain = read_certificates(certificates);
  if (!chain.ok()) return chain.error();
  if (chain->empty()) return invalid("there is no certificate in PEM form");
  const Result<std::shared_ptr<EVP_PKEY>> parsed = read_key(key);
  if (!parsed.ok()) return parsed.error().with_context("the key");
  if (X509_check_private_key(chain->front().get(), parsed->get()) == 1) return {};
  return invalid("the key does not belong to the certificate");
}

std::optional<std::string> common_name(const X509& certificate) {
  const X509_NAME* subject = X509_get_subject_name(&certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return std::nullopt;
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) return std::nullopt;
  std::string name(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return name;
}

Result<TlsAuthorities> TlsAuthorities::parse(BytesView text, const std::string& file) {
  TlsAuthorities made;
  Result<std::vector<std::shared_ptr<X509>>> certificates = read_certificates(text);
  if (!certificates.ok()) return certificates.error().with_context(cannot_load(file));
  if (certificates->empty()) return invalid(cannot_load(file));
  made.certificates_ = *std::move(certificates);
  return made;
}

void TlsAuthorities::set_trust(SSL_CTX& context) const {
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(),
                                                                      X509_STORE_free);
  CHECK(store != nullptr);
  // Trust every certificate in the file, whether it is a root or not.
  X509_STORE_set_flags(store.get(), X509_V_FLAG_PARTIAL_CHAIN);
  if (certificates_.empty()) X509_STORE_set_default_paths(store.get());
  for (const auto& each : certificates_) {
    CHECK(X509_STORE_add_cert(store.get(), each.get()) == 1);
  }
  SSL_CTX_set1_verify_cert_store(&context, store.get());
}

void TlsAuthorities::set_wanted(SSL_CTX& context) const {
  for (const auto& each : certificates_) CHECK(SSL_CTX_add_client_CA(&context, each.get()) == 1);
}

TlsIdentity::TlsIdentity(Options options, MakeContext make, FileSystem& files, const Clock& clock)
    : options_(std::move(options)),
      make_context_(std::move(make)),
      files_(files, clock, paths_of(options_)) {}

Result<std::unique_ptr<TlsIdentity>> TlsIdentity::open(Options options, MakeContext make,
                                                       FileSystem& files, const Clock& clock) {
  std::unique_ptr<TlsIdentity> made(
      new TlsIdentity(std::move(options), std::move(make), files, clock));
  Result<std::optional<WatchedFiles::Texts>> texts = made->files_.read_if_new();
  if (const std::string& ca_file = made->options_.ca_file; !texts.ok() && !ca_file.empty()) {
    RETURN_IF_ERROR(read_text_file(files, ca_file).status().with_context(cannot_load(ca_file)));
  }
  if (!texts.ok()) return texts.error();
  CHECK(texts->has_value());
  Result<Ready> ready = made->make_ready(**texts);
  if (!ready.ok()) return ready.error();
  if (ready->expires < clock.wall_now()) {
    log(made->options_.component, "the certificate at {} has expired on {}",
        made->options_.certificate_file, text_of(ready->expires));
  }
  made->use(*std::move(ready));
  return made;
}

Result<TlsIdentity::Ready> TlsIdentity::make_ready(const WatchedFiles::Texts& texts) const {
  const std::string& certificate_file = options_.certificate_file;
  const std::string& key_file = options_.key_file;
  const Result<TlsAuthorities> authorities =
      options_.ca_file.empty() ? TlsAuthorities()
                               : TlsAuthorities::parse(texts.back(), options_.ca_file);
  if (!authorities.ok()) return authorities.error();
  if (certificate_file.empty()) return Ready{make_context_(*authorities), WallTime::max()};
  Result<std::vector<std::shared_ptr<X509>>> chain = read_certificates(texts[0]);
  if (!chain.ok()) return chain.error().with_context(certificate_file);
  if (chain->empty())
    return invalid(certificate_file + ": there is no certificate in PEM form in it");
  Result<std::shared_ptr<EVP_PKEY>> key = read_key(texts[1]);
  if (!key.ok()) return key.error().with_context(key_file);

  Ready ready{make_context_(*authorities), expiry_of(*chain->front())};
  SSL_CTX* context = ready.context.get();
  ERR_clear_error();
  if (SSL_CTX_use_certificate(context, chain->front().get()) != 1) {
    return openssl_failed(certificate_file);
  }
  for (std::size_t i = 1; i < chain->size(); i++) {
    if (SSL_CTX_add1_chain_cert(context, (*chain)[i].get()) != 1) {
      return openssl_failed(certificate_file);
    }
  }
  if (X509_check_private_key(chain->front().get(), key->get()) != 1) {
    return invalid("the key in " + key_file + " does not belong to the certificate in " +
                   certificate_file);
  }
  if (SSL_CTX_use_PrivateKey(context, key->get()) != 1) return openssl_failed(key_file);
  return ready;
}

std::shared_ptr<SSL_CTX> TlsIdentity::context() {
  reload();
  MutexLock lock(mutex_);
  return ready_.context;
}

void TlsIdentity::reload() {
  {
    MutexLock lock(mutex_);
    // Another thread is reloading. Until it is done, use the current context.
    if (std::exchange(reloading_, true)) return;
  }
  Result<std::optional<WatchedFiles::Texts>> texts = files_.read_if_new();
  if (!texts.ok()) {
    reload_failed(texts.error());
  } else if (texts->has_value()) {
    Result<Ready> ready = make_ready(**texts);
    if (!ready.ok()) {
      reload_failed(ready.error());
    } else {
      log("cert-reloader", "reloading {}", describe(options_));
      use(*std::move(ready));
      MutexLock lock(mutex_);
      report_.reloads++;
    }
  }
  MutexLock lock(mutex_);
  reloading_ = false;
}

void TlsIdentity::use(Ready ready) {
  MutexLock lock(mutex_);
  std::swap(ready_, ready);
  last_problem_.clear();
}

void TlsIdentity::reload_failed(const Status& why) {
  {
    MutexLock lock(mutex_);
    if (why.text() == last_problem_) return;
    last_problem_ = why.text();
    report_.failed_reloads++;
  }
  log("cert-reloader", "the {} have changed and cannot be used, keeping the previous ones: {}",
      describe(options_), why.text());
}

TlsIdentity::Report TlsIdentity::report() {
  (void)context();
  MutexLock lock(mutex_);
  Report report = report_;
  report.expires = ready_.expires;
  return report;
}

}  // namespace rqlite::net
