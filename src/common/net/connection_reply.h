#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "common/net/lane_loop.h"
#include "common/net/message.h"
#include "common/net/outgoing_body.h"

namespace rqlite::net {

// A bounded buffer between the thread that produces a response body and the connection that sends
// it. It holds less than kPieceBytes plus one piece, so a slow client slows down the producer.
//
// Threads: one producer calls write(), finish() and abandon(), and may block. The connection's
// thread calls take() and close().
class Outflow final : public OutgoingBody {
 public:
  // The connection sends once this many bytes are buffered, or at the end. write() blocks until
  // fewer are buffered.
  static constexpr std::size_t kPieceBytes = 64 * 1024;

  // After a take() that found nothing, the producer's thread calls `wake` as soon as there is
  // something to take.
  explicit Outflow(std::function<void()> wake) : wake_(std::move(wake)) {}

  // Blocks while the buffer is full. Returns false after close(): the producer should stop.
  bool write(BytesView piece) EXCLUDES(mutex_);
  void finish() EXCLUDES(mutex_) { end(End::kFinished); }
  // Ends an incomplete body so that the client notices. Does nothing after finish().
  void abandon() EXCLUDES(mutex_) { end(End::kAbandoned); }
  // From any thread: abandon() and close(), unless the body has ended.
  void cut() EXCLUDES(mutex_);

  Taken take() override EXCLUDES(mutex_);
  // Unblocks the producer, because nothing more will be sent.
  void close() override EXCLUDES(mutex_);

 private:
  // Returns false if it has ended before.
  bool end(End how) EXCLUDES(mutex_);

  const std::function<void()> wake_;
  Mutex mutex_;
  CondVar changed_;  // there is room, or closed_ was set
  Bytes waiting_ GUARDED_BY(mutex_);
  End end_ GUARDED_BY(mutex_) = End::kNotYet;
  bool closed_ GUARDED_BY(mutex_) = false;
  bool taker_waits_ GUARDED_BY(mutex_) = false;
};

class Connection;

// Passes a response to its connection, on the connection's thread. If it is destroyed without a
// response, as when the server stops, it sends a 503.
class ConnectionReply final : public Reply, public std::enable_shared_from_this<ConnectionReply> {
 public:
  explicit ConnectionReply(std::shared_ptr<Connection> connection);
  ~ConnectionReply() override;

  void send(Response response) override;
  void send(std::unique_ptr<ResponseMaker> maker) override;
  std::unique_ptr<BodyStream> begin(Response head) override;
  void cut_body() override EXCLUDES(mutex_);
  void send_events(Response head, std::shared_ptr<EventStream> events) override;
  void upgrade(std::string protocol, std::vector<std::pair<std::string_view, std::string>> headers,
               Takeover then) override;
  void post(std::move_only_function<void()> work) override;
  void post_long(std::move_only_function<void()> work) override;
  void send_after(std::chrono::nanoseconds delay, LateResponse make) override;
  void on_gone(std::function<void()> gone) override;

  [[nodiscard]] bool is_sent() const { return sent_; }

 private:
  LaneLoop& loop_;
  LaneLoop& large_loop_;
  // For the calls that send nothing: another thread may send, and take connection_, at any time.
  const std::weak_ptr<Connection> weak_connection_;
  std::shared_ptr<Connection> connection_;  // until the response is passed on
  std::atomic<bool> sent_{false};

  Mutex mutex_;
  std::weak_ptr<Outflow> body_ GUARDED_BY(mutex_);
  bool is_cut_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::net
