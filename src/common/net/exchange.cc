#include "common/net/exchange.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/http/field.hpp>
#include <stdexcept>
#include <utility>

#include "common/net/error_text.h"
#include "common/net/message_text.h"

namespace rqlite::net {

namespace asio = boost::asio;
namespace beast = boost::beast;

namespace {

// A body up to this size is written together with the head.
constexpr std::size_t kJoinedBodyBytes = 64 * 1024;
// The most bytes per write. After a failure, only the last write may or may not have been sent.
constexpr std::size_t kWriteBytesMax = 1 << 20;
// The most 1xx responses, such as "100 Continue".
constexpr std::size_t kInterimMax = 16;

std::string text_of_reading(const std::string& between, std::string_view why) {
  return "read tcp " + between + ": " + std::string(why);
}

std::string text_of_writing(const std::string& between, std::string_view why) {
  return "write tcp " + between + ": " + std::string(why);
}

HeaderFields fields_of(const beast::http::fields& fields) {
  HeaderFields copy;
  for (const auto& each : fields) {
    copy.emplace_back(std::string_view(each.name_string().data(), each.name_string().size()),
                      std::string_view(each.value().data(), each.value().size()));
  }
  return copy;
}

}  // namespace

Exchange::Exchange(Dependencies& deps, Call call, Manner manner, std::shared_ptr<Receiver> receiver,
                   std::function<void()> ended)
    : deps_(deps),
      call_(std::move(call)),
      manner_(std::move(manner)),
      receiver_(std::move(receiver)),
      on_end_(std::move(ended)),
      timer_(deps.loop->io()) {}

void Exchange::start() {
  if (ended_) return;
  Result<Bytes> head = head_of(call_);
  if (!head.ok()) return fail(head.error().code(), head.error().text());
  if (manner_.upgraded && (call_.source || !call_.body.empty())) {
    return fail(Code::kInvalid, "a request for an upgrade has no body");
  }
  output_ = *std::move(head);
  if (call_.body.size() <= kJoinedBodyBytes) output_ += std::exchange(call_.body, {});
  if (!call_.fresh) {
    if (std::unique_ptr<Link> link = deps_.pool.take(call_.address)) {
      kept_ = true;
      return begin(std::move(link));
    }
  }
  if (call_.fresh && !manner_.upgraded) deps_.pool.count_fresh(call_.address);
  dial();
}

void Exchange::dial() {
  dial_ = std::make_shared<Dial>(
      deps_.dial, call_.address,
      Dial::Patience{std::min(deps_.connect_timeout, call_.connect_timeout), call_.reach_timeout},
      [self = shared_from_this()](Result<std::unique_ptr<Link>> link) {
        const std::shared_ptr<Dial> over = std::exchange(self->dial_, nullptr);
        self->deps_.pool.count_dial(self->call_.address, link.ok());
        if (!link.ok()) return self->fail(link.error().code(), link.error().text());
        self->begin(*std::move(link));
      });
  dial_->start();
}

void Exchange::begin(std::unique_ptr<Link> link) {
  link_ = std::move(link);
  renew_parser();
  begin_step();
  write_some();
  read_some();
}

void Exchange::write_some() {
  writing_ = true;
  may_have_sent_ = true;
  writing_bytes_ = std::min(output_.size() - written_, kWriteBytesMax);
  link_->socket->async_write_some(
      asio::buffer(output_.data() + written_, writing_bytes_),
      [self = shared_from_this()](const Error& error, std::size_t bytes) {
        self->on_written(error, bytes);
      });
}

void Exchange::on_written(const Error& error, std::size_t bytes) {
  writing_ = false;
  if (ended_) return;
  if (error) {
    may_have_sent_ = sent_some_;
    // A peer that rejects the request may have answered before it was sent completely: read on.
    write_error_ = text_of_writing(link_->between, "write: " + text_of(error));
    return begin_step();
  }
  sent_some_ = true;
  written_ += bytes;
  begin_step();
  if (written_ < output_.size()) return write_some();
  send_on();
}

void Exchange::send_on() {
  written_ = 0;
  output_.clear();
  sent_all_ = call_.body.empty() && !call_.source;
  // A peer that has answered does not need the rest.
  if (head_done_ || sent_all_) return;
  if (call_.source) return pull();
  output_ = std::exchange(call_.body, {});
  write_some();
}

bool Exchange::may_have_sent_all() const {
  if (sent_all_) return true;
  const bool is_last = call_.body.empty() && !call_.source;
  return is_last && writing_ && written_ + writing_bytes_ == output_.size();
}

void Exchange::pull() {
  // Waiting for the source does not count towards the timeout.
  pulling_ = true;
  deadline_ = TimePoint::max();
  call_.source->next(
      [loop = std::weak_ptr(deps_.loop), weak = weak_from_this()](Result<Bytes> piece) {
        const auto alive = loop.lock();
        if (!alive) return;
        alive->post([weak, piece = std::move(piece)]() mutable {
          const auto self = weak.lock();
          if (self && !self->ended_) self->on_pulled(std::move(piece));
        });
      });
}

void Exchange::on_pulled(Result<Bytes> piece) {
  pulling_ = false;
  if (head_done_) return;
  if (!piece.ok()) return fail(piece.error().code(), piece.error().text());
  append_chunk(output_, *piece);
  if (piece->empty()) {
    output_ = kLastChunk;
    call_.source = nullptr;
  }
  begin_step();
  write_some();
}

void Exchange::renew_parser() {
  parser_.emplace();
  parser_->header_limit(static_cast<std::uint32_t>(deps_.head_bytes_max));
  parser_->body_limit(boost::none);  // deliver() enforces the limit
  // A response to HEAD has no body, whatever its headers say.
  if (call_.method == "HEAD") parser_->skip(true);
}

void Exchange::read_some() {
  link_->socket->async_read_some(
      link_->buffer.prepare(head_done_ ? kReadBodyBytes : kReadBytes),
      [self = shared_from_this()](const Error& error, std::size_t bytes) {
        self->on_read(error, bytes);
      });
}

void Exchange::on_read(const Error& error, std::size_t bytes) {
  if (ended_) return;
  if (error) return on_read_error(error);
  received_some_ = true;
  link_->buffer.commit(bytes);
  begin_step();
  parse();
}

void Exchange::on_read_error(const Error& error) {
  if (error == asio::error::eof && head_done_ && parser_->need_eof()) {
    Error ignored;
    parser_->put_eof(ignored);
    if (deliver()) finish();
    return;
  }
  end({.status = {may_have_sent_ ? Code::kUnknown : Code::kUnavailable, why_unread(error)},
       .stale = kept_ && !received_some_});
}

std::string Exchange::why_unread(const Error& error) const {
  // Prefer the reason in the peer's TLS alert. The peer closes the connection after it, so that
  // writes fail, too.
  if (link_->socket->has_tls() && error == asio::error::connection_aborted) {
    return text_of_reading(link_->between, link_->socket->tls_failure());
  }
  if (!write_error_.empty() && !received_some_) return write_error_;
  if (error != asio::error::eof) return text_of_reading(link_->between, "read: " + text_of(error));
  return text_of_reading(link_->between, received_some_ ? "unexpected EOF" : "EOF");
}

Exchange::Error Exchange::feed() {
  Error error;
  try {
    link_->buffer.consume(parser_->put(link_->buffer.data(), error));
  } catch (const std::length_error&) {
    // Beast throws this for a header of more than 64 KiB.
    error = beast::http::error::header_limit;
  }
  return error;
}

void Exchange::parse() {
  while (true) {
    Error error = feed();
    if (!error && !head_done_ && parser_->is_header_done()) {
      if (!on_head()) return;
      if (!head_done_) {
        // That was a 1xx response. The final one may have arrived with it.
        if (link_->buffer.size() > 0) continue;
        return read_some();
      }
      parser_->eager(true);
      if (!parser_->is_done() && link_->buffer.size() > 0) error = feed();
    }
    if (error == beast::http::error::header_limit) {
      return fail(Code::kTooLarge, "the head of the answer has more than " +
                                       std::to_string(deps_.head_bytes_max) + " bytes");
    }
    const bool wants_more = error == beast::http::error::need_more;
    // The parser leaves bytes of a body only if a chunk's header is incomplete, and does not limit
    // its size.
    if (head_done_ && wants_more && link_->buffer.size() > kChunkHeadBytesMax) {
      return fail_answer("malformed HTTP response: a chunk's head is too large");
    }
    if (error && !wants_more) {
      return fail_answer("malformed HTTP response: " + error.message());
    }
    if (head_done_ && !deliver()) return;
    if (head_done_ && parser_->is_done()) return finish();
    if (wants_more || link_->buffer.size() == 0) return read_some();
  }
}

bool Exchange::on_head() {
  const auto& message = parser_->get();
  const unsigned status = message.result_int();
  if (status == 101) {
    on_switch();
    return false;
  }
  if (status < 200) {
    if (++interim_ > kInterimMax) {
      fail_answer("malformed HTTP response: too many 1xx informational responses");
      return false;
    }
    renew_parser();
    return true;
  }
  // Beast accepts any list that ends in "chunked", and ignores other encodings.
  const auto encoding = message.find(beast::http::field::transfer_encoding);
  if (encoding != message.end() && !beast::iequals(encoding->value(), "chunked")) {
    fail_answer("malformed HTTP response: unsupported transfer encoding");
    return false;
  }
  head_done_ = true;
  begin_step();
  const HeaderFields fields = fields_of(message);
  receiver_->head(static_cast<int>(status), fields);
  return true;
}

void Exchange::on_switch() {
  const auto& message = parser_->get();
  const auto wanted = find_field(call_.headers, "Upgrade");
  const auto chosen = message.find(beast::http::field::upgrade);
  if (!manner_.upgraded || !wanted || chosen == message.end() ||
      !beast::iequals(chosen->value(), *wanted)) {
    return fail_answer("malformed HTTP response: it switches to a protocol that nobody asked for");
  }
  const asio::const_buffer ahead = link_->buffer.data();
  Upgraded upgraded(std::move(link_->socket),
                    Bytes(static_cast<const char*>(ahead.data()), ahead.size()));
  link_ = nullptr;
  deps_.pool.count_end(call_.address);
  let_go();
  manner_.upgraded(std::move(upgraded));
}

bool Exchange::deliver() {
  Bytes& body = parser_->get().body();
  if (manner_.collect_bytes_max) {
    // A response without a body, as to HEAD, may still have a Content-Length.
    const std::uint64_t announced = parser_->is_done() ? 0 : parser_->content_length().value_or(0);
    if (std::max<std::uint64_t>(announced, body.size()) > *manner_.collect_bytes_max) {
      fail(Code::kTooLarge,
           "the answer has more than " + std::to_string(*manner_.collect_bytes_max) + " bytes");
      return false;
    }
    if (parser_->is_done() && !body.empty()) receiver_->piece(std::exchange(body, {}), {});
    return true;
  }
  if (body.empty()) return true;
  paused_ = true;
  deadline_ = TimePoint::max();
  receiver_->piece(std::exchange(body, {}),
                   [loop = std::weak_ptr(deps_.loop), weak = weak_from_this()] {
                     const auto alive = loop.lock();
                     if (!alive) return;
                     alive->post([weak] {
                       if (const auto self = weak.lock()) self->resume();
                     });
                   });
  return false;
}

void Exchange::resume() {
  if (ended_ || !std::exchange(paused_, false)) return;
  if (parser_->is_done()) return finish();
  begin_step();
  if (link_->buffer.size() > 0) return parse();
  read_some();
}

void Exchange::finish() {
  if (writing_ && !std::exchange(waited_for_write_, true)) {
    // The response may be processed before the handler of the last write, which is then already
    // queued. Let that handler run first. A write that is still in flight afterwards is not worth
    // waiting for.
    asio::post(timer_.get_executor(), [self = shared_from_this()] {
      if (!self->ended_) self->finish();
    });
    return;
  }
  // Reuse the connection only if neither side has bytes of this call left.
  const bool keep = sent_all_ && !writing_ && write_error_.empty() && parser_->keep_alive() &&
                    link_->buffer.size() == 0;
  if (keep) {
    if (link_->buffer.capacity() > kKeptBufferBytes) link_->buffer = {};
    deps_.pool.keep(call_.address, std::exchange(link_, nullptr));
  }
  end({});
}

void Exchange::begin_step() {
  if (paused_ || (pulling_ && !head_done_)) return;
  deadline_ = later(std::chrono::steady_clock::now(), call_.timeout);
  if (!armed_) arm();
}

void Exchange::arm() {
  armed_ = true;
  timer_.expires_at(deadline_);
  timer_.async_wait([self = shared_from_this()](const Error& cancelled) {
    self->armed_ = false;
    if (cancelled || self->ended_ || self->deadline_ == TimePoint::max()) return;
    // Progress has moved the deadline. Setting the timer only here is cheaper than at each step.
    if (std::chrono::steady_clock::now() < self->deadline_) return self->arm();
    self->on_timeout();
  });
}

void Exchange::on_timeout() {
  const bool sending = !sent_all_ && !head_done_ && write_error_.empty();
  deps_.pool.count_timeout(call_.address, sending);
  fail(Code::kDeadline, sending ? text_of_writing(link_->between, kTimeoutText)
                                : text_of_reading(link_->between, kTimeoutText));
}

void Exchange::give_up(const std::string& why) {
  if (!ended_) fail(may_have_sent_ ? Code::kUnknown : Code::kUnavailable, why);
}

void Exchange::fail(Code code, std::string why) { end({.status = {code, std::move(why)}}); }

void Exchange::end(const CallEnd& end) {
  // let_go() may release the last other reference to this object.
  const std::shared_ptr<Exchange> self = shared_from_this();
  let_go();
  CallEnd told = end;
  told.sent = may_have_sent_;
  told.whole = may_have_sent_all();
  // Pending handlers may keep this object until the client is destroyed, but the receiver belongs
  // to the caller and must be released now.
  const std::shared_ptr<Receiver> receiver = std::move(receiver_);
  receiver->finished(told);
}

void Exchange::let_go() {
  ended_ = true;
  timer_.cancel();
  if (dial_) {
    std::exchange(dial_, nullptr)->give_up();
    deps_.pool.count_dial(call_.address, false);
  }
  if (link_) {
    // Pending operations keep the buffers alive until their handlers have run.
    link_->socket->close();
    deps_.pool.count_end(call_.address);
  }
  std::exchange(on_end_, nullptr)();
}

}  // namespace rqlite::net
