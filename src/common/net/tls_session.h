#pragma once

#include <openssl/types.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace rqlite::net {

// Explains why a TLS session failed: in OpenSSL's words, or for a client in those that users of
// rqlite know.
class TlsRefusal {
 public:
  TlsRefusal() = default;
  TlsRefusal(const TlsRefusal&) = delete;
  TlsRefusal& operator=(const TlsRefusal&) = delete;

  // Records what is wrong with the server's certificate, which must be valid for `server_name`.
  // `session` must be a client's before its handshake, and must not outlive this object.
  void watch(SSL& session, const std::string& server_name);
  // Call it after a step of `session` has failed.
  [[nodiscard]] std::string text(const SSL& session) const;

 private:
  static int on_verified(int is_good, X509_STORE_CTX* chain);

  std::string server_name_;
  std::string certificate_;  // what is wrong with it
};

// One side of TLS on a connected TCP socket. Works directly on the socket, without buffers in
// between, so that an idle session holds no buffer.
//
// Never blocks, whatever the socket's mode. Not thread-safe. Sends no SIGPIPE.
class TlsSession {
 public:
  // `socket` must be open during all calls except the destructor, which does not close it.
  static std::unique_ptr<TlsSession> of_server(SSL_CTX& context, int socket);
  // If the context verifies servers, the certificate must have `host`, a name or an IP address,
  // among its alternative names.
  static std::unique_ptr<TlsSession> of_client(SSL_CTX& context, int socket,
                                               const std::string& host);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  enum class Outcome {
    kDone,
    kWantsRead,   // nothing done: call again, with the same arguments, when the socket is readable
    kWantsWrite,  // the same, when the socket is writable
    kEnd,         // the peer closed its side, or the connection broke
    kFailed,      // a protocol error, or one side refused the other: see failure()
  };
  struct Step {
    Outcome outcome;
    std::size_t bytes = 0;  // for a read or write that is kDone; at least 1
  };

  Step handshake();
  // `size` must not be 0.
  Step read(char* to, std::size_t size);
  // Writes a part of `bytes`, possibly in several records. After kWantsWrite, the next call must
  // offer the same bytes, but may have them at another address.
  Step write(std::string_view bytes);
  // Tells the peer that the stream ends.
  Step say_end();
  // Whether the peer has closed its side. Unread bytes hide that.
  [[nodiscard]] bool is_ended();
  // Whether there is nothing to read: no bytes, and no end of the stream.
  [[nodiscard]] bool is_quiet();

  // Why the last step was kFailed, in a few words.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  TlsSession(SSL_CTX& context, int socket);

  // Converts the `result` of an OpenSSL call.
  Step step_after(int result);
  Step peek();

  struct Free {
    void operator()(SSL* session) const noexcept;
  };
  std::unique_ptr<SSL, Free> session_;
  TlsRefusal refusal_;  // of the server's certificate, on a client's side
  std::string failure_;
};

}  // namespace rqlite::net
