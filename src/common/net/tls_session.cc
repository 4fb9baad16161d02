#include "common/net/tls_session.h"

#include <arpa/inet.h>
#include <fmt/chrono.h>
#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <ctime>
#include <memory>
#include <string_view>

#include "common/base/check.h"
#include "common/base/date_time.h"

namespace rqlite::net {
namespace {

std::string_view bytes_of(const ASN1_STRING* string) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(string)),
          static_cast<std::size_t>(ASN1_STRING_length(string))};
}

std::string text_of_address(std::string_view bytes) {
  if (bytes.size() != 4 && bytes.size() != 16) return "?";
  char text[INET6_ADDRSTRLEN];
  return ::inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text, sizeof text);
}

std::string text_of(const ASN1_TIME& time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(&time, &parts) == 1 ? fmt::format("{:%FT%TZ}", parts) : "?";
}

// The error for a certificate that is not valid now: the time is `how` ("before" or "after")
// `bound`.
std::string not_now(std::string_view how, const ASN1_TIME& bound) {
  return "certificate has expired or is not yet valid: current time " +
         format_time(WallTime::clock::now()) + " is " + std::string(how) + " " + text_of(bound);
}

// The error for a certificate that is not valid for `wanted`.
std::string mismatch(const X509& certificate, const std::string& wanted, bool is_address) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::string good_for;
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); i++) {
    int kind = 0;
    const auto* value = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &kind));
    if (kind != (is_address ? GEN_IPADD : GEN_DNS)) continue;
    if (!good_for.empty()) good_for += ", ";
    good_for += is_address ? text_of_address(bytes_of(value)) : std::string(bytes_of(value));
  }
  if (!good_for.empty()) return "certificate is valid for " + good_for + ", not " + wanted;
  if (is_address) {
    return "cannot validate certificate for " + wanted + " because it doesn't contain any IP SANs";
  }
  return "certificate is not valid for any names, but wanted to match " + wanted;
}

std::string why_not_good(int error, const X509& certificate, const std::string& wanted) {
  switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return "certificate signed by unknown authority";
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return not_now("after", *X509_get0_notAfter(&certificate));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return not_now("before", *X509_get0_notBefore(&certificate));
    case X509_V_ERR_HOSTNAME_MISMATCH:
      return mismatch(certificate, wanted, false);
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return mismatch(certificate, wanted, true);
    default:
      return X509_verify_cert_error_string(error);
  }
}

// OpenSSL's error codes for received alerts are the alert's number plus this.
constexpr int kAlerts = SSL_AD_REASON_OFFSET;

std::string alert(int number) {
  switch (number) {
    case SSL_AD_UNKNOWN_CA:
      return "unknown certificate authority";
    // OpenSSL has no text for this alert.
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "certificate required";
    default:
      return SSL_alert_desc_string_long(number);
  }
}

std::string of_client(unsigned long error, const char* reason) {
  const int code = ERR_GET_REASON(error);
  if (ERR_GET_LIB(error) == ERR_LIB_SSL && code == SSL_R_WRONG_VERSION_NUMBER) {
    return "tls: first record does not look like a TLS handshake";
  }
  if (ERR_GET_LIB(error) == ERR_LIB_SSL && code > kAlerts && code < kAlerts + 256) {
    return "remote error: tls: " + alert(code - kAlerts);
  }
  return std::string("tls: ") + reason;
}

// The most bytes per write(), so that other connections on the thread do not wait long.
constexpr std::size_t kWriteBytes = 64 * 1024;

// OpenSSL's own BIO for sockets raises SIGPIPE and needs the socket in non-blocking mode.

int socket_of(BIO* bio) {
  return static_cast<int>(reinterpret_cast<std::intptr_t>(BIO_get_data(bio)));
}

bool is_temporary(int error) { return error == EAGAIN || error == EWOULDBLOCK || error == EINTR; }

int bio_read(BIO* bio, char* to, int size) {
  BIO_clear_retry_flags(bio);
  const ssize_t got = ::recv(socket_of(bio), to, static_cast<std::size_t>(size), MSG_DONTWAIT);
  if (got < 0 && is_temporary(errno)) BIO_set_retry_read(bio);
  return static_cast<int>(got);
}

int bio_write(BIO* bio, const char* from, int size) {
  BIO_clear_retry_flags(bio);
  const ssize_t sent =
      ::send(socket_of(bio), from, static_cast<std::size_t>(size), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0 && is_temporary(errno)) BIO_set_retry_write(bio);
  return static_cast<int>(sent);
}

long bio_control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

const BIO_METHOD* bio_method() {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* made =
        BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK | BIO_TYPE_DESCRIPTOR, "socket");
    CHECK(made != nullptr);
    BIO_meth_set_read(made, bio_read);
    BIO_meth_set_write(made, bio_write);
    BIO_meth_set_ctrl(made, bio_control);
    return made;
  }();
  return method;
}

// `host` as in certificates and RFC 6066: without a trailing dot, and without the interface of a
// link-local address.
std::string certified_name(const std::string& host) {
  const std::string_view name = std::string_view(host).substr(0, host.find('%'));
  const std::string_view certified = name.substr(0, name.size() - (name.ends_with('.') ? 1 : 0));
  // With an empty name, OpenSSL would accept any certificate.
  return certified.empty() ? host : std::string(certified);
}

int bounded(std::size_t size) {
  return static_cast<int>(std::min(size, static_cast<std::size_t>(INT_MAX)));
}

}  // namespace

