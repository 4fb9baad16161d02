#include "common/net/connection.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/net/beast_message.h"
#include "common/net/connection_reply.h"
#include "common/net/event_stream.h"

namespace rqlite::net {

namespace asio = boost::asio;

namespace {

// A client must send this much of a body within the body timeout.
constexpr std::size_t kBodyStepBytes = 4 * 1024;
// A client must accept this much of a response within the write timeout.
constexpr std::size_t kWriteStepBytes = 256 * 1024;
// How long a refused client may continue to send.
constexpr std::chrono::seconds kLinger{2};
// So many requests in a row take a connection to the solo lane, or back.
constexpr int kSoloRequests = 16;

// A reply that was destroyed has sent its response.
bool is_sent(const std::weak_ptr<ConnectionReply>& reply) {
  const std::shared_ptr<ConnectionReply> alive = reply.lock();
  return !alive || alive->is_sent();
}

}  // namespace

Connection::Connection(Socket socket, Lane& home)
    : socket_(std::move(socket)),
      common_(home.common),
      home_(home),
      lane_(&home),
      reader_(common_.limits, common_.budget),
      writer_(common_.fixed_headers, common_.limits.large_bytes, common_.budget) {}

Connection::~Connection() { leave_lane(); }

void Connection::start() {
  accepted_ = std::chrono::steady_clock::now();
  enter_lane();
  // Get the address now: after a disconnect it is no longer available.
  client_ = socket_.client_address();
  socket_.send_without_delay();
  socket_.keep_alive();
  if (common_.tls == nullptr) return begin_request();
  begin_handshake();
}

void Connection::enter_lane() {
  registered_ = lane_->connections.insert(lane_->connections.end(), weak_from_this());
}

void Connection::leave_lane() {
  if (registered_) lane_->connections.erase(*std::exchange(registered_, std::nullopt));
  lane_->is_taken = false;
}

void Connection::move_to(Lane& lane, void (Connection::*then)()) {
  leave_lane();
  timer_.reset();
  lane_ = &lane;
  const bool has_moved = socket_.rebind(lane.loop.io());
  asio::post(lane.loop.io(), [self = shared_from_this(), then, has_moved] {
    self->enter_lane();
    has_moved ? (*self.*then)() : self->close();
  });
}

bool Connection::move_for_next_request() {
  if (lane_->stopping) return false;
  Lane* to = &home_;
  if (lane_->kind == Lane::Kind::kSolo && offers_ > 0) return false;
  if (lane_ == &home_) {
    if (offers_ < kSoloRequests || home_.solo->is_taken.exchange(true)) return false;
    to = home_.solo;
  }
  move_to(*to, &Connection::begin_request);
  return true;
}

void Connection::begin_handshake() {
  state_ = State::kHandshake;
  deadline_ = after(common_.limits.handshake_timeout);
  socket_.async_first_byte(
      [self = shared_from_this()](const boost::system::error_code& error, char byte) {
        self->on_first_byte(error, byte);
      });
}

void Connection::on_first_byte(const boost::system::error_code& error, char byte) {
  if (closing_) return;
  if (error) return close();
  // An HTTP request starts with a letter of its method, a TLS handshake does not.
  if (byte >= 'A' && byte <= 'Z') return refuse_clear_text();
  socket_.async_handshake(common_.tls->new_session(socket_.native_handle()),
                          [self = shared_from_this()](const boost::system::error_code& failed,
                                                      std::size_t) { self->on_handshake(failed); });
}

void Connection::on_handshake(const boost::system::error_code& error) {
  if (closing_) return;
  if (!error) return begin_request();
  const bool refused = error == asio::error::connection_aborted;
  common_.tls->on_failed_handshake(
      client_, refused ? socket_.tls_failure() : "the client closed the connection");
  if (!refused) return close();
  // TLS has sent the reason as an alert. A client with a refused certificate may already be sending
  // its first request, so closing now could reset the connection before it reads the alert.
  end();
}

void Connection::refuse_clear_text() {
  writer_.add_clear_text_refusal();
  write();
}

void Connection::begin_request() {
  received_ = false;
  is_alone_ = false;
  sink_ = nullptr;
  state_ = State::kIdle;
  if (move_for_next_request()) return;
  if (lane_->stopping && !reader_.has_more()) return close();
  reader_.begin();
  if (reader_.has_more()) {
    // The next request arrived together with the last one.
    state_ = State::kReading;
    deadline_ = after(common_.limits.header_timeout);
    return go_on();
  }
  deadline_ = after(common_.limits.idle_timeout);
  read_some();
}

void Connection::read_some() {
  socket_.async_read_some(reader_.room(), [self = shared_from_this()](
                                              const boost::system::error_code& error,
                                              std::size_t bytes) { self->on_read(error, bytes); });
}

void Connection::on_read(const boost::system::error_code& error, std::size_t bytes) {
  if (closing_) return;
  if (error == asio::error::operation_aborted) return begin_request();  // by check()
  if (error) return close();
  reader_.received(bytes);
  if (state_ == State::kIdle && !reader_.has_more()) return read_some();
  if (state_ == State::kIdle) {
    state_ = State::kReading;
    deadline_ = after(common_.limits.header_timeout);
  } else if (reader_.has_head()) {
    received_in_step_ += bytes;
    if (received_in_step_ >= kBodyStepBytes) begin_body_step();
  }
  go_on();
}

void Connection::go_on() {
  while (true) {
    switch (reader_.next()) {
      case RequestReader::Event::kNeedsMore:
        if (reader_.is_large() && lane_ != home_.large && !lane_->stopping) {
          return move_to(*home_.large, &Connection::read_some);
        }
        return read_some();
      case RequestReader::Event::kHead:
        admit();
        // The request was refused, or the handler has not decided yet.
        if (closing_ || state_ != State::kReading) return;
        break;
      case RequestReader::Event::kPiece:
        return pass_body_on();
      case RequestReader::Event::kWhole:
        if (lane_ != home_.large && !lane_->stopping && reader_.has_large_content()) {
          return move_to(*home_.large, &Connection::handle);
        }
        return handle();
      case RequestReader::Event::kRefused:
        return refuse(reader_.refusal());
    }
  }
}

// Lets the handler refuse a request before its body is read.
void Connection::admit() {
  std::optional<Request> request = read_head();
  if (!request) return;
  const auto headers = std::make_shared<MessageHeaders>(reader_.fields());
  request->headers = headers.get();
  state_ = State::kHandling;
  deadline_ = TimePoint::max();
  admitting_ = true;
  common_.handler.admit(
      std::move(*request), [self = shared_from_this()](Handler::Admission admission) {
        asio::dispatch(self->executor(), [self, admission = std::move(admission)]() mutable {
          self->on_admitted(std::move(admission));
        });
      });
  admitting_ = false;
}

void Connection::on_admitted(Handler::Admission admission) {
  if (closing_) return;
  if (admission.refusal) {
    writer_.close_afterwards();
    return respond(std::move(*admission.refusal));
  }
  sink_ = std::move(admission.sink);
  if (sink_) {
    reader_.pass_body_on();
  } else if (!reader_.keep_body()) {
    return refuse(reader_.refusal());
  }
  if (reader_.expects_continue()) {
    // These few bytes fit the send buffer, which is empty unless the client does not read.
    if (!socket_.send_now("HTTP/1.1 100 Continue\r\n\r\n")) return close();
  }
  read_on();
}

void Connection::read_on() {
  state_ = State::kReading;
  begin_body_step();
  if (!admitting_) go_on();
}

void Connection::pass_body_on() {
  state_ = State::kHandling;
  deadline_ = TimePoint::max();  // the sink takes the time, not the client
  auto passed = [this](const Status& status) {
    if (closing_) return;
    if (status.ok()) return read_on();
    writer_.close_afterwards();
    respond(Response::text(500, status.text()));
  };
  sink_->write(reader_.take_piece(), [self = shared_from_this(), passed](const Status& status) {
    asio::dispatch(self->executor(), [self, passed, status] { passed(status); });
  });
}

void Connection::begin_body_step() {
  received_in_step_ = 0;
  deadline_ = after(common_.limits.body_timeout);
}

std::optional<Request> Connection::read_head() {
  std::optional<Request> request = reader_.head();
  if (!request) {
    refuse(RequestReader::kBadRequest);
    return request;  // the only object that is returned, so it is not moved
  }
  request->client = client_.substr(0, client_.rfind(':'));
  has_asked_ = true;
  shows_login_ = reader_.fields().count(boost::beast::http::field::authorization) > 0;
  ResponseWriter::Form form{reader_.keeps_alive(), reader_.is_http_1_0(),
                            request->method != "HEAD"};
  if (!form.has_body) request->method = "GET";  // for the handlers
  asks_to_upgrade_ = !request->upgrade.empty();
  if (!common_.reflected_origins.empty()) {
    const std::string_view origin = reader_.fields()[boost::beast::http::field::origin];
    const auto is_same = [&](const std::string& each) { return equal_ignoring_case(each, origin); };
    if (std::ranges::any_of(common_.reflected_origins, is_same)) form.reflected_origin = origin;
  }
  writer_.set_form(std::move(form));
  return request;
}

void Connection::handle() {
  received_ = true;
  state_ = State::kHandling;
  deadline_ = TimePoint::max();  // the handler has its own timeouts
  std::optional<Request> request = read_head();
  if (!request) return;
  if (request->method == "OPTIONS" && request->path == "*") return answer_for_server();
  RequestReader::Message message = reader_.take();
  request->body = std::move(message.body());
  request->taken = std::move(sink_);
  const auto headers = std::make_shared<MessageHeaders>(std::move(message.base()));
  request->headers = headers.get();
  auto reply = std::make_shared<ConnectionReply>(shared_from_this());
  // Weak, so that a handler sees its reply expire when the request is answered.
  const std::weak_ptr<ConnectionReply> handed_over = reply;
  const bool is_solo = lane_->kind == Lane::Kind::kSolo;
  is_alone_ = std::exchange(lane_->last_served, this) == this && !reader_.has_more();
  if (is_alone_) loop().hold(reply.get());
  InlineCommit work(/*accepts=*/is_solo);
  common_.handler.handle(std::move(*request), std::move(reply));
  was_active_ = true;
  if (work.was_offered()) {
    offers_ = std::min(offers_ + 1, kSoloRequests);
  } else if (!work.was_postponed()) {
    offers_ = is_solo ? std::max(offers_ - 1, 0) : 0;
  }
  if (work.has_work()) work_for_answer(work, is_sent(handed_over));
  work.run();  // so that it accepts no offer of the held tasks
  // Last: after its response, the connection may belong to another thread.
  if (is_alone_) loop().run_held();
}

void Connection::work_for_answer(InlineCommit& work, bool is_answered) {
  // A response that is ready, or one that a timer will send, needs this thread.
  const bool is_needed = is_answered || has_timer_;
  lane_->is_working = true;
  work.run(is_needed ? InlineCommit::Time::kBrief : InlineCommit::Time::kUnlimited);
  lane_->is_working = false;
}

void Connection::check(TimePoint now) {
  // The connection only waits to be destroyed. Its file descriptor may already be reused.
  if (closing_) return;
  if (now >= deadline_) {
    if (state_ == State::kHandshake && socket_.has_tls()) {
      common_.tls->on_failed_handshake(client_, "it took too long");
    }
    return close();
  }
  if (lane_->kind == Lane::Kind::kSolo && state_ == State::kIdle &&
      !std::exchange(was_active_, false)) {
    offers_ = 0;
    socket_.cancel();  // so that it can move
  }
  const bool awaits_event = events_ && outflow_ && writer_.unsent().empty();
  if (awaits_event && socket_.client_is_gone()) return close();
  if (state_ != State::kHandling || !gone_ || !socket_.client_is_gone()) return;
  std::exchange(gone_, nullptr)();
  close();
}

void Connection::finish() {
  if (state_ == State::kIdle || state_ == State::kHandshake || events_) close();
}

std::optional<std::pair<Connection::GivesWay, TimePoint>> Connection::gives_way() {
  const bool waits = state_ == State::kHandshake || state_ == State::kIdle;
  const bool begins = state_ == State::kReading && !reader_.has_head();
  if (closing_ || !(waits || (begins && !has_login_))) return std::nullopt;
  // Not by deadlines: that of a handshake is near, even if the client has just come.
  if (!has_asked_) return std::pair(GivesWay::kNeverAsked, accepted_);
  const TimePoint since =
      deadline_ - (waits ? common_.limits.idle_timeout : common_.limits.header_timeout);
  return std::pair(has_login_ ? GivesWay::kIdle : GivesWay::kWithoutLogin, since);
}

void Connection::close() {
  if (std::exchange(closing_, true)) return;
  // Reset the connection: to a proxy that speaks HTTP/1.0 to servers, a normal close would make a
  // partial body look complete.
  if (outflow_) socket_.break_off();
  const std::shared_ptr<Connection> self = end_stream();
  takeover_ = nullptr;
  if (timer_) timer_->cancel();
  // A client that waits for data must not mistake this for a normal end.
  if (state_ == State::kIdle) socket_.say_end_now();
  socket_.close();
}

void Connection::call_if_gone(std::function<void()> gone) { gone_ = std::move(gone); }

void Connection::call_later(std::chrono::nanoseconds delay, std::function<void()> late) {
  has_timer_ = true;
  if (!timer_) timer_.emplace(executor());
  timer_->expires_after(delay);
  timer_->async_wait([late = std::move(late)](const boost::system::error_code& cancelled) {
    if (!cancelled) late();
  });
}

bool Connection::begin_answer(int status) {
  if (std::exchange(has_timer_, false)) timer_->cancel();
  gone_ = nullptr;
  if (closing_) return false;
  reader_.give_back();
  if (lane_->stopping) writer_.close_afterwards();
  if (status < 400) has_login_ = has_login_ || shows_login_;
  if (status == 401) has_login_ = false;
  return true;
}

void Connection::respond(Response response) {
  if (!begin_answer(response.status)) return;
  writer_.add_response(std::move(response));
  if (writer_.has_large_body()) socket_.keep_little_unsent();
  // With other clients, the next read should wait for a turn: by then it usually finds a request.
  is_alone_ ? write_now() : write();
}

void Connection::begin_stream(Response head, std::shared_ptr<Outflow> outflow) {
  if (!begin_answer(head.status)) return outflow->close();
  if (writer_.add_stream_head(head)) {
    // If this process is killed, the system must reset the connection, or a partial body would look
    // complete.
    if (writer_.is_ended_by_close()) socket_.break_off();
    socket_.keep_little_unsent();
    is_patient_ = head.is_patient;
    outflow_ = std::move(outflow);
    self_ = shared_from_this();
  } else {
    outflow->close();
  }
  write();
}

void Connection::begin_events(const Response& head, const std::shared_ptr<EventStream>& events) {
  if (!begin_answer(head.status)) return events->close();
  writer_.close_afterwards();
  if (!writer_.add_stream_head(head)) {
    events->close();
    return write();
  }
  // What the system has accepted can no longer be replaced by a newer event.
  socket_.keep_little_unsent(4 * EventStream::kSliceBytes);
  is_patient_ = false;
  outflow_ = events_ = events;
  self_ = shared_from_this();
  // A stream must not occupy the solo lane.
  if (lane_ != &home_ && !lane_->stopping) return move_to(home_, &Connection::write_events);
  write_events();
}

void Connection::write_events() {
  // `this` stays valid: end_stream() closes the events before it releases self_.
  const auto posting = [this](void (Connection::*call)()) {
    return [this, call, lane = executor()] {
      asio::post(lane, [self = shared_from_this(), call] { (*self.*call)(); });
    };
  };
  events_->connect(
      {.wake = posting(&Connection::send_stream), .disconnect = posting(&Connection::close)});
  write();
}

void Connection::send_stream() {
  if (closing_ || !outflow_) return;
  const OutgoingBody::Taken taken = outflow_->take();
  writer_.add_piece(taken.bytes);
  switch (taken.end) {
    case OutgoingBody::End::kNotYet:
      // Nothing to send yet. That is not the client's fault, so there is no deadline.
      if (taken.bytes.empty()) {
        deadline_ = TimePoint::max();
        return;
      }
      break;
    case OutgoingBody::End::kFinished:
      writer_.end_stream();
      end_stream();
      break;
    case OutgoingBody::End::kAbandoned:
      // The missing end tells the client that the body is incomplete.
      return close();
  }
  if (writer_.unsent().empty()) return on_written(0);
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
  if (!begin_answer(head.status)) return;
  writer_.add_upgrade(protocol, head);
  takeover_ = std::move(then);
  write();
}

void Connection::hand_over() {
  closing_ = true;  // only this object is done: the socket stays open
  const Reply::Takeover then = std::exchange(takeover_, nullptr);
  then(std::make_unique<Socket>(std::move(socket_)), reader_.take_rest());
}

void Connection::answer_for_server() {
  if (lane_->stopping) writer_.close_afterwards();
  writer_.add_server_options();
  reader_.give_back();
  write();
}

void Connection::refuse(const RequestReader::Refusal& refusal) {
  // The rest of the request is not needed.
  reader_.drop();
  writer_.add_refusal(refusal.status, refusal.reason, refusal.body);
  write();
}

void Connection::write() {
  state_ = State::kWriting;
  begin_write_step();
  write_some();
}

void Connection::write_now() {
  state_ = State::kWriting;
  begin_write_step();
  const std::string_view unsent = writer_.unsent();
  const Socket::Attempt attempt = socket_.try_write({&unsent, 1});
  attempt.error ? close() : on_written(attempt.bytes);
}

void Connection::begin_write_step() {
  written_in_step_ = 0;
  // For a patient response, TCP detects a client that is gone.
  const bool is_patient = outflow_ && is_patient_;
  deadline_ = is_patient ? TimePoint::max() : after(common_.limits.write_timeout);
}

void Connection::write_some() {
  const BytesView unsent = writer_.unsent();
  socket_.async_write_some(
      asio::buffer(unsent.data(), unsent.size()),
      [self = shared_from_this()](const boost::system::error_code& error, std::size_t bytes) {
        if (self->closing_) return;
        error ? self->close() : self->on_written(bytes);
      });
}

void Connection::on_written(std::size_t bytes) {
  writer_.note_sent(bytes);
  written_in_step_ += bytes;
  if (written_in_step_ >= kWriteStepBytes) begin_write_step();
  if (!writer_.unsent().empty()) return write_some();
  if (outflow_) return send_stream();
  if (takeover_) return hand_over();
  writer_.closes() ? end() : begin_request();
}

void Connection::end() {
  if (writer_.is_ended_by_close()) socket_.end_in_order();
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
