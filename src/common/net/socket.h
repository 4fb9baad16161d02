#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/net/tls_session.h"

namespace rqlite::net {

// A TCP connection, with or without TLS.
//
// One read and one write may be in flight at the same time, but none during send_now() or
// client_is_gone(). Handlers are called with (error, bytes), and must keep the socket alive.
// Threads: only that of its io_context, which must outlive it.
class Socket {
 public:
  using Error = boost::system::error_code;

  // `companion` is released together with the socket.
  explicit Socket(boost::asio::ip::tcp::socket tcp, std::shared_ptr<const void> companion = nullptr)
      : companion_(std::move(companion)), tcp_(std::move(tcp)) {}
  // No operation may be in flight. The moved-from socket is closed.
  Socket(Socket&&) = default;
  Socket& operator=(Socket&&) = delete;

  // Moves the connection to the thread of `io`, and releases the companion. No operation may be in
  // flight. Returns null if the system refuses.
  [[nodiscard]] std::unique_ptr<Socket> move_to(boost::asio::io_context& io) &&;

  // The same in place, with the companion. If this returns false, the socket can only be closed.
  [[nodiscard]] bool rebind(boost::asio::io_context& io);

  [[nodiscard]] boost::asio::any_io_executor executor() { return tcp_.get_executor(); }
  [[nodiscard]] int native_handle() { return tcp_.native_handle(); }
  // "address:port", or a placeholder if the client is gone.
  [[nodiscard]] std::string client_address() const;
  void send_without_delay();
  // Makes the system accept little more than it can send at once. Otherwise it takes megabytes for
  // a client that does not read.
  void keep_little_unsent(int bytes = 128 * 1024);
  // Breaks the connection if nothing was heard from the other side for this long, give or take a
  // second or two, even if nothing was sent to it.
  void notice_silence(std::chrono::seconds longest);
  // Sends a TCP keepalive probe every minute while the connection is idle. That also keeps devices
  // on the way, such as a NAT, from forgetting it.
  void keep_alive();
  // Until end_in_order() is called, close() or the end of this process resets the connection, so
  // that the other side sees a failure and not a normal end.
  void break_off();
  void end_in_order();
  // TCP's current estimate of the round-trip time; nullopt if unknown. May be called from any
  // thread, if no thread closes the socket meanwhile.
  [[nodiscard]] std::optional<std::chrono::microseconds> round_trip();

  // Waits for the client's first byte, and calls handler(error, byte) without consuming it.
  template <typename Handler>
  void async_first_byte(Handler handler) {
    tcp_.async_wait(boost::asio::ip::tcp::socket::wait_read,
                    [this, handler = std::move(handler)](Error error) mutable {
                      char byte = 0;
                      if (!error) error = peek(byte);
                      if (error == boost::asio::error::would_block) {
                        return async_first_byte(std::move(handler));
                      }
                      handler(error, byte);
                    });
  }

  // Starts TLS. If the handshake fails, tls_failure() says why.
  template <typename Handler>
  void async_handshake(std::unique_ptr<TlsSession> session, Handler handler) {
    tls_ = std::move(session);
    advance([](TlsSession& tls) { return tls.handshake(); }, std::move(handler));
  }
  [[nodiscard]] bool has_tls() const { return tls_ != nullptr; }
  [[nodiscard]] const std::string& tls_failure() const { return tls_->failure(); }

  template <typename Handler>
  void async_read_some(boost::asio::mutable_buffer to, Handler handler) {
    if (!tls_) return tcp_.async_read_some(to, std::move(handler));
    advance([to](TlsSession& tls) { return tls.read(static_cast<char*>(to.data()), to.size()); },
            std::move(handler));
  }

  // `from` must not be empty, nor change until the handler is called. The next write must begin
  // with the bytes that this one has not written.
  template <typename Handler>
  void async_write_some(boost::asio::const_buffer from, Handler handler) {
    if (!tls_) return tcp_.async_write_some(from, std::move(handler));
    const std::string_view bytes(static_cast<const char*>(from.data()), from.size());
    advance([bytes](TlsSession& tls) { return tls.write(bytes); }, std::move(handler));
  }

