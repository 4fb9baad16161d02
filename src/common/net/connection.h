#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/clock.h"
#include "common/base/inline_commit.h"
#include "common/base/memory_budget.h"
#include "common/net/connection_reply.h"
#include "common/net/lane_loop.h"
#include "common/net/message.h"
#include "common/net/outgoing_body.h"
#include "common/net/request_reader.h"
#include "common/net/response_writer.h"
#include "common/net/server.h"
#include "common/net/socket.h"
#include "common/net/tls_context.h"

namespace rqlite::net {

class Connection;

// One thread of a server, and the state that its connections share. Only that thread uses it,
// except for what is constant or atomic.
//
// A connection belongs to a shared lane, where nothing may take long. Between two reads it can move
// to another one for a while:
//
//   kind     moves there                                  moves back
//   kLarge   when a body of more than                     after the response
//            ServerLimits::large_bytes arrives
//   kSolo    when many of its requests in a row offered   when as many have offered none, or it
//            work (base/inline_commit.h), and the lane is free     is idle for a second or two
//
// A solo lane has one connection, so its thread may block: it accepts the offered work.
struct Lane {
  enum class Kind { kShared, kLarge, kSolo };
  // What all lanes of a server have in common.
  struct Common {
    const ServerLimits& limits;
    Handler& handler;
    const std::string fixed_headers;  // of every routed response, each with its CRLF
    const std::vector<std::string>& reflected_origins;
    MemoryBudget& budget;
    TlsContext* const tls;  // null: no TLS
  };

