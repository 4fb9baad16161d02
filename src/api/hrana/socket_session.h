#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/hrana/baton.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/request.h"
#include "api/hrana/stream.h"
#include "common/base/bytes.h"
#include "common/net/websocket.h"

namespace rqlite::hrana {

// Hrana over one WebSocket: many streams, with the cursors and stored texts that they share.
//
// Order: the requests of a stream run one at a time, each after the response to the one before was
// sent. Bounds: the constants below; while too many requests wait, the session reads no message.
// End: it refuses the requests that have not begun, and rolls back all open transactions.
// Threads: that of Server::post(). The callbacks that it has handed out own it.
class SocketSession final : public std::enable_shared_from_this<SocketSession> {
 public:
  static constexpr std::size_t kStreamsMax = 1024;
  static constexpr std::size_t kWaitingMax = 1024;
  static constexpr std::size_t kWaitingBytesMax = 16 << 20;
  // For both, while a transaction needs its next message: the others may wait for its lock.
  static constexpr std::size_t kTransactionFactor = 16;
  static constexpr std::size_t kTextsMax = 1024;
  static constexpr std::size_t kTextsBytesMax = 8 << 20;
  static constexpr std::size_t kCursorsBytesMax = 256 << 20;

  struct Incoming {
    Message message;
    std::size_t bytes = 0;
    std::shared_ptr<Database> database;  // for this message alone
  };

  // The socket, and the node behind it. All callbacks come on the thread of post(), and later.
  class Server {
   public:
    virtual ~Server() = default;
    // Calls `then` with the next message, or with nullopt if no more will come.
    virtual void receive(std::move_only_function<void(std::optional<Incoming>)> then) = 0;
    // As in net::WebSocket.
    virtual void send(Bytes text, std::move_only_function<void()> then) = 0;
    virtual void close(net::WebSocket::CloseCode code, std::string_view reason) = 0;
    virtual void post_after(std::chrono::milliseconds delay,
                            std::move_only_function<void()> work) = 0;
    // Sets the credentials for authorize(); nullopt: those of the handshake.
    virtual void set_token(const std::optional<std::string>& token) = 0;
    // Calls `then` with what the user may do now; nullopt: not even query.
    virtual void authorize(std::function<void(std::optional<Client>)> then) = 0;
    // A database for work that no message has asked for.
    virtual std::shared_ptr<Database> database() = 0;
    // Counts memory of the node until the result is released.
    virtual std::shared_ptr<void> hold_memory(std::size_t bytes) = 0;
    // From any thread.
    virtual void post(std::move_only_function<void()> work) = 0;
  };

  // Each request begins with `foreign_keys`, if that is set.
  SocketSession(std::shared_ptr<Server> server, std::optional<bool> foreign_keys)
      : server_(std::move(server)), foreign_keys_(foreign_keys) {}

  void start() { read_on(); }

 private:
  struct Cursor {
    std::optional<Error> error = Error{"the cursor was not opened", "CURSOR_CLOSED"};
    Bytes entries;  // one on each line
    std::size_t fetched = 0;
    std::shared_ptr<void> memory;
  };
  // A message that waits for its stream.
  struct Job {
    Incoming incoming;
    std::map<std::int64_t, std::shared_ptr<const std::string>> texts = {};  // as at its arrival
    std::shared_ptr<Cursor> cursor = nullptr;
  };
  struct OpenStream {
    StreamState state;
    std::optional<bool> foreign_keys;  // at its beginning
    Client client;                     // as of its last request
    std::deque<Job> jobs;
    bool is_busy = false;     // until the response to its job is sent
    bool is_running = false;  // the job has `state`
    bool is_closing = false;
    bool has_awaited_close = false;
    bool ran_one_statement = false;  // in its last request
    std::size_t requests = 0;        // so far
    std::optional<std::int64_t> cursor_id;
    std::shared_ptr<Cursor> cursor;
  };
  using Shared = std::shared_ptr<OpenStream>;

  [[nodiscard]] bool may_read() const;
  void read_on();
  void receive(Incoming incoming);
  void greet(const std::optional<std::string>& token);
  // These return the error for the client, if any.
  std::optional<Error> open_stream(std::int64_t id, const Database& database);
  std::optional<Error> store_text(Text text);
  void close_text(const Text& text);
  std::optional<Error> enqueue(Incoming& incoming);
  [[nodiscard]] Shared stream_of(const Message& message) const;
  void keep_texts(Job& job);

  void work(const Shared& stream);
  static bool must_await_close(const OpenStream& stream);
  void run_job(const Shared& stream, Job job);
  Bytes open_cursor(const Job& job, std::optional<Error> error, Bytes entries);
  Bytes fetch(const Job& job);
  void release(Cursor& cursor);
  void keep_pragma_of(const OpenStream& stream);
  void close_stream(const Shared& stream, std::move_only_function<void()> then);
  // Sends the response to a message of `bytes`, and lets its stream, if any, go on.
  void respond(const Shared& stream, std::size_t bytes, Bytes response);

  void end(net::WebSocket::CloseCode code, std::string reason);
  void close_if_idle();

  const std::shared_ptr<Server> server_;
  const std::optional<bool> foreign_keys_;
  bool keeps_foreign_keys_off_ = false;  // for new streams, after such a PRAGMA
  std::map<std::int64_t, Shared> streams_;
  std::map<std::int64_t, Shared> cursors_;  // their streams
  std::map<std::int64_t, std::shared_ptr<const std::string>> texts_;
  std::size_t texts_bytes_ = 0;
  std::size_t cursors_bytes_ = 0;
  std::size_t waiting_ = 0;  // messages without a sent response
  std::size_t waiting_bytes_ = 0;
  bool is_greeted_ = false;
  bool is_reading_ = false;  // or it checks a hello
  std::optional<net::WebSocket::CloseCode> end_;
  std::string end_reason_;
};

}  // namespace rqlite::hrana
