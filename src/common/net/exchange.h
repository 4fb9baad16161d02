#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/http/parser.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "common/base/clock.h"
#include "common/net/beast_message.h"
#include "common/net/client.h"
#include "common/net/client_loop.h"
#include "common/net/connection_pool.h"
#include "common/net/dial.h"

namespace rqlite::net {

// One call and its response over one connection, reused or new. Sends and receives at the same
// time, because a peer may answer before it has read the whole request.
//
// Must be held by a shared_ptr. Threads: only that of the loop.
class Exchange final : public std::enable_shared_from_this<Exchange> {
 public:
  // Shared by all exchanges, and outlives them.
  struct Dependencies {
    std::shared_ptr<ClientLoop> loop;
    Dial::Dependencies dial;
    ConnectionPool& pool;
    std::chrono::nanoseconds connect_timeout;
    std::size_t head_bytes_max;
  };
  struct Manner {
    // If set, the receiver gets the body in one piece of at most this size, and does not resume.
    std::optional<std::size_t> collect_bytes_max = std::nullopt;
    // Called instead of the receiver, with the connection, if the peer switches protocols.
    std::function<void(Upgraded)> upgraded = nullptr;
  };
  // Calls `ended` right before finished() or `upgraded`.
  Exchange(Dependencies& deps, Call call, Manner manner, std::shared_ptr<Receiver> receiver,
           std::function<void()> ended);

  void start();
  // Fails the call with the error text `why`, unless it has ended.
  void give_up(const std::string& why);

 private:
  using Error = boost::system::error_code;
  using Parser = boost::beast::http::response_parser<GrowingBody>;

  void dial();
  void begin(std::unique_ptr<Link> link);

  void write_some();
  void on_written(const Error& error, std::size_t bytes);
  // Sends the next part of the body, if any.
  void send_on();
  [[nodiscard]] bool may_have_sent_all() const;
  void pull();
  void on_pulled(Result<Bytes> piece);

  void renew_parser();
  void read_some();
  void on_read(const Error& error, std::size_t bytes);
  void on_read_error(const Error& error);
  [[nodiscard]] std::string why_unread(const Error& error) const;
  // Passes the received bytes to the parser, which stops once after the head.
  Error feed();
  // Processes the received bytes.
  void parse();
  // Returns false if the exchange has ended.
  bool on_head();
  // Hands over the upgraded connection.
  void on_switch();
  // Passes the received part of the body to the receiver. Returns false if the caller must stop,
  // because the call has failed or the receiver has to resume it.
  bool deliver();
  void resume();
  void finish();

  // Restarts the timeout after progress.
  void begin_step();
  void arm();
  void on_timeout();
  void fail_answer(const std::string& why) { fail(Code::kUnknown, why); }
  void fail(Code code, std::string why);
  void end(const CallEnd& end);
  // Ends the exchange and releases its connection, without telling the receiver.
  void let_go();

  Dependencies& deps_;
  Call call_;
  const Manner manner_;
  std::shared_ptr<Receiver> receiver_;  // null after end()
  std::function<void()> on_end_;
  std::shared_ptr<Dial> dial_;  // while connecting
  std::unique_ptr<Link> link_;
  boost::asio::steady_timer timer_;
  bool armed_ = false;
  TimePoint deadline_ = TimePoint::max();
  bool ended_ = false;
  bool kept_ = false;  // the connection was used before

  // Sending.
  Bytes output_;
  std::size_t written_ = 0;        // of output_
  std::size_t writing_bytes_ = 0;  // after those, in the latest write
  bool writing_ = false;
  bool pulling_ = false;  // waiting for the source's next piece
  bool sent_some_ = false;
  bool may_have_sent_ = false;  // or a write is in flight
  bool sent_all_ = false;
  std::string write_error_;
  bool waited_for_write_ = false;

  // Receiving.
  std::optional<Parser> parser_;
  bool received_some_ = false;
  bool head_done_ = false;
  bool paused_ = false;      // until the receiver resumes
  std::size_t interim_ = 0;  // 1xx responses so far
};

}  // namespace rqlite::net
