#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/memory_budget.h"
#include "common/base/result.h"
#include "common/net/message.h"

namespace rqlite::net {

class TlsContext;

// Limits on the memory and time that a client can take.
struct ServerLimits {
  std::size_t header_bytes_max = 1 << 20;
  std::size_t header_lines_max = 1024;     // each takes more memory than its bytes
  std::size_t body_bytes_max = 256 << 20;  // of one request
  std::size_t large_bytes = 256 << 10;     // a larger body is not handled beside small ones
  // A shorter request does not count towards the budget.
  std::size_t counted_bytes = MemoryBudget::kCountedBodyBytes;
  // Includes upgraded connections until they are moved elsewhere. At the limit, a new connection
  // replaces one on its thread that waits for a request, so that unused connections keep no client
  // out: first those that have never sent one, then those without a login, and of each kind the one
  // that has waited for longest.
  std::size_t connections_max = 16384;
  std::chrono::seconds handshake_timeout{10};  // from accept to the end of the TLS handshake
  std::chrono::seconds header_timeout{20};     // from a request's first byte to its headers' end
  std::chrono::seconds body_timeout{30};       // for each 4 KiB of a body to arrive
  std::chrono::seconds idle_timeout{620};      // between requests; load balancers reuse for 600 s
  // For each 256 KiB of a response to be accepted, unless Response::is_patient.
  std::chrono::seconds write_timeout{60};
};

// An HTTP/1.1 server for one port, with or without TLS.
//
// Threads: the connections share `Options::threads` threads. As many again handle large requests,
// and one serves a client that writes alone. A request stays on one thread from the call of the
// handler to the response.
// Call all methods from the same thread, except report(), which is thread-safe. Shutdown: stop()
// waits until the received requests are answered. join() ends the threads, which until then still
// run posted work and upgraded connections.
class Server {
 public:
  struct Options {
    std::string host;  // to bind; empty, 0.0.0.0 or ::: all interfaces, with IPv4 and IPv6
    std::string port;
    std::size_t threads = 1;
    std::string thread_name = "http";  // followed by -1, -2 and so on
    ServerLimits limits;
    TlsContext* tls = nullptr;  // null: no TLS; must outlive the server
    // For bodies in memory; beyond it, requests get a 503. Null: no limit. Must outlive the server.
    MemoryBudget* budget = nullptr;
    // Headers of every routed response.
    std::vector<std::pair<std::string, std::string>> headers;
    // If the Origin of a request is one of these, its response repeats it in
    // Access-Control-Allow-Origin, which cannot have a list.
    std::vector<std::string> reflected_origins = {};
  };

  // Binds and listens. Clients can connect, and wait for start(). `handler` must outlive the
  // server.
  static Result<std::unique_ptr<Server>> listen(Options options, Handler& handler);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Starts serving. Must be called once.
  void start();

  // Stops accepting connections and closes idle ones. Waits, at most for `patience`, until the
  // others are answered, then closes the rest. The handler is not called afterwards. Work that it
  // has offered (base/inline_commit.h) may still run: join() waits for that.
  void stop(std::chrono::nanoseconds patience);
  // Ends the threads, without running the work that is still queued. Call stop() first.
  void join();

  struct Report {
    std::size_t connections;    // open ones, including upgraded ones that were not moved
    std::uint64_t taken;        // accepted in total
    std::uint64_t turned_away;  // refused, or closed for a new one, because of connections_max
  };
  [[nodiscard]] Report report() const;

  // The bound address: "host:port".
  [[nodiscard]] std::string address() const;

  class Impl;

 private:
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace rqlite::net
