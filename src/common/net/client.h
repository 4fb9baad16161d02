#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/scheduler.h"
#include "common/net/header_fields.h"

namespace rqlite::net {

class Socket;
class TlsDialer;

// Supplies the body of a request in pieces, as fast as the peer accepts them.
class BodySource {
 public:
  virtual ~BodySource() = default;
  // Calls `then` once with the next piece, from any thread, possibly before returning. An empty
  // piece ends the body; an error fails the call with that error. Runs on the client's thread,
  // which it must not block, and not again before `then` was called.
  using Then = std::function<void(Result<Bytes>)>;
  virtual void next(Then then) = 0;
};

// A request to a peer.
struct Call {
  std::string address;         // "host:port", with brackets around an IPv6 address
  std::string method = "GET";  // any method that the peer supports
  std::string target = "/";    // path and query, encoded
  HeaderFields headers = {};   // without Host, Content-Length and Transfer-Encoding
  Bytes body = {};             // set at most one of `body` and `source`
  std::shared_ptr<BodySource> source = nullptr;
  // The call fails if it sends and receives nothing for this long.
  std::chrono::nanoseconds timeout = std::chrono::seconds(30);
  // For connecting; Client::Options::connect_timeout applies if it is shorter.
  std::chrono::nanoseconds connect_timeout = std::chrono::nanoseconds::max();
  // The part of it that may be used after the name lookup.
  std::chrono::nanoseconds reach_timeout = std::chrono::nanoseconds::max();
  bool fresh = false;  // use a new connection
};

// How a call ended.
struct CallEnd {
  // Ok: the whole response was received, whatever its HTTP status. Otherwise:
  // kInvalid: the request is malformed; nothing was sent.
  // kUnavailable: the peer cannot be reached, or the client is closed; nothing was sent.
  // kDeadline: Call::timeout has passed without progress.
  // kTooLarge: the response exceeds a limit.
  // kUnknown: some of the request was sent, but no complete, valid response came back.
  Status status;
  bool sent = false;   // whether any byte of the request may have reached the peer
  bool whole = false;  // whether all bytes may have
  bool stale = false;  // a reused connection broke before any response arrived: retrying may help
};

// Receives the response to a call. All methods run on the client's thread, which they must not
// block.
class Receiver {
 public:
  virtual ~Receiver() = default;
  // Called once, unless the call fails first.
  virtual void head(int status, const HeaderFields& headers) = 0;
  // Takes a non-empty piece of the body. The client reads no further until `resume` is called, from
  // any thread.
  using Resume = std::function<void()>;
  virtual void piece(Bytes piece, Resume resume) = 0;
  // Called once, after all others.
  virtual void finished(const CallEnd& end) = 0;
};

// A complete response.
struct ClientResponse {
  int status = 0;
  HeaderFields headers;
  Bytes body;
};

// The outcome of Client::fetch().
struct CallResult {
  Result<ClientResponse> response;  // errors as in CallEnd::status
  bool sent = false;
  bool stale = false;
};

// A connection that was switched to another protocol. Use it only on the client's thread. Close it
// before closing the client, and destroy it before destroying the client. The client no longer
// manages it.
struct Upgraded {
  Upgraded(std::unique_ptr<Socket> socket, Bytes received);
  Upgraded(Upgraded&& other) noexcept;
  ~Upgraded();

  std::unique_ptr<Socket> socket;
  Bytes received;  // bytes that arrived after the response
};

// The outcome of Client::upgrade().
struct UpgradeResult {
  // Errors as in CallEnd::status. If the peer refuses, the error has the text of its response, and
  // is kUnavailable for a 5xx status, else kInvalid.
  Result<Upgraded> upgraded;
  int status = 0;  // of the response; 0 if there was none
};

// Cancels a call. May outlive the client.
class CallHandle {
 public:
  CallHandle() = default;
  explicit CallHandle(std::function<void()> give_up) : give_up_(std::move(give_up)) {}
  // Makes the client's thread close the connection and call finished() with an error, unless the
  // call has ended by then. Thread-safe.
  void give_up() const {
    if (give_up_) give_up_();
  }

 private:
  std::function<void()> give_up_;
};

// Statistics about the connections to one address.
struct ClientReport {
  std::string address;
  std::size_t open = 0;            // including idle ones
  std::size_t idle = 0;            // ready for the next call
  std::uint64_t dials = 0;         // attempts to connect
  std::uint64_t failed_dials = 0;  // of these
  std::uint64_t dead = 0;          // idle ones found closed by the peer
  std::uint64_t fresh = 0;         // calls with Call::fresh
  std::uint64_t send_timeouts = 0;
  std::uint64_t receive_timeouts = 0;
};

// An HTTP/1.1 client. Nodes use it to talk to each other, to etcd and to Consul.
//
// After a complete response, the client keeps the connection for the next call to the same address.
// Before reusing it, it checks that the peer has not closed it. The client never retries a call,
// since only the caller knows whether that is safe, and does not follow redirects.
//
// Threads: the client runs all callbacks on a thread of its own. Methods may be called from any
// thread. Bounds: on response heads and idle connections, but not on the number of calls in flight.
class Client final : public Scheduler {
 public:
  struct Options {
    // For name lookup, TCP connect and TLS handshake together.
    std::chrono::nanoseconds connect_timeout = std::chrono::seconds(30);
    std::size_t idle_connections_max = 64;  // per address
    // Nodes close idle connections after 30 s. A shorter time here avoids racing with that.
    std::chrono::nanoseconds idle_max = std::chrono::seconds(25);
    std::size_t head_bytes_max = 64 << 10;  // of a response
    // Used for all connections; null: no TLS. Must outlive the client.
    TlsDialer* tls = nullptr;
    std::string thread_name = "peer-client";
  };

  explicit Client(Options options);
  // Calls close().
  ~Client() override;
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Starts a call. After close(), calls finished() with kUnavailable at once, on the calling
  // thread.
  CallHandle call(Call call, std::shared_ptr<Receiver> receiver);
  // Starts a call and collects the response, whose body may have at most `bytes_max` bytes.
  using Done = std::move_only_function<void(CallResult)>;
  CallHandle fetch(Call call, std::size_t bytes_max, Done done);
  // The same, but blocks until the call has ended. Must not run on the client's thread.
  CallResult fetch(Call call, std::size_t bytes_max);

  // Opens a connection and asks the peer to switch it to `protocol`. The call must have no body;
  // the client adds the headers for the upgrade. Calls `then` once, on the client's thread.
  using Then = std::function<void(UpgradeResult)>;
  CallHandle upgrade(Call call, const std::string& protocol, Then then);

  // Moves a connection made elsewhere to the client's thread, like an upgraded one. Closes it and
  // returns null if the client is closed or the system refuses.
  [[nodiscard]] std::unique_ptr<Socket> adopt(std::unique_ptr<Socket> socket);

  // The work runs on the client's thread, at the latest when the client is closed.
  bool later(Nanos delay, std::function<void()> work) override;

  // One entry per address.
  [[nodiscard]] std::vector<ClientReport> report() const;

  // Cancels all calls, ends the client's thread and waits for it. Streams over upgraded connections
  // must be closed before; they have ended when this returns.
  void close();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace rqlite::net
