#include "common/net/request_reader.h"

#include <algorithm>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/field.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <new>
#include <stdexcept>
#include <string>
#include <utility>

#include "common/base/gzip.h"
#include "common/base/text.h"

namespace rqlite::net {

namespace asio = boost::asio;
namespace beast = boost::beast;
using Field = beast::http::field;
using Error = beast::http::error;

namespace {

constexpr RequestReader::Refusal kHeadTooLarge{431, "Request Header Fields Too Large",
                                               "431 Request Header Fields Too Large"};
constexpr RequestReader::Refusal kNoMemory{
    503, "Service Unavailable",
    "other requests have the memory that this one needs (-request-memory)\n"};

std::string_view text_in(const beast::flat_buffer& buffer) {
  const asio::const_buffer bytes = buffer.data();
  return {static_cast<const char*>(bytes.data()), bytes.size()};
}

// Whether the received request line ends in an HTTP version, supported or not.
bool names_a_version(const beast::flat_buffer& received) {
  const std::string_view text = text_in(received);
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  const std::size_t start = line.rfind(" HTTP/");
  if (start == std::string_view::npos || line.size() != start + 9) return false;
  return is_digit(line[start + 6]) && line[start + 7] == '.' && is_digit(line[start + 8]);
}

// Whether these bytes, which follow a complete request, cannot begin the next one.
bool begins_no_request(std::string_view rest) {
  rest.remove_prefix(std::min(rest.find_first_not_of("\r\n"), rest.size()));
  const std::size_t end = rest.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
  if (end == std::string_view::npos) return false;
  if (end == 0 || rest[end] != ' ') return true;
  // SQL begins with capitals too, but goes on with no path or URL.
  const std::string_view target = rest.substr(end + 1, 4);
  return !target.starts_with('/') && !std::string_view("http").starts_with(target);
}

// Whether one of the Connection fields names `option`.
bool has_connection_option(const beast::http::fields& fields, std::string_view option) {
  const auto [first, last] = fields.equal_range(Field::connection);
  return std::any_of(first, last, [&](const auto& field) {
    return beast::http::token_list{field.value()}.exists(option);
  });
}

}  // namespace

void RequestReader::begin() {
  parser_.emplace();
  parser_->header_limit(static_cast<std::uint32_t>(limits_.header_bytes_max));
  parser_->body_limit(boost::none);  // keep_body() and next() enforce the limit
  head_lines_ = {};
  head_before_trailer_.reset();
  has_head_ = false;
  passes_on_ = false;
  passed_all_ = false;
  refused_ = false;
  (void)skip_empty_lines();
  if (has_more()) look_at_head(0);
}

bool RequestReader::skip_empty_lines() {
  std::string_view text = text_in(buffer_);
  while (text.starts_with("\r\n") || text.starts_with('\n')) {
    text.remove_prefix(text[0] == '\r' ? 2 : 1);
  }
  if (text.size() == buffer_.size()) return false;
  buffer_.consume(buffer_.size() - text.size());
  head_lines_ = {};
  return true;
}

asio::mutable_buffer RequestReader::room() {
  if (!has_head_) return buffer_.prepare(kReadBytes);
  if (passes_on_) return buffer_.prepare(kReadBodyBytes);
  // The budget does not count the buffer, so it grows only with the body, which is counted.
  return buffer_.prepare(std::clamp(parser_->get().body().size(), kReadBytes, kReadBodyBytes));
}

void RequestReader::received(std::size_t bytes) {
  const std::size_t before = buffer_.size();
  buffer_.commit(bytes);
  if (has_head_) return;
  const bool starts_anew = head_lines_.lines() == 0 && skip_empty_lines();
  look_at_head(starts_anew ? 0 : before);
}

void RequestReader::look_at_head(std::size_t seen) {
  const asio::mutable_buffer received = buffer_.data();
  const std::optional<std::string> fixed =
      head_lines_.check(static_cast<char*>(received.data()), received.size(), seen);
  if (head_lines_.is_folded()) {
    refuse(kBadRequest);
    return;
  }
  // The parser has limits, too, but not for the whole head.
  if (head_lines_.bytes() > limits_.header_bytes_max ||
      head_lines_.lines() > limits_.header_lines_max) {
    refuse(kHeadTooLarge);
    return;
  }
  if (!fixed) return;
  buffer_.clear();
  buffer_.commit(asio::buffer_copy(buffer_.prepare(fixed->size()), asio::buffer(*fixed)));
}

asio::const_buffer RequestReader::parsable() const {
  const asio::const_buffer bytes = buffer_.data();
  if (head_lines_.lines() > 0) return bytes;
  // A part of the first line would be refused if it is a version that HeadLines has yet to replace,
  // or half of an empty line. The first byte is enough to refuse another protocol, such as TLS.
  return asio::buffer(bytes, text_in(buffer_) == "\r" ? 0 : 1);
}

boost::system::error_code RequestReader::feed() {
  boost::system::error_code error;
  try {
    buffer_.consume(parser_->put(parsable(), error));
  } catch (const std::length_error&) {
    // Beast throws this for a header of more than 64 KiB.
    error = Error::header_limit;
  } catch (const std::bad_alloc&) {
    error = Error::bad_alloc;
  }
  return error;
}

RequestReader::Event RequestReader::next() {
  while (!refused_) {
    boost::system::error_code error;
    if (!parser_->is_done()) error = has_more() ? feed() : Error::need_more;
    if (!has_head_ && !error && parser_->is_header_done()) {
      has_head_ = true;
      // The parser stopped after the head. Later it adds the fields of a trailer to it.
      if (parser_->chunked()) head_before_trailer_ = parser_->get().base();
      parser_->eager(true);
      if (!parser_->is_done() && has_more()) error = feed();
      if (error && error != Error::need_more) return refuse_for(error);
      check_head();
      if (refused_) break;
      if (!parser_->is_done()) return Event::kHead;
    }
    if (error && error != Error::need_more) return refuse_for(error);
    const Bytes& body = parser_->get().body();
    if (passes_on_) {
      if (parser_->is_done() && passed_all_) return end_whole();
      if (parser_->is_done() || body.size() >= kReadBodyBytes) return Event::kPiece;
    } else {
      if (!charge()) return refuse(kNoMemory);
      if (parser_->is_done()) return end_whole();
      if (body.size() > limits_.body_bytes_max) return refuse(kTooLarge);
    }
    // The parser leaves bytes of a body only if a chunk's header is incomplete, and does not limit
    // its size.
    if (has_head_ && error && buffer_.size() > kChunkHeadBytesMax) return refuse(kBadRequest);
    if (error || !has_more()) return Event::kNeedsMore;
  }
  return Event::kRefused;
}

void RequestReader::check_head() {
  const Parser::value_type& message = parser_->get();
  if (message.version() == 11 && message.count(Field::host) != 1) {
    refuse({400, "Bad Request: missing required Host header",
            "400 Bad Request: missing required Host header"});
    return;
  }
  // Beast accepts any list that ends in "chunked", and ignores other encodings.
  const auto encoding = message.find(Field::transfer_encoding);
  if (encoding != message.end() && !beast::iequals(encoding->value(), "chunked")) {
    refuse({501, "Not Implemented", "Unsupported transfer encoding"});
    return;
  }
  // HTTP/1.0 does not have this header, so a proxy may have seen the request end elsewhere.
  if (encoding != message.end() && message.version() == 10) {
    refuse(kBadRequest);
    return;
  }
  // The sender has left out the length, or a stray line feed has ended its head early. Some routes
  // would report the success of an empty request.
  const bool has_length = parser_->content_length() || parser_->chunked();
  if (!has_length && message.method_string() == "POST" && begins_no_request(text_in(buffer_))) {
    refuse({411, "Length Required",
            "the request has a body, but no Content-Length before its first empty line\n"});
    return;
  }
  // HTTP/1.0 does not have this header: RFC 9110, 10.1.1.
  if (message.version() == 10) return;
  const auto [first, last] = message.equal_range(Field::expect);
  if (!std::all_of(first, last, [](const auto& expectation) {
        return beast::iequals(expectation.value(), "100-continue");
      })) {
    refuse({417, "Expectation Failed", ""});
  }
}

RequestReader::Event RequestReader::refuse(const Refusal& refusal) {
  refused_ = true;
  refusal_ = refusal;
  return Event::kRefused;
}

RequestReader::Event RequestReader::refuse_for(const boost::system::error_code& error) {
  if (error == Error::header_limit) return refuse(kHeadTooLarge);
  if (error == Error::bad_alloc) return refuse(kNoMemory);
  if (error == Error::bad_version && names_a_version(buffer_)) {
    return refuse({505, "HTTP Version Not Supported: unsupported protocol version",
                   "505 HTTP Version Not Supported: unsupported protocol version"});
  }
  return refuse(kBadRequest);
}

std::optional<Request> RequestReader::head() const {
  const Parser::value_type& message = parser_->get();
  std::string_view target(message.target());
  // A proxy may send an absolute URL, whose host is this server.
  for (std::string_view scheme : {"http://", "https://"}) {
    if (target.starts_with('/')) break;
    if (!starts_ignoring_case(target, scheme)) continue;
    const std::size_t end = std::min(target.find_first_of("/?", scheme.size()), target.size());
    target.remove_prefix(end);
  }
  Request request;
  request.method = std::string_view(message.method_string());
  const std::size_t question = target.find('?');
  if (question != std::string_view::npos) request.raw_query = target.substr(question + 1);
  Result<std::string> path = percent_decode(target.substr(0, question), false);
  if (!path.ok()) return std::nullopt;
  request.path = std::move(*path);
  request.content_type = std::string_view(message[Field::content_type]);
  // An upgrade is impossible if the connection ends after this request, and does not exist in
  // HTTP/1.0.
  if (parser_->upgrade() && message.version() == 11 && keeps_alive()) {
    request.upgrade = std::string_view(message[Field::upgrade]);
  }
  return request;
}

bool RequestReader::is_large() const {
  if (!has_head_ || passes_on_) return false;
  return parser_->content_length().value_or(parser_->get().body().size()) > limits_.large_bytes;
}

bool RequestReader::has_large_content() const {
  const BytesView body = parser_->get().body();
  if (!is_gzip(body)) return false;
  // The size in gzip's trailer would not do: it covers only the last part, and may be wrong.
  std::size_t bytes = 0;
  const Status status = gunzip(body, [&](BytesView piece) {
    bytes += piece.size();
    return bytes > limits_.large_bytes ? Status(Code::kTooLarge, "large") : Status();
  });
  return status.code() == Code::kTooLarge;
}

bool RequestReader::keeps_alive() const {
  if (has_connection_option(fields(), "close")) return false;
  return !is_http_1_0() || has_connection_option(fields(), "keep-alive");
}

bool RequestReader::expects_continue() const {
  return !is_http_1_0() && fields().count(Field::expect) > 0;
}

bool RequestReader::keep_body() {
  if (parser_->content_length().value_or(0) <= limits_.body_bytes_max) return true;
  refuse(kTooLarge);
  return false;
}

Bytes RequestReader::take_piece() {
  passed_all_ = parser_->is_done();
  return std::exchange(parser_->get().body(), {});
}

RequestReader::Event RequestReader::end_whole() {
  // Drop the fields of a trailer: neither Handler::admit() nor a proxy has checked them.
  if (head_before_trailer_) parser_->get().base() = *std::move(head_before_trailer_);
  head_before_trailer_.reset();
  return Event::kWhole;
}

RequestReader::Message RequestReader::take() {
  if (buffer_.capacity() > kReadBytes && !has_more()) buffer_ = {};
  return parser_->release();
}

Bytes RequestReader::take_rest() {
  Bytes bytes(text_in(buffer_));
  buffer_ = {};
  return bytes;
}

void RequestReader::drop() {
  parser_.reset();
  buffer_.clear();
  if (buffer_.capacity() > kReadBytes) buffer_ = {};
  has_head_ = false;
  give_back();
}

bool RequestReader::charge() {
  // Once the head is complete, the buffer may have later requests.
  const std::size_t size =
      has_head_ ? head_lines_.bytes() + parser_->get().body().size() : buffer_.size();
  if (size < limits_.counted_bytes) return true;
  return is_large() ? share_.try_hold(size) : share_.try_hold_body(size);
}

}  // namespace rqlite::net