  const Common& common;
  const Kind kind;
  // Of a shared lane: where its connections may move.
  Lane* const large = nullptr;
  Lane* const solo = nullptr;
  std::atomic<bool> is_taken{false};    // of a solo lane
  std::atomic<bool> is_working{false};  // its thread does offered work, which may take any time
  std::list<std::weak_ptr<Connection>> connections = {};
  bool stopping = false;
  const Connection* last_served = nullptr;  // only compared: it may be destroyed
  LaneLoop loop = {};                       // last: it destroys the last connections
};

// One client's connection. Performs the TLS handshake, if any, then reads requests and writes their
// responses, one after the other, until the connection closes or is upgraded. Threads: only that of
// its current lane, unless noted otherwise.
class Connection final : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Socket socket, Lane& home);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void start();
  // Closes the connection if its deadline has passed, or if the client has disconnected while a
  // request with a call_if_gone() callback is being handled, or while it awaits an event.
  void check(TimePoint now);
  // Closes the connection if it is idle or sends events. Otherwise it closes after the response.
  void finish();
  // Closes the connection immediately.
  void close();
  // Whether a new connection may replace it, and since when it could: see
  // ServerLimits::connections_max. The lowest goes first.
  enum class GivesWay { kNeverAsked, kWithoutLogin, kIdle };
  [[nodiscard]] std::optional<std::pair<GivesWay, TimePoint>> gives_way();

  // The thread of its lane, and one where work may take long.
  [[nodiscard]] boost::asio::any_io_executor executor() { return loop().io().get_executor(); }
  [[nodiscard]] LaneLoop& loop() { return lane_->loop; }
  [[nodiscard]] LaneLoop& large_loop() { return home_.large->loop; }

  // The remaining public methods are for the reply to the current request.

  // One of these four answers the request.
  void respond(Response response);
  // Sends a response whose body is still being produced.
  void begin_stream(Response head, std::shared_ptr<Outflow> outflow);
  // The same for a body of events, which may last for days.
  void begin_events(const Response& head, const std::shared_ptr<EventStream>& events);
  // Switches to another protocol and hands over the socket.
  void upgrade(std::string_view protocol, Response head, Reply::Takeover then);
  // Sends the available part of the body. If there is none, waits for the next call.
  void send_stream();
  // These callbacks run only while the request is not answered.
  void call_later(std::chrono::nanoseconds delay, std::function<void()> late);
  void call_if_gone(std::function<void()> gone);

 private:
  enum class State { kHandshake, kIdle, kReading, kHandling, kWriting };

  static TimePoint after(std::chrono::seconds wait) {
    return std::chrono::steady_clock::now() + wait;
  }

  void begin_handshake();
  void on_first_byte(const boost::system::error_code& error, char byte);
  void on_handshake(const boost::system::error_code& error);
  // Answers a client that sends plain HTTP to a TLS port.
  void refuse_clear_text();

  void begin_request();
  void read_some();
  void on_read(const boost::system::error_code& error, std::size_t bytes);
  // Processes the received bytes.
  void go_on();
  // Asks the handler whether to accept the request, and where its body goes.
  void admit();
  void on_admitted(Handler::Admission admission);
  // Continues with the body.
  void read_on();
  // Passes the received part of the body to the sink, and continues when the sink is ready.
  void pass_body_on();
  void handle();
  // Returns the request without its body, and sets the members that depend on its head. Returns
  // nullopt if it refused the request.
  std::optional<Request> read_head();
  // Restarts the body timeout.
  void begin_body_step();

  // Moves to the lane where the next request belongs, and continues there. False: it stays.
  bool move_for_next_request();
  // Calls `then` on the new lane's thread. No operation may be in flight.
  void move_to(Lane& lane, void (Connection::*then)());
  void enter_lane();
  void leave_lane();
  // Does the work that the handler has offered, which usually answers the request.
  void work_for_answer(InlineCommit& work, bool is_answered);

  // Cancels the callbacks of the request, whose response has `status`. Returns false if the
  // connection is closed.
  bool begin_answer(int status);
  void answer_for_server();
  void refuse(const RequestReader::Refusal& refusal);
  // Sends what writer_ has, then continues with the stream, the upgrade, the next request or the
  // end.
  void write();
  // The same, but without a turn of the event loop if the socket takes all of it.
  void write_now();
  // Connects events_ to the present lane, and begins to write.
  void write_events();
  void write_some();
  // Restarts the write timeout.
  void begin_write_step();
  void on_written(std::size_t bytes);
  // Releases the producer of the body. Returns self_, which the caller may need to stay alive.
  std::shared_ptr<Connection> end_stream();
  void hand_over();
  // Shuts down our side of the connection.
  void end();
  void on_end();
  void linger();

  Socket socket_;
  const Lane::Common& common_;
  Lane& home_;
  Lane* lane_;
  int offers_ = 0;          // requests that offered work, less those that did not; see Lane
  bool was_active_ = true;  // a request has arrived since the last check()
  std::string client_;      // its address and port
  std::optional<std::list<std::weak_ptr<Connection>>::iterator> registered_;  // in its lane
  State state_ = State::kIdle;
  TimePoint accepted_;
  TimePoint deadline_;
  bool closing_ = false;

  RequestReader reader_;
  bool admitting_ = false;    // admit() is running, and go_on() continues by itself
  bool received_ = false;     // the whole request
  bool has_asked_ = false;    // the client has sent a request
  bool has_login_ = false;    // one with a login was answered, and none was refused since
  bool shows_login_ = false;  // the current one has a login
  bool asks_to_upgrade_ = false;
  // The lane served this connection last, and no further request of it has arrived.
  bool is_alone_ = false;
  std::size_t received_in_step_ = 0;  // body bytes since the deadline was last set
  std::shared_ptr<BodySink> sink_;    // receives the body, unless it stays in memory
  // For the current request.
  std::optional<boost::asio::steady_timer> timer_;  // created on first use
  std::function<void()> gone_;                      // called if the client disconnects
  bool has_timer_ = false;                          // timer_ is set

  ResponseWriter writer_;
  std::size_t written_in_step_ = 0;        // response bytes since the deadline was last set
  std::shared_ptr<OutgoingBody> outflow_;  // of a body that is still being produced
  std::shared_ptr<Connection> self_;     // set with outflow_: nothing else may hold the connection
  bool is_patient_ = false;              // as Response::is_patient
  std::shared_ptr<EventStream> events_;  // if outflow_ is or was one; no request follows
  Reply::Takeover takeover_;             // set while the 101 response is being written
};

}  // namespace rqlite::net
