#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/net/parameters.h"
#include "common/net/stop_switch.h"

namespace rqlite::net {

class EventStream;
class Socket;

// The header fields of a request.
class Headers {
 public:
  virtual ~Headers() = default;
  // The values of all fields called `name`, in order. Ignores case.
  [[nodiscard]] virtual std::vector<std::string_view> values(std::string_view name) const = 0;
  // The same fields, valid until released.
  [[nodiscard]] virtual std::shared_ptr<const Headers> keep() const = 0;
};

// Receives the body of a request as it arrives.
class BodySink {
 public:
  virtual ~BodySink() = default;
  // Takes the next piece. Calls `done`, from any thread, when it is ready for another. An error
  // rejects the body, and its text goes to the client. Runs on the connection's thread, which it
  // must not block.
  virtual void write(Bytes piece, std::function<void(const Status&)> done) = 0;
};

// A request as handlers see it.
struct Request {
  std::string method;
  std::string path;       // decoded
  std::string raw_query;  // as received, without the `?`
  Parameters parameters;
  std::string content_type;
  std::string upgrade;               // the Upgrade header; empty: no upgrade
  Bytes body;                        // empty if a sink took it
  std::shared_ptr<BodySink> taken;   // the sink that took the body, if any
  const Headers* headers = nullptr;  // valid until Handler::handle() returns
  bool is_forwarded = false;         // another node forwarded it for a client
  std::string client;                // the address that it came from, without the port
};

inline constexpr std::string_view kJsonType = "application/json; charset=utf-8";
inline constexpr std::string_view kTextType = "text/plain; charset=utf-8";
// In a response with status 401, it replaces the fixed header of the server. An empty value only
// removes that.
inline constexpr std::string_view kChallengeHeader = "Www-Authenticate";

// A response to a client.
struct Response {
  int status = 200;
  std::string_view content_type;  // a constant; empty: no such header
  std::vector<std::pair<std::string_view, std::string>> headers;
  Bytes body;
  // For a streamed body: its total size, if known.
  std::optional<std::uint64_t> length = std::nullopt;
  // For a streamed body: the client has no write timeout.
  bool is_patient = false;

  // JSON, sent unchanged.
  static Response json(Bytes text) { return {200, kJsonType, {}, std::move(text)}; }
  // A plain text, to which it adds a newline.
  static Response text(int status, std::string message);
  // No body.
  static Response bare(int status, std::string_view content_type = {}) {
    return {status, content_type, {}, {}, {}};
  }
};

// Creates a response right before it is sent, on the connection's thread.
class ResponseMaker {
 public:
  virtual ~ResponseMaker() = default;
  virtual Response make() = 0;
};

// Streams the body of a response. Used by one thread at a time, which must not be an HTTP thread,
// because write() waits for slow clients. If it is destroyed without finish(), the client sees an
// incomplete body.
class BodyStream {
 public:
  virtual ~BodyStream() = default;
  // Returns false if the client has disconnected or was too slow: the caller should stop.
  virtual bool write(BytesView piece) = 0;
  virtual void finish() = 0;
};

// Answers one request. Only the first response is sent. Thread-safe; may outlive the connection.
class Reply {
 public:
  virtual ~Reply() = default;
  [[nodiscard]] StopSwitch& stop_switch() { return stop_switch_; }
  virtual void send(Response response) = 0;
  virtual void send(std::unique_ptr<ResponseMaker> maker) = 0;
  // Sends the head of a response, and the first piece of the body if `head` has one. If there was a
  // response already, the returned stream accepts nothing.
  virtual std::unique_ptr<BodyStream> begin(Response head) = 0;
  // Ends that stream, now or when it begins, unless it is finished. Its write() returns false, and
  // the client sees an incomplete body.
  virtual void cut_body() {}
  // Sends the head and its first piece, then the events, and closes the connection after them. If
  // there was a response already, or this reply has no connection, it closes `events`.
  virtual void send_events(Response head, std::shared_ptr<EventStream> events);
  // Answers 101 (Switching Protocols) and ends HTTP on this connection. On the connection's thread,
  // `then` gets the socket, with its TLS session if any, and the bytes after the request, which
  // already belong to `protocol`. Only for requests with Request::upgrade. If the client
  // disconnects or the server stops first, `then` is destroyed without being called.
  //
  // The receiver must read, write and close the socket. The server applies no timeouts to it, but
  // counts it towards ServerLimits::connections_max until it is destroyed. The socket works on the
  // server's threads: close it before Server::join(), which ends them, and destroy it before the
  // server. Server::stop() does not wait for it.
  using Takeover = std::function<void(std::unique_ptr<Socket>, Bytes received)>;
  virtual void upgrade(std::string protocol,
                       std::vector<std::pair<std::string_view, std::string>> headers,
                       Takeover then) = 0;
  // Queues `work` for the connection's thread.
  virtual void post(std::move_only_function<void()> work) = 0;
  // Queues `work` for a thread where it may take long, such as formatting a large result.
  virtual void post_long(std::move_only_function<void()> work) = 0;
  // If no response was sent within `delay`, calls `make` and sends its result, if any. Call this at
  // most once, or again from `make`, on the connection's thread, which is the one that calls the
  // handler.
  using LateResponse = std::function<std::optional<Response>()>;
  virtual void send_after(std::chrono::nanoseconds delay, LateResponse make) = 0;
  // Calls `gone`, at most once, on the connection's thread, if the client disconnects before a
  // response was sent. This is detected within a second or two. Later responses are dropped. Call
  // this on the connection's thread.
  virtual void on_gone(std::function<void()> gone) = 0;

 private:
  StopSwitch stop_switch_;
};

// Answers requests. Runs on the HTTP threads, which it must not block.
class Handler {
 public:
  virtual ~Handler() = default;
  // Answers through `reply`, now or later.
  virtual void handle(Request request, std::shared_ptr<Reply> reply) = 0;
  // The decision about a request whose body has not arrived yet.
  struct Admission {
    std::optional<Response> refusal;  // sent without reading the body; the connection ends
    std::shared_ptr<BodySink> sink;   // receives the body; null: it stays in memory
  };
  // Decides about `head`, a request without its body. Must call `then` once, from any thread,
  // possibly before returning. An accepted request is passed to handle() when it is complete.
  virtual void admit([[maybe_unused]] Request head, std::function<void(Admission)> then) {
    then({});
  }
};

}  // namespace rqlite::net
