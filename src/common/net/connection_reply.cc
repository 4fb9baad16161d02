#include "common/net/connection_reply.h"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <functional>
#include <optional>
#include <utility>

#include "common/net/connection.h"
#include "common/net/event_stream.h"

namespace rqlite::net {

bool Outflow::write(BytesView piece) {
  bool wake = false;
  {
    MutexLock lock(mutex_);
    // This wait ends: with this much buffered, the connection was woken or is about to call take().
    while (!closed_ && waiting_.size() >= kPieceBytes) changed_.wait(mutex_);
    if (closed_) return false;
    waiting_ += piece;
    if (waiting_.size() >= kPieceBytes) wake = std::exchange(taker_waits_, false);
  }
  if (wake) wake_();
  return true;
}

bool Outflow::end(End how) {
  bool wake = false;
  {
    MutexLock lock(mutex_);
    if (end_ != End::kNotYet) return false;
    end_ = how;
    wake = std::exchange(taker_waits_, false);
  }
  if (wake) wake_();
  return true;
}

void Outflow::cut() {
  if (end(End::kAbandoned)) close();
}

Outflow::Taken Outflow::take() {
  Taken taken;
  {
    MutexLock lock(mutex_);
    if (waiting_.size() >= kPieceBytes || end_ != End::kNotYet) {
      taken.bytes = std::exchange(waiting_, {});
    }
    taken.end = end_;
    taker_waits_ = taken.bytes.empty() && end_ == End::kNotYet;
  }
  changed_.notify_all();
  return taken;
}

void Outflow::close() {
  {
    MutexLock lock(mutex_);
    closed_ = true;
    Bytes().swap(waiting_);
  }
  changed_.notify_all();
}

namespace asio = boost::asio;

namespace {

// Passes the pieces of a body to the connection's thread.
class OutflowStream final : public BodyStream {
 public:
  explicit OutflowStream(std::shared_ptr<Outflow> outflow) : outflow_(std::move(outflow)) {}
  ~OutflowStream() override { outflow_->abandon(); }
  bool write(BytesView piece) override {
    // In slices, because the connection's thread copies each.
    constexpr std::size_t kSliceBytes = 4 * Outflow::kPieceBytes;
    for (; piece.size() > kSliceBytes; piece.remove_prefix(kSliceBytes)) {
      if (!outflow_->write(piece.substr(0, kSliceBytes))) return false;
    }
    return outflow_->write(piece);
  }
  void finish() override { outflow_->finish(); }

 private:
  const std::shared_ptr<Outflow> outflow_;
};

}  // namespace

ConnectionReply::ConnectionReply(std::shared_ptr<Connection> connection)
    : loop_(connection->loop()),
      large_loop_(connection->large_loop()),
      weak_connection_(connection),
      connection_(std::move(connection)) {}

ConnectionReply::~ConnectionReply() {
  if (connection_) send(Response::text(503, "shutting down"));
}

void ConnectionReply::send(Response response) {
  if (sent_.exchange(true)) return;
  loop_.post(this, [connection = std::move(connection_), response = std::move(response)]() mutable {
    connection->respond(std::move(response));
  });
}

void ConnectionReply::send(std::unique_ptr<ResponseMaker> maker) {
  if (sent_.exchange(true)) return;
  loop_.post(this, [connection = std::move(connection_), maker = std::move(maker)] {
    connection->respond(maker->make());
  });
}

std::unique_ptr<BodyStream> ConnectionReply::begin(Response head) {
  if (sent_.exchange(true)) {
    // There was a response already, so this stream accepts nothing.
    auto closed = std::make_shared<Outflow>([] {});
    closed->close();
    return std::make_unique<OutflowStream>(std::move(closed));
  }
  // Weak: a producer must not keep the connection alive.
  auto outflow =
      std::make_shared<Outflow>([executor = loop_.io().get_executor(), weak = weak_connection_] {
        if (auto connection = weak.lock()) {
          asio::post(executor, [connection = std::move(connection)] { connection->send_stream(); });
        }
      });
  asio::dispatch(loop_.io(),
                 [connection = std::move(connection_), outflow, head = std::move(head)]() mutable {
                   connection->begin_stream(std::move(head), std::move(outflow));
                 });
  MutexLock lock(mutex_);
  body_ = outflow;
  if (is_cut_) outflow->cut();
  return std::make_unique<OutflowStream>(std::move(outflow));
}

void ConnectionReply::cut_body() {
  MutexLock lock(mutex_);
  is_cut_ = true;
  if (const std::shared_ptr<Outflow> body = body_.lock()) body->cut();
}

void ConnectionReply::send_events(Response head, std::shared_ptr<EventStream> events) {
  if (sent_.exchange(true)) return events->close();
  loop_.post(this, [connection = std::move(connection_), head = std::move(head),
                    events = std::move(events)] { connection->begin_events(head, events); });
}

void ConnectionReply::upgrade(std::string protocol,
                              std::vector<std::pair<std::string_view, std::string>> headers,
                              Takeover then) {
  if (sent_.exchange(true)) return;
  asio::dispatch(loop_.io(), [connection = std::move(connection_), protocol = std::move(protocol),
                              head = Response{101, {}, std::move(headers), {}},
                              then = std::move(then)]() mutable {
    connection->upgrade(protocol, std::move(head), std::move(then));
  });
}

void ConnectionReply::post(std::move_only_function<void()> work) {
  loop_.post(this, std::move(work));
}

void ConnectionReply::post_long(std::move_only_function<void()> work) {
  asio::post(large_loop_.io(), std::move(work));
}

void ConnectionReply::send_after(std::chrono::nanoseconds delay, LateResponse make) {
  const std::shared_ptr<Connection> connection = weak_connection_.lock();
  if (sent_ || !connection) return;
  // Weak: a reply that was destroyed has sent its response.
  connection->call_later(delay, [weak = weak_from_this(), make = std::move(make)] {
    const auto self = weak.lock();
    if (!self) return;
    if (std::optional<Response> response = make()) self->send(std::move(*response));
  });
}

void ConnectionReply::on_gone(std::function<void()> gone) {
  const std::shared_ptr<Connection> connection = weak_connection_.lock();
  if (sent_ || !connection) return;
  connection->call_if_gone([weak = weak_from_this(), gone = std::move(gone)] {
    gone();
    // No response can be sent any more, so release the connection.
    const auto self = weak.lock();
    if (self && !self->sent_.exchange(true)) self->connection_.reset();
  });
}

}  // namespace rqlite::net
