#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/net/tls_certificates.h"
#include "common/net/tls_session.h"

namespace rqlite::net {

// The TLS configuration of a server port: TLS 1.2 or 1.3, and only HTTP/1.1 in ALPN.
//
// Each new session reloads the files if they have changed, as described at TlsIdentity.
//
// Threads: any. Sessions must not outlive it.
class TlsContext {
 public:
  struct Options {
    std::string certificate_file;   // PEM: the server's certificate and its issuers
    std::string key_file;           // PEM, not encrypted
    std::string ca_file;            // PEM: the CAs of clients' certificates; empty: the system's
    bool verify_client = false;     // refuse clients without a valid certificate
    std::string common_name;        // of the client's certificate; empty: any. With verify_client
    std::string component = "tls";  // name in the log
    std::function<void()> on_session = {};  // called for each new session, on its thread
  };

  // Reads all files. The arguments must outlive it.
  static Result<std::unique_ptr<TlsContext>> open(Options options, FileSystem& files,
                                                  const Clock& clock);
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // Starts a session with the client on `socket`. Reloads the files if they have changed.
  std::unique_ptr<TlsSession> new_session(int socket);

  // Counts a failed handshake with the client at the address `client`. Logs it, unless another was
  // logged less than a second ago.
  void on_failed_handshake(std::string_view client, std::string_view why);

  struct Report {
    std::uint64_t sessions = 0;           // begun
    std::uint64_t failed_handshakes = 0;  // of these
    std::uint64_t reloads = 0;
    std::uint64_t failed_reloads = 0;
    WallTime expires;  // of the certificate in use
  };
  [[nodiscard]] Report report() const EXCLUDES(mutex_);
  [[nodiscard]] const Options& options() const { return options_; }

 private:
  TlsContext(Options options, const Clock& clock);

  const Options options_;
  const Clock& clock_;
  std::unique_ptr<TlsIdentity> identity_;  // constant after open()

  mutable Mutex mutex_;
  Report report_ GUARDED_BY(mutex_);  // without the counts of identity_
  TimePoint failure_logged_at_ GUARDED_BY(mutex_);
  std::uint64_t failures_not_logged_ GUARDED_BY(mutex_) = 0;  // since then
};

// The TLS configuration for connections to servers: TLS 1.2 or 1.3, and only HTTP/1.1 in ALPN.
//
// It reloads its files as TlsContext does. Threads: any. Sessions must not outlive it.
class TlsDialer {
 public:
  struct Options {
    std::string certificate_file;   // PEM: for servers that ask; empty: none
    std::string key_file;           // PEM, not encrypted; with certificate_file
    std::string ca_file;            // PEM: the CAs of servers' certificates; empty: the system's
    bool verify_server = true;      // refuse servers without a valid certificate
    std::string server_name;        // required in the certificate; empty: the dialled host
    std::string component = "tls";  // name in the log
  };

  // Reads all files. The arguments must outlive it.
  static Result<std::unique_ptr<TlsDialer>> open(Options options, FileSystem& files,
                                                 const Clock& clock);
  TlsDialer(const TlsDialer&) = delete;
  TlsDialer& operator=(const TlsDialer&) = delete;

  // Starts a session with `host`, a name or an IP address without brackets. Reloads the files if
  // they have changed.
  std::unique_ptr<TlsSession> new_session(int socket, const std::string& host);

 private:
  explicit TlsDialer(Options options);

  const Options options_;
  std::unique_ptr<TlsIdentity> identity_;  // constant after open()
};

}  // namespace rqlite::net