void TlsRefusal::watch(SSL& session, const std::string& server_name) {
  server_name_ = server_name;
  SSL_set_app_data(&session, this);
  SSL_set_verify(&session, SSL_get_verify_mode(&session), on_verified);
}

int TlsRefusal::on_verified(int is_good, X509_STORE_CTX* chain) {
  if (is_good == 1) return is_good;
  const auto* session = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* self = static_cast<TlsRefusal*>(SSL_get_app_data(session));
  const X509* certificate = X509_STORE_CTX_get_current_cert(chain);
  if (self->certificate_.empty() && certificate != nullptr) {
    self->certificate_ =
        why_not_good(X509_STORE_CTX_get_error(chain), *certificate, self->server_name_);
  }
  return is_good;
}

std::string TlsRefusal::text(const SSL& session) const {
  const unsigned long error = ERR_peek_last_error();
  const char* reason = ERR_reason_error_string(error);
  if (reason == nullptr) reason = "unknown error";
  const bool is_of_certificate = ERR_GET_REASON(error) == SSL_R_CERTIFICATE_VERIFY_FAILED;
  if (SSL_is_server(&session) == 0) {
    if (is_of_certificate && !certificate_.empty()) {
      return "tls: failed to verify certificate: x509: " + certificate_;
    }
    return of_client(error, reason);
  }
  const long verified = SSL_get_verify_result(&session);
  if (!is_of_certificate || verified == X509_V_OK) return reason;
  return std::string(reason) + ": " +
         (verified == X509_V_ERR_APPLICATION_VERIFICATION
              ? "the common name is not the one that is required"
              : X509_verify_cert_error_string(verified));
}

void TlsSession::Free::operator()(SSL* session) const noexcept { SSL_free(session); }

TlsSession::TlsSession(SSL_CTX& context, int socket) : session_(SSL_new(&context)) {
  BIO* bio = BIO_new(bio_method());
  CHECK(session_ != nullptr && bio != nullptr);  // out of memory
  BIO_set_data(bio, reinterpret_cast<void*>(static_cast<std::intptr_t>(socket)));
  BIO_set_init(bio, 1);
  SSL_set_bio(session_.get(), bio, bio);
}

std::unique_ptr<TlsSession> TlsSession::of_server(SSL_CTX& context, int socket) {
  std::unique_ptr<TlsSession> made(new TlsSession(context, socket));
  SSL_set_accept_state(made->session_.get());
  return made;
}

std::unique_ptr<TlsSession> TlsSession::of_client(SSL_CTX& context, int socket,
                                                  const std::string& host) {
  const std::string server_name = certified_name(host);
  std::unique_ptr<TlsSession> made(new TlsSession(context, socket));
  SSL* session = made->session_.get();
  SSL_set_connect_state(session);
  SSL_set_hostflags(session, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  // Clients send the server's name (SNI), but never an IP address.
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), server_name.c_str()) != 1) {
    CHECK(SSL_set1_host(session, server_name.c_str()) == 1);
    SSL_set_tlsext_host_name(session, server_name.c_str());
  }
  made->refusal_.watch(*session, server_name);
  return made;
}

TlsSession::Step TlsSession::handshake() {
  ERR_clear_error();
  return step_after(SSL_do_handshake(session_.get()));
}

TlsSession::Step TlsSession::read(char* to, std::size_t size) {
  ERR_clear_error();
  return step_after(SSL_read(session_.get(), to, bounded(size)));
}

TlsSession::Step TlsSession::write(std::string_view bytes) {
  std::size_t written = 0;
  while (true) {
    ERR_clear_error();
    const std::string_view left = bytes.substr(written);
    const Step step = step_after(SSL_write(session_.get(), left.data(), bounded(left.size())));
    if (step.outcome != Outcome::kDone) return written > 0 ? Step{Outcome::kDone, written} : step;
    written += step.bytes;
    if (written == bytes.size() || written >= kWriteBytes) return {Outcome::kDone, written};
  }
}

TlsSession::Step TlsSession::say_end() {
  if (!failure_.empty()) return {Outcome::kFailed};
  ERR_clear_error();
  const int result = SSL_shutdown(session_.get());
  // 0: sent, but the peer has not sent its own end, for which there is no need to wait.
  return result >= 0 ? Step{Outcome::kDone} : step_after(result);
}

TlsSession::Step TlsSession::peek() {
  ERR_clear_error();
  char byte = 0;
  return step_after(SSL_peek(session_.get(), &byte, 1));
}

bool TlsSession::is_quiet() { return peek().outcome == Outcome::kWantsRead; }

bool TlsSession::is_ended() {
  switch (peek().outcome) {
    case Outcome::kDone:
    case Outcome::kWantsRead:
    case Outcome::kWantsWrite:
      return false;
    case Outcome::kEnd:
    case Outcome::kFailed:
      return true;
  }
  return true;
}

TlsSession::Step TlsSession::step_after(int result) {
  if (result > 0) return {Outcome::kDone, static_cast<std::size_t>(result)};
  switch (SSL_get_error(session_.get(), result)) {
    case SSL_ERROR_WANT_READ:
      return {Outcome::kWantsRead};
    case SSL_ERROR_WANT_WRITE:
      return {Outcome::kWantsWrite};
    case SSL_ERROR_ZERO_RETURN:
    case SSL_ERROR_SYSCALL:
      return {Outcome::kEnd};
    default:
      failure_ = refusal_.text(*session_);
      return {Outcome::kFailed};
  }
}

}  // namespace rqlite::net
