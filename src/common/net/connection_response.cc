// How a connection sends its responses, and ends.
#include <boost/asio/buffer.hpp>
#include <utility>

#include "common/base/check.h"
#include "common/net/connection.h"
#include "common/net/message_text.h"

namespace rqlite::net {

namespace asio = boost::asio;

namespace {

// How long a refused client may continue to send.
constexpr std::chrono::seconds kLinger{2};
// A larger output buffer is freed after the response.
constexpr std::size_t kKeptOutputBytes = 64 * 1024;
// A client must accept this much of a response within the write timeout.
constexpr std::size_t kWriteStepBytes = 256 * 1024;

// Ends the head with the body's length, and appends the body.
void append_body(std::string& to, const Response& response) {
  if (response.status != 204) append_content_length(to, response.body.size());
  to.append("\r\n").append(response.body);
}

}  // namespace

void Connection::call_if_gone(std::function<void()> gone) { gone_ = std::move(gone); }

void Connection::call_later(std::chrono::nanoseconds delay, std::function<void()> late) {
  has_timer_ = true;
  if (!timer_) timer_.emplace(executor());
  timer_->expires_after(delay);
  timer_->async_wait([late = std::move(late)](const boost::system::error_code& cancelled) {
    if (!cancelled) late();
  });
}

bool Connection::begin_answer() {
  if (std::exchange(has_timer_, false)) timer_->cancel();
  gone_ = nullptr;
  if (closing_) return false;
  reader_.give_back();
  return true;
}

bool Connection::start_output(const Response& response) {
  const bool close_after = !keep_alive_ || lane_->stopping;
  if (response.status < 400) has_login_ = has_login_ || shows_login_;
  if (response.status == 401) has_login_ = false;
  append_head(output_, response, common_.fixed_headers);
  if (!reflected_origin_.empty()) {
    output_.append("Access-Control-Allow-Origin: ").append(reflected_origin_).append("\r\n");
  }
  if (close_after) {
    output_ += "Connection: close\r\n";
  } else if (reader_.is_http_1_0()) {
    output_ += "Connection: keep-alive\r\n";
  }
  return close_after;
}

void Connection::respond(Response response) {
  if (!begin_answer()) return;
  const bool close_after = start_output(response);
  if (head_) {
    output_ += "\r\n";
  } else if (response.body.size() > common_.limits.large_bytes) {
    append_content_length(output_, response.body.size());
    output_ += "\r\n";
    socket_.keep_little_unsent();
    output_share_.hold(response.body.size());
    large_body_ = std::move(response.body);
  } else {
    append_body(output_, response);
  }
  write(close_after);
}

void Connection::begin_stream(Response head, std::shared_ptr<Outflow> outflow) {
  if (!begin_answer()) return outflow->close();
  chunked_ = !head.length && !reader_.is_http_1_0();
  // To an HTTP/1.0 client, the end of the connection ends the body. If this process is killed, the
  // system must therefore reset the connection, or a partial body would look complete.
  ends_body_ = !head.length && !chunked_;
  if (ends_body_) {
    keep_alive_ = false;
    socket_.break_off();
  }
  is_patient_ = head.is_patient;
  socket_.keep_little_unsent();
  const bool close_after = start_output(head);
  if (head.length) append_content_length(output_, *head.length);
  if (chunked_) output_ += "Transfer-Encoding: chunked\r\n";
  output_ += "\r\n";
  if (head_) {
    outflow->close();
    return write(close_after);
  }
  outflow_ = std::move(outflow);
  self_ = shared_from_this();
  append_piece(head.body);
  write(close_after);
}

void Connection::append_piece(BytesView piece) {
  if (chunked_) return append_chunk(output_, piece);
  output_ += piece;
}

void Connection::send_stream() {
  if (closing_ || !outflow_) return;
  const Outflow::Taken taken = outflow_->take();
  append_piece(taken.bytes);
  switch (taken.end) {
    case Outflow::End::kNotYet:
      // Nothing to send yet. That is not the client's fault, so there is no deadline.
      if (taken.bytes.empty()) {
        deadline_ = TimePoint::max();
        return;
      }
      break;
    case Outflow::End::kFinished:
      if (chunked_) output_ += kLastChunk;
      end_stream();
      break;
    case Outflow::End::kAbandoned:
      // The missing end tells the client that the body is incomplete.
      return close();
  }
  written_ = 0;
  if (output_.empty()) return on_written();
  // Keep the deadline of the pieces before, unless the client had to wait for us.
  if (deadline_ == TimePoint::max()) begin_write_step();
  write_some();
}

std::shared_ptr<Connection> Connection::end_stream() {
  if (outflow_) std::exchange(outflow_, nullptr)->close();
  return std::exchange(self_, nullptr);
}

void Connection::upgrade(std::string_view protocol, Response head, Reply::Takeover then) {
  CHECK(asks_to_upgrade_);  // otherwise the client would not understand the response
  if (lane_->stopping) return respond(Response::text(503, "shutting down"));
  if (!begin_answer()) return;
  start_output(head);
  output_.append("Connection: Upgrade\r\nUpgrade: ").append(protocol).append("\r\n\r\n");
  takeover_ = std::move(then);
  write(false);
}

void Connection::hand_over() {
  closing_ = true;  // only this object is done: the socket stays open
  const Reply::Takeover then = std::exchange(takeover_, nullptr);
  then(std::make_unique<Socket>(std::move(socket_)), reader_.take_rest());
}

// `OPTIONS *` is about the server, not a resource.
void Connection::answer_for_server() {
  const bool close_after = !keep_alive_ || lane_->stopping;
  output_ = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n";
  if (close_after) output_ += "Connection: close\r\n";
  output_ += "\r\n";
  reader_.give_back();
  write(close_after);
}

void Connection::refuse(const RequestReader::Refusal& refusal) {
  // The rest of the request is not needed.
  reader_.drop();
  output_.clear();
  append_refusal(output_, refusal.status, refusal.reason, refusal.body);
  write(true);
}

void Connection::write(bool close_after) {
  state_ = State::kWriting;
  close_after_ = close_after;
  written_ = 0;
  begin_write_step();
  write_some();
}

void Connection::begin_write_step() {
  written_in_step_ = 0;
  // For a patient response, TCP detects a client that is gone.
  const bool is_patient = outflow_ && is_patient_;
  deadline_ = is_patient ? TimePoint::max() : after(common_.limits.write_timeout);
}

void Connection::write_some() {
  socket_.async_write_some(
      asio::buffer(output_) + written_,
      [self = shared_from_this()](const boost::system::error_code& error, std::size_t bytes) {
        if (self->closing_) return;
        if (error) return self->close();
        self->written_ += bytes;
        self->written_in_step_ += bytes;
        if (self->written_in_step_ >= kWriteStepBytes) self->begin_write_step();
        if (self->written_ == self->output_.size()) return self->on_written();
        self->write_some();
      });
}

void Connection::on_written() {
  if (!large_body_.empty()) {
    output_ = std::exchange(large_body_, Bytes());
    written_ = 0;
    return write_some();
  }
  output_.clear();
  if (output_.capacity() > kKeptOutputBytes && !outflow_) output_.shrink_to_fit();
  output_share_.release();
  if (outflow_) return send_stream();
  if (takeover_) return hand_over();
  if (!close_after_) return begin_request();
  end();
}

void Connection::end() {
  if (ends_body_) socket_.end_in_order();
  socket_.async_end([self = shared_from_this()](const boost::system::error_code&, std::size_t) {
    if (!self->closing_) self->on_end();
  });
}

void Connection::on_end() {
  if (received_) return close();
  deadline_ = after(kLinger);
  linger();
}

// A refused client may still be sending. Closing now would make the system reset the connection,
// and the client might never see the answer.
void Connection::linger() {
  reader_.drop();
  socket_.async_read_some(reader_.room(), [self = shared_from_this()](
                                              const boost::system::error_code& error, std::size_t) {
    if (error || self->closing_) return self->close();
    self->linger();
  });
}

}  // namespace rqlite::net
