#pragma once

#include <openssl/types.h>
#include <openssl/x509.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/watched_files.h"

namespace rqlite::net {

// Readers for certificates and keys in PEM format. Errors are kInvalid, and name no file.

// All certificates in `text`, in order. Fails if one is invalid.
Result<std::vector<std::shared_ptr<X509>>> read_certificates(BytesView text);

// The first private key in `text`, which must not be encrypted.
Result<std::shared_ptr<EVP_PKEY>> read_key(BytesView text);

// Fails unless both can be read, and the key is that of the first certificate.
Status check_key_pair(BytesView certificates, BytesView key);

// An error with `what` and OpenSSL's last error.
Status openssl_failed(const std::string& what);

// The common name of a certificate's subject, as UTF-8; if it has several, the most specific, which
// is the last. Nullopt if it has none. May hold any byte, NUL included.
std::optional<std::string> common_name(const X509& certificate);

// The trusted certificate authorities: those in a file, or the system's.
class TlsAuthorities {
 public:
  // The system's authorities.
  TlsAuthorities() = default;
  // The authorities in `text`, whether they are roots or not. Fails if it has none.
  static Result<TlsAuthorities> parse(BytesView text, const std::string& file);

  // Makes `context` verify certificates with these authorities.
  void set_trust(SSL_CTX& context) const;
  // Makes `context` tell clients which authorities it accepts, unless they are the system's.
  void set_wanted(SSL_CTX& context) const;

 private:
  std::vector<std::shared_ptr<X509>> certificates_;  // empty: the system's
};

// A certificate, its key and the trusted authorities from files, as the context for TLS sessions.
//
// Each context() checks whether the files have changed, and reloads them if so. If one is invalid,
// the last valid set stays in use, and the error is logged once. Thread-safe.
class TlsIdentity {
 public:
  struct Options {
    std::string certificate_file;  // PEM: the certificate and its issuers; empty: none
    std::string key_file;          // PEM, not encrypted; with certificate_file
    std::string ca_file;           // PEM; empty: the system's authorities
    std::string component;         // name in the log
  };
  // Creates a context that only lacks the certificate and key.
  using MakeContext = std::function<std::shared_ptr<SSL_CTX>(const TlsAuthorities&)>;

  // Reads the files. The arguments must outlive the identity.
  static Result<std::unique_ptr<TlsIdentity>> open(Options options, MakeContext make,
                                                   FileSystem& files, const Clock& clock);
  TlsIdentity(const TlsIdentity&) = delete;
  TlsIdentity& operator=(const TlsIdentity&) = delete;

  // The context for a new session. Reloads the files if they have changed.
  std::shared_ptr<SSL_CTX> context() EXCLUDES(mutex_);

  struct Report {
    std::uint64_t reloads = 0;
    std::uint64_t failed_reloads = 0;
    WallTime expires;  // of the certificate in use; WallTime::max() without one
  };
  // Reloads the files if they have changed, too: a node without new connections must not report the
  // end of a certificate that was renewed.
  [[nodiscard]] Report report() EXCLUDES(mutex_);

 private:
  TlsIdentity(Options options, MakeContext make, FileSystem& files, const Clock& clock);

  // What the files have.
  struct Ready {
    std::shared_ptr<SSL_CTX> context;
    WallTime expires;
  };
  [[nodiscard]] Result<Ready> make_ready(const WatchedFiles::Texts& texts) const;
  void use(Ready ready) EXCLUDES(mutex_);
  // If the files have changed, starts to use their content, or logs why it cannot.
  void reload() EXCLUDES(mutex_);
  void reload_failed(const Status& why) EXCLUDES(mutex_);

  const Options options_;
  const MakeContext make_context_;

  // Used only by the thread that has set reloading_.
  WatchedFiles files_;  // those of the certificate, the key and the authorities that exist

  mutable Mutex mutex_;
  bool reloading_ GUARDED_BY(mutex_) = false;
  Ready ready_ GUARDED_BY(mutex_);
  std::string last_problem_ GUARDED_BY(mutex_);  // with the files, as logged
  Report report_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::net
