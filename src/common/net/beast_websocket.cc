#include "common/net/beast_websocket.h"

#include <algorithm>
#include <array>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <chrono>
#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "common/net/server.h"
#include "common/net/socket.h"

namespace rqlite::net {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using ErrorCode = boost::system::error_code;

constexpr std::size_t kMessagePieceBytes = 16 << 10;
// A smaller message takes no share of the budget while it is sent.
constexpr std::size_t kUncountedMessageBytes = 64 << 10;
// The steps for which ServerLimits has its timeouts.
constexpr std::size_t kReceiveStepBytes = 4 << 10;
constexpr std::size_t kSendStepBytes = 256 << 10;
// For a client to answer the close frame, and to close its side.
constexpr std::chrono::seconds kCloseTimeout{2};
constexpr std::size_t kReasonBytesMax = 123;

// A Socket as the stream that Beast expects. Beast's operations own the handlers.
class SocketStream {
 public:
  using executor_type = asio::any_io_executor;
  using Handler = std::move_only_function<void(ErrorCode, std::size_t)>;

  SocketStream(std::unique_ptr<Socket> socket, Bytes received)
      : socket_(std::move(socket)), received_(std::move(received)), linger_(socket_->executor()) {}

  executor_type get_executor() { return socket_->executor(); }

  template <typename Buffers, typename Then>
  void async_read_some(const Buffers& buffers, Then&& then) {
    asio::mutable_buffer to;
    for (auto each = asio::buffer_sequence_begin(buffers);
         to.size() == 0 && each != asio::buffer_sequence_end(buffers); ++each) {
      to = *each;
    }
    read(to, Handler(std::forward<Then>(then)));
  }

  // A frame's head and its content leave together.
  template <typename Buffers, typename Then>
  void async_write_some(const Buffers& buffers, Then&& then) {
    gathered_.resize(std::min(asio::buffer_size(buffers), kUncountedMessageBytes));
    asio::buffer_copy(asio::buffer(gathered_), buffers);
    write(Handler(std::forward<Then>(then)));
  }

  // Ends our side, and discards what still arrives: to close with unread bytes would reset the
  // connection before the client has the close frame.
  void tear_down(std::move_only_function<void(ErrorCode)> then) {
    linger_.expires_after(kCloseTimeout);
    linger_.async_wait([socket = std::weak_ptr(socket_)](const ErrorCode& cancelled) {
      if (const auto still = socket.lock(); still && !cancelled) still->close();
    });
    const auto kept = std::make_shared<std::move_only_function<void(ErrorCode)>>(std::move(then));
    socket_->async_end([this, kept](const ErrorCode&, std::size_t) { discard_input(kept); });
  }
  void close() { socket_->close(); }

  // Beast insists on answering the handshake itself. Until this call, its output is dropped.
  void end_handshake() { is_in_handshake_ = false; }

 private:
  void finish_later(Handler then, std::size_t bytes) {
    asio::post(get_executor(), [then = std::move(then), bytes] mutable { then({}, bytes); });
  }
  void read(asio::mutable_buffer to, Handler then) {
    if (to.size() > 0 && received_.empty()) return socket_->async_read_some(to, std::move(then));
    const std::size_t bytes = asio::buffer_copy(to, asio::buffer(received_));
    received_.erase(0, bytes);
    finish_later(std::move(then), bytes);
  }
  void write(Handler then) {
    if (is_in_handshake_ || gathered_.empty())
      return finish_later(std::move(then), gathered_.size());
    socket_->async_write_some(asio::buffer(gathered_), std::move(then));
  }
  void discard_input(const std::shared_ptr<std::move_only_function<void(ErrorCode)>>& then) {
    received_.resize(kMessagePieceBytes);
    socket_->async_read_some(asio::buffer(received_),
                             [this, then](const ErrorCode& error, std::size_t) {
                               if (!error) return discard_input(then);
                               socket_->close();
                               (*then)({});
                             });
  }

  const std::shared_ptr<Socket> socket_;
  Bytes received_;  // before the socket's own bytes
  Bytes gathered_;  // of the write in flight
  asio::steady_timer linger_;
  bool is_in_handshake_ = true;
};

// Beast finds these two by the type of their argument.
template <typename Then>
void async_teardown(beast::role_type /*role*/, SocketStream& stream, Then&& then) {
  stream.tear_down(std::forward<Then>(then));
}
void beast_close_socket(SocketStream& stream) { stream.close(); }

class BeastWebSocket final : public WebSocket, public std::enable_shared_from_this<BeastWebSocket> {
 public:
  BeastWebSocket(std::unique_ptr<Socket> socket, Bytes received, MemoryBudget& budget,
                 std::shared_ptr<const void> companion)
      : companion_(std::move(companion)),
        executor_(socket->executor()),
        stream_(std::move(socket), std::move(received)),
        budget_(budget),
        receive_share_(budget),
        receive_timer_(executor_),
        send_timer_(executor_) {
    stream_.auto_fragment(false);
  }

  void open(std::function<void(std::shared_ptr<WebSocket>)> then) {
    using beast::http::field;
    beast::http::request<beast::http::empty_body> handshake(beast::http::verb::get, "/", 11);
    handshake.set(field::host, "localhost");
    handshake.set(field::connection, "upgrade");
    handshake.set(field::upgrade, "websocket");
    handshake.set(field::sec_websocket_version, "13");
    handshake.set(field::sec_websocket_key, "AAAAAAAAAAAAAAAAAAAAAA==");
    stream_.async_accept(
        handshake, [self = shared_from_this(), then = std::move(then)](const ErrorCode& error) {
          self->stream_.next_layer().end_handshake();
          if (!error) then(self);
        });
  }

