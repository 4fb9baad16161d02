#include "common/net/tls_context.h"

#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <utility>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/net/tls_certificates.h"

namespace rqlite::net {
namespace {

// For TLS 1.2. All have forward secrecy and authenticate what they encrypt, with a tag of full
// size.
constexpr const char* kCiphers = "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AESCCM:!AESCCM8:!aNULL";

// The protocols for ALPN, each after its length.
constexpr std::string_view kTlsProtocols = "\x08http/1.1";

// Configures what all our sessions have in common, on either side: TLS 1.2 or 1.3, ciphers with
// forward secrecy, and the modes that TlsSession needs.
void set_tls_protocol(SSL_CTX& context) {
  CHECK(SSL_CTX_set_min_proto_version(&context, TLS1_2_VERSION) == 1);
  CHECK(SSL_CTX_set_cipher_list(&context, kCiphers) == 1);
  SSL_CTX_set_options(&context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                    SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  // Send only the chain in the file, not one that OpenSSL finds. Idle sessions hold no buffers.
  SSL_CTX_set_mode(&context, SSL_MODE_NO_AUTO_CHAIN | SSL_MODE_RELEASE_BUFFERS |
                                 SSL_MODE_ENABLE_PARTIAL_WRITE |
                                 SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  // Read each record with one system call instead of two, for its header and its body.
  SSL_CTX_set_read_ahead(&context, 1);
  // Sessions resume with tickets, whose keys live as long as the context.
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_OFF);
}

using namespace std::chrono_literals;

// At most one log line about failed handshakes in this time, because any client can cause them.
constexpr auto kFailureLogEvery = 1s;

int choose_protocol(SSL*, const unsigned char** chosen, unsigned char* chosen_size,
                    const unsigned char* offered, unsigned offered_size, void*) {
  unsigned char* common = nullptr;
  if (SSL_select_next_proto(&common, chosen_size,
                            reinterpret_cast<const unsigned char*>(kTlsProtocols.data()),
                            static_cast<unsigned>(kTlsProtocols.size()), offered,
                            offered_size) != OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  *chosen = common;
  return SSL_TLSEXT_ERR_OK;
}

// The context's app data is the required common name, or empty.
int check_client(int is_good, X509_STORE_CTX* chain) {
  if (is_good != 1 || X509_STORE_CTX_get_error_depth(chain) > 0) return is_good;
  const auto* session = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto* wanted =
      static_cast<const std::string*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(session)));
  const X509* certificate = X509_STORE_CTX_get_current_cert(chain);
  if (wanted->empty() || common_name(*certificate) == *wanted) return 1;
  X509_STORE_CTX_set_error(chain, X509_V_ERR_APPLICATION_VERIFICATION);
  return 0;
}

// Both create a context that only lacks a certificate.
std::shared_ptr<SSL_CTX> make_context(const TlsContext::Options& options,
                                      const TlsAuthorities& authorities) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  CHECK(context != nullptr);
  set_tls_protocol(*context);
  SSL_CTX_set_alpn_select_cb(context.get(), choose_protocol, nullptr);
  if (!options.verify_client) return context;

  // A resumed session would not present its certificate again, no matter how much later.
  SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context.get(), 0);
  authorities.set_trust(*context);
  authorities.set_wanted(*context);
  SSL_CTX_set_app_data(context.get(), const_cast<std::string*>(&options.common_name));
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                     check_client);
  return context;
}

std::shared_ptr<SSL_CTX> make_context(const TlsDialer::Options& options,
                                      const TlsAuthorities& authorities) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  CHECK(context != nullptr);
  set_tls_protocol(*context);
  // This function returns 0 on success.
  CHECK(SSL_CTX_set_alpn_protos(context.get(),
                                reinterpret_cast<const unsigned char*>(kTlsProtocols.data()),
                                static_cast<unsigned>(kTlsProtocols.size())) == 0);
  authorities.set_trust(*context);
  SSL_CTX_set_verify(context.get(), options.verify_server ? SSL_VERIFY_PEER : SSL_VERIFY_NONE,
                     nullptr);
  return context;
}

// `options` must outlive the identity.
template <typename Options>
Result<std::unique_ptr<TlsIdentity>> open_identity(const Options& options, FileSystem& files,
                                                   const Clock& clock) {
  return TlsIdentity::open(
      {options.certificate_file, options.key_file, options.ca_file, options.component},
      [&options](const TlsAuthorities& trusted) { return make_context(options, trusted); }, files,
      clock);
}

}  // namespace

TlsContext::TlsContext(Options options, const Clock& clock)
    : options_(std::move(options)), clock_(clock) {}

Result<std::unique_ptr<TlsContext>> TlsContext::open(Options options, FileSystem& files,
                                                     const Clock& clock) {
  CHECK(options.common_name.empty() || options.verify_client);
  std::unique_ptr<TlsContext> made(new TlsContext(std::move(options), clock));
  Result<std::unique_ptr<TlsIdentity>> identity = open_identity(made->options_, files, clock);
  if (!identity.ok()) return identity.error();
  made->identity_ = *std::move(identity);
  return made;
}

std::unique_ptr<TlsSession> TlsContext::new_session(int socket) {
  const std::shared_ptr<SSL_CTX> context = identity_->context();
  if (options_.on_session) options_.on_session();
  {
    MutexLock lock(mutex_);
    report_.sessions++;
  }
  return TlsSession::of_server(*context, socket);
}

void TlsContext::on_failed_handshake(std::string_view client, std::string_view why) {
  std::uint64_t others = 0;
  {
    MutexLock lock(mutex_);
    report_.failed_handshakes++;
    const TimePoint now = clock_.now();
    if (report_.failed_handshakes > 1 && now < failure_logged_at_ + kFailureLogEvery) {
      failures_not_logged_++;
      return;
    }
    failure_logged_at_ = now;
    others = std::exchange(failures_not_logged_, 0);
  }
  log(options_.component, "TLS handshake with {} failed: {}{}", client, why,
      others == 0 ? ""
                  : " (as did " + std::to_string(others) + " others since the last such line)");
}

TlsContext::Report TlsContext::report() const {
  const TlsIdentity::Report identity = identity_->report();
  MutexLock lock(mutex_);
  Report report = report_;
  report.reloads = identity.reloads;
  report.failed_reloads = identity.failed_reloads;
  report.expires = identity.expires;
  return report;
}

TlsDialer::TlsDialer(Options options) : options_(std::move(options)) {}

Result<std::unique_ptr<TlsDialer>> TlsDialer::open(Options options, FileSystem& files,
                                                   const Clock& clock) {
  CHECK(options.certificate_file.empty() == options.key_file.empty());
  std::unique_ptr<TlsDialer> made(new TlsDialer(std::move(options)));
  Result<std::unique_ptr<TlsIdentity>> identity = open_identity(made->options_, files, clock);
  if (!identity.ok()) return identity.error();
  made->identity_ = *std::move(identity);
  return made;
}

std::unique_ptr<TlsSession> TlsDialer::new_session(int socket, const std::string& host) {
  const std::shared_ptr<SSL_CTX> context = identity_->context();
  return TlsSession::of_client(*context, socket,
                               options_.server_name.empty() ? host : options_.server_name);
}

}  // namespace rqlite::net