  // The result of a non-blocking read or write. kEnd and kFailed come with an error.
  struct Attempt {
    TlsSession::Outcome outcome;
    std::size_t bytes = 0;  // for kDone; at least 1
    Error error = {};
  };
  // Unlike the other methods, try_read() and try_write() may be called from any thread, even during
  // async_wait(). Without TLS, one thread may read while another writes; with TLS, only one thread
  // may do either. No thread may close the socket meanwhile.
  //
  // `size` must not be 0.
  Attempt try_read(char* to, std::size_t size);
  // Writes the pieces in order, or a first part of them. They must not all be empty. With TLS,
  // after kWantsRead or kWantsWrite, the next attempt must begin with the same bytes, and have at
  // least as many.
  Attempt try_write(std::span<const std::string_view> pieces);
  // Calls handler(error) when a new attempt may succeed. One wait of each kind may be in flight.
  template <typename Handler>
  void async_wait(boost::asio::ip::tcp::socket::wait_type what, Handler handler) {
    tcp_.async_wait(what, std::move(handler));
  }

  // Sends a few bytes without waiting. Returns false if that is impossible; the stream is then
  // broken.
  bool send_now(std::string_view bytes);

  // Ends our side of the stream, so that the client can tell it from a broken connection. Later
  // reads return raw bytes, which must be discarded.
  template <typename Handler>
  void async_end(Handler handler) {
    auto end_tcp = [this, handler = std::move(handler)](const Error& error, std::size_t) {
      Error ignored;
      tcp_.shutdown(boost::asio::ip::tcp::socket::shutdown_send, ignored);
      tls_ = nullptr;
      handler(error, 0);
    };
    if (!tls_) return end_tcp({}, 0);
    advance([](TlsSession& tls) { return tls.say_end(); }, std::move(end_tcp));
  }

  // Whether the client has closed its side. Unread bytes hide that.
  [[nodiscard]] bool client_is_gone();

  // Whether there is nothing to read: no bytes, and no end of the stream.
  [[nodiscard]] bool is_quiet();

  // Sends the end of the TLS stream to a client that waits for nothing, if that is possible at
  // once.
  void say_end_now();
  // Operations in flight end with operation_aborted.
  void cancel();
  // Operations in flight end with an error.
  void close();

 private:
  // Repeats `step` until it is done, and waits for the socket in between.
  template <typename Step, typename Handler>
  void advance(Step step, Handler handler) {
    const TlsSession::Step done = step(*tls_);
    if (wants_more(done)) return wait_to_advance(done, std::move(step), std::move(handler));
    // Never call a handler before the function that started the operation has returned.
    boost::asio::post(tcp_.get_executor(),
                      [handler = std::move(handler), error = error_of(done),
                       bytes = done.bytes]() mutable { handler(error, bytes); });
  }

  template <typename Step, typename Handler>
  void wait_to_advance(const TlsSession::Step& last, Step step, Handler handler) {
    tcp_.async_wait(
        last.outcome == TlsSession::Outcome::kWantsRead ? boost::asio::ip::tcp::socket::wait_read
                                                        : boost::asio::ip::tcp::socket::wait_write,
        [this, step = std::move(step), handler = std::move(handler)](const Error& error) mutable {
          // If the socket was closed meanwhile, its file descriptor may already be reused.
          if (!tcp_.is_open()) return handler(boost::asio::error::operation_aborted, 0);
          if (error) return handler(error, 0);
          const TlsSession::Step done = step(*tls_);
          if (wants_more(done)) {
            return wait_to_advance(done, std::move(step), std::move(handler));
          }
          handler(error_of(done), done.bytes);
        });
  }

  void set_option(int level, int option, int value);
  Attempt try_write_tls(std::span<const std::string_view> pieces);
  static Attempt attempt_of(const TlsSession::Step& step);
  // The result that errno stands for.
  static Attempt attempt_failed(TlsSession::Outcome if_it_would_block);
  // Reads the next raw byte without consuming it.
  Error peek(char& byte);
  static bool wants_more(const TlsSession::Step& step) {
    return step.outcome == TlsSession::Outcome::kWantsRead ||
           step.outcome == TlsSession::Outcome::kWantsWrite;
  }
  static Error error_of(const TlsSession::Step& step);

  std::shared_ptr<const void> companion_;
  boost::asio::ip::tcp::socket tcp_;
  std::unique_ptr<TlsSession> tls_;  // null: no TLS
};

}  // namespace rqlite::net