  void receive(const Limit& limit,
               std::move_only_function<void(std::optional<Bytes>)> then) override {
    on_message_ = std::move(then);
    if (!is_receiving_) return stop_receiving();
    stream_.read_message_max(limit.bytes);
    if (limit.timeout) break_after(receive_timer_, *limit.timeout);
    step_end_bytes_ = 0;
    read_piece();
  }

  void send(Bytes text, std::move_only_function<void()> then) override {
    if (is_closing_) return asio::post(executor_, std::move(then));
    Outgoing& added = outgoing_.emplace_back(std::move(text), std::move(then), budget_);
    if (added.text.size() >= kUncountedMessageBytes) added.share.hold(added.text.size());
    if (outgoing_.size() == 1) write_next();
  }

  void close(CloseCode code, std::string_view reason) override {
    if (std::exchange(is_closing_, true)) return;
    // It must be UTF-8, also when it is shortened.
    std::string ascii(reason.substr(0, kReasonBytesMax));
    std::ranges::replace_if(
        ascii, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }, '?');
    reason_ = {static_cast<beast::websocket::close_code>(code), ascii};
    stop_receiving();
    if (outgoing_.empty()) write_next();
  }

  void post_after(std::chrono::milliseconds delay, std::move_only_function<void()> work) override {
    const auto timer = std::make_shared<asio::steady_timer>(executor_, delay);
    timer->async_wait([timer, work = std::move(work)](const ErrorCode&) mutable { work(); });
  }

  void stop_receiving() override {
    asio::post(executor_, [self = shared_from_this()] { self->end_input(); });
  }

 private:
  struct Outgoing {
    Outgoing(Bytes text_, std::move_only_function<void()> then_, MemoryBudget& budget)
        : text(std::move(text_)), then(std::move(then_)), share(budget) {}

    Bytes text;
    std::move_only_function<void()> then;
    MemoryBudget::Share share;
  };

  void break_after(asio::steady_timer& timer, std::chrono::seconds time) {
    timer.expires_after(time);
    timer.async_wait([weak = weak_from_this()](const ErrorCode& cancelled) {
      if (const auto self = weak.lock(); self && !cancelled) self->stream_.next_layer().close();
    });
  }

  void read_piece() {
    stream_.async_read_some(asio::buffer(piece_),
                            [self = shared_from_this()](const ErrorCode& error, std::size_t bytes) {
                              self->on_piece(error, bytes);
                            });
  }

  void on_piece(const ErrorCode& error, std::size_t bytes) {
    if (error || !is_receiving_) return end_input();
    if (!stream_.got_text()) return close(CloseCode::kNotText, "messages must be text");
    message_.append(piece_.data(), bytes);
    if (!receive_share_.try_hold_body(message_.size())) {
      return close(CloseCode::kTryAgain, "other requests have the memory (-request-memory)");
    }
    if (!stream_.is_message_done()) {
      if (message_.size() >= step_end_bytes_) {
        step_end_bytes_ = message_.size() + kReceiveStepBytes;
        break_after(receive_timer_, ServerLimits().body_timeout);
      }
      return read_piece();
    }
    receive_timer_.cancel();
    receive_share_.release();
    std::exchange(on_message_, {})(std::exchange(message_, {}));
  }

  void end_input() {
    is_receiving_ = false;
    receive_timer_.cancel();
    Bytes().swap(message_);
    receive_share_.release();
    if (on_message_) std::exchange(on_message_, {})(std::nullopt);
  }

  void write_next() {
    if (!outgoing_.empty()) {
      const Bytes& text = outgoing_.front().text;
      break_after(send_timer_, ServerLimits().write_timeout * (1 + text.size() / kSendStepBytes));
      return stream_.async_write(asio::buffer(text),
                                 [self = shared_from_this()](const ErrorCode& error, std::size_t) {
                                   self->on_written(error);
                                 });
    }
    send_timer_.cancel();
    if (!is_closing_) return;
    break_after(send_timer_, kCloseTimeout);
    stream_.async_close(reason_, [self = shared_from_this()](const ErrorCode&) {
      self->stream_.next_layer().close();
    });
  }

  void on_written(const ErrorCode& error) {
    std::move_only_function<void()> then = std::move(outgoing_.front().then);
    outgoing_.pop_front();
    write_next();
    if (error) end_input();
    then();
  }

  const std::shared_ptr<const void> companion_;
  const asio::any_io_executor executor_;
  beast::websocket::stream<SocketStream, /*deflateSupported=*/false> stream_;
  MemoryBudget& budget_;

  bool is_receiving_ = true;
  std::move_only_function<void(std::optional<Bytes>)> on_message_;
  std::array<char, kMessagePieceBytes> piece_{};
  Bytes message_;                   // so far
  std::size_t step_end_bytes_ = 0;  // at this size, the client gets more time
  MemoryBudget::Share receive_share_;
  asio::steady_timer receive_timer_;

  std::deque<Outgoing> outgoing_;  // the first is being written
  bool is_closing_ = false;
  beast::websocket::close_reason reason_;
  asio::steady_timer send_timer_;
};

}  // namespace

void open_websocket(std::unique_ptr<Socket> socket, Bytes received, MemoryBudget& budget,
                    std::shared_ptr<const void> companion,
                    std::function<void(std::shared_ptr<WebSocket>)> then) {
  // Clients in a pool answer no pings, so only TCP can find out whether they are still there.
  socket->keep_alive();
  std::make_shared<BeastWebSocket>(std::move(socket), std::move(received), budget,
                                   std::move(companion))
      ->open(std::move(then));
}

}  // namespace rqlite::net
