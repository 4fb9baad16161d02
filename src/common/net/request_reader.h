#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/parser.hpp>
#include <cstddef>
#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/memory_budget.h"
#include "common/net/beast_message.h"
#include "common/net/header_fields.h"
#include "common/net/message.h"
#include "common/net/server.h"

namespace rqlite::net {

// Parses the requests that a connection receives, one after the other, and enforces the limits. It
// does no I/O: the caller reads bytes into room(), reports them to received(), and learns from
// next() how far the request is. Not thread-safe.
class RequestReader {
 public:
  // The bytes of a request count towards `budget` until give_back().
  RequestReader(const ServerLimits& limits, MemoryBudget& budget)
      : limits_(limits), share_(budget) {}
  RequestReader(const RequestReader&) = delete;
  RequestReader& operator=(const RequestReader&) = delete;

  // Starts the next request, which may have arrived in part together with the last one.
  void begin();
  // Whether there are unparsed bytes.
  [[nodiscard]] bool has_more() const { return buffer_.size() > 0; }
  [[nodiscard]] boost::asio::mutable_buffer room();
  // Reports the number of bytes put into room(). If they were only empty lines before a request,
  // has_more() is false afterwards.
  void received(std::size_t bytes);

  enum class Event {
    kNeedsMore,  // read more bytes
    kHead,   // the head is complete, the body is not: call pass_body_on() or keep_body() before the
             // next next()
    kPiece,  // take_piece() has a piece of a body that is passed on
    kWhole,  // the request is complete
    kRefused,  // the request is invalid or too large: see refusal()
  };
  Event next();

  // The response to a refused request. The connection ends after it.
  struct Refusal {
    int status;
    std::string_view reason;  // in the status line
    std::string_view body;
  };
  static constexpr Refusal kBadRequest{400, "Bad Request", "400 Bad Request"};
  static constexpr Refusal kTooLarge{413, "Request Entity Too Large",
                                     "413 Request Entity Too Large"};
  [[nodiscard]] const Refusal& refusal() const { return refusal_; }

  // The methods from head() to take() require a complete head.

  // Whether the head is complete.
  [[nodiscard]] bool has_head() const { return has_head_; }
  // Whether the body stays in memory and exceeds ServerLimits::large_bytes, or is going to.
  [[nodiscard]] bool is_large() const;
  // Whether the body, which must be complete, is gzip and will be large when it is decompressed.
  [[nodiscard]] bool has_large_content() const;
  // The request without body and headers; nullopt if its path is invalid.
  [[nodiscard]] std::optional<Request> head() const;
  [[nodiscard]] const boost::beast::http::fields& fields() const { return parser_->get(); }
  // Whether the client may send another request after the response.
  [[nodiscard]] bool keeps_alive() const;
  [[nodiscard]] bool is_http_1_0() const { return parser_->get().version() == 10; }
  // Whether the client waits for "100 Continue" before it sends the body.
  [[nodiscard]] bool expects_continue() const;

  // Makes next() deliver the body in pieces.
  void pass_body_on() { passes_on_ = true; }
  // Keeps the body in memory. Returns false, and refuses the request with kTooLarge, if the
  // announced size exceeds the limit.
  bool keep_body();
  Bytes take_piece();

  // Returns the request with headers and body. Call it once, after kWhole.
  using Message = boost::beast::http::request<GrowingBody>;
  Message take();

  // Returns the unparsed bytes, which belong to another protocol after an upgrade.
  Bytes take_rest();
  // Discards all received bytes that were not taken.
  void drop();
  void give_back() { share_.release(); }

 private:
  using Parser = boost::beast::http::request_parser<GrowingBody>;

  // Skips the empty lines that some clients send after a body. Returns whether there were any.
  bool skip_empty_lines();
  // Checks the bytes of the buffer after the first `seen`, before the parser gets them.
  void look_at_head(std::size_t seen);
  // The received bytes that the parser may see.
  [[nodiscard]] boost::asio::const_buffer parsable() const;
  // Passes them to the parser, which stops once after the head.
  boost::system::error_code feed();
  // Checks the complete head, and refuses the request if it is invalid.
  void check_head();
  // Called when the body is complete.
  Event end_whole();
  Event refuse(const Refusal& refusal);
  Event refuse_for(const boost::system::error_code& error);
  // Returns false if the budget has no room for the bytes of the request.
  bool charge();

  const ServerLimits& limits_;
  MemoryBudget::Share share_;
  boost::beast::flat_buffer buffer_;
  std::optional<Parser> parser_;
  HeadLines head_lines_;
  // The head of a chunked request, before a trailer adds fields to it.
  std::optional<boost::beast::http::request_header<>> head_before_trailer_;
  bool has_head_ = false;
  bool passes_on_ = false;
  bool passed_all_ = false;  // all of the body was taken
  bool refused_ = false;
  Refusal refusal_ = kBadRequest;
};

}  // namespace rqlite::net
