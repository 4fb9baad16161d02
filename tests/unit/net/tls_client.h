#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "net/certificates.h"

namespace rqlite::net {

// The client side of TLS on a connected socket. Blocks if the socket does.
class TlsClient {
 public:
  struct Options {
    std::string authority;  // PEM: the CA of the server's certificate; empty: any
    std::optional<PemPair> identity;
    int version = 0;        // the only version allowed; 0: all
    std::string protocols;  // for ALPN, each with its length before it
  };

  TlsClient(int socket, const Options& options);

  enum class Outcome { kDone, kAgain, kEnd, kFailed };
  Outcome handshake();
  // After kDone, `got` is the number of bytes.
  Outcome read(char* to, std::size_t size, std::size_t& got);
  // Writes all of `bytes` or nothing.
  Outcome write(std::string_view bytes);
  Outcome say_end();

  // After the handshake.
  [[nodiscard]] std::string server_name() const;  // the common name of its certificate
  [[nodiscard]] std::string version() const;
  [[nodiscard]] std::string protocol() const;  // chosen by ALPN
  [[nodiscard]] bool was_resumed() const;
  // For resume() of a later client; null if the server sent no ticket.
  [[nodiscard]] std::shared_ptr<SSL_SESSION> ticket() const;
  void resume(SSL_SESSION& ticket);

 private:
  Outcome outcome_of(int result);

  std::shared_ptr<SSL_CTX> context_;
  std::shared_ptr<SSL> session_;
};

}  // namespace rqlite::net
