#include "common/net/server.h"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <list>
#include <optional>
#include <thread>
#include <vector>

#include "common/base/log.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "common/net/connection.h"
#include "common/net/error_text.h"
#include "common/net/socket.h"

namespace rqlite::net {

namespace asio = boost::asio;
using asio::ip::tcp;
using namespace std::chrono_literals;

namespace {

// How often connections are checked for timeouts.
constexpr auto kSweepEvery = 1s;
// Time to wait after the process ran out of file descriptors.
constexpr auto kAcceptPause = 100ms;

std::string fixed_headers(const Server::Options& options) {
  std::string text;
  for (const auto& [name, value] : options.headers) text += name + ": " + value + "\r\n";
  return text;
}

void for_each_connection(Lane& lane, const std::function<void(Connection&)>& visit) {
  // `visit` may remove the connection from the list, so advance first.
  for (auto each = lane.connections.begin(); each != lane.connections.end();) {
    if (const std::shared_ptr<Connection> connection = (each++)->lock()) visit(*connection);
  }
}

// Increments `number` during its lifetime.
class Counted {
 public:
  explicit Counted(std::atomic<std::size_t>& number) : number_(number) { number_++; }
  ~Counted() { number_--; }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

 private:
  std::atomic<std::size_t>& number_;
};

}  // namespace

class Server::Impl {
 public:
  Impl(Options options, Handler& handler)
      : options_(std::move(options)),
        common_{options_.limits,
                handler,
                fixed_headers(options_),
                options_.reflected_origins,
                options_.budget != nullptr ? *options_.budget : no_limit_,
                options_.tls} {}
  ~Impl() {
    join();
    accept_again_.reset();
    acceptor_.reset();
    // Large lanes first: their work may refer to the connections of others.
    while (!runners_.empty()) runners_.pop_front();
  }

  Status listen();
  void start();
  void stop(std::chrono::nanoseconds patience);
  void join();
  [[nodiscard]] Report report() const { return {sockets_, taken_, turned_away_}; }
  [[nodiscard]] std::string address() const { return address_; }

 private:
  // A lane and its thread.
  struct Runner {
    Runner(std::string thread_name, const Lane::Common& common, Lane::Kind kind,
           Lane* large = nullptr, Lane* solo = nullptr)
        : name(std::move(thread_name)), lane{common, kind, large, solo} {}
    const std::string name;
    Lane lane;
    asio::executor_work_guard<asio::io_context::executor_type> work{lane.loop.io().get_executor()};
    asio::steady_timer sweep{lane.loop.io()};
    Thread thread;
  };

  void add_lanes();
  void accept();
  void take(tcp::socket socket, Lane& lane);
  // Closes a connection of the lane to make room for a new one. Returns false if all are busy. Runs
  // on the lane's thread.
  bool make_room(Lane& lane);
  // Logs that the limit is reached, at most once a minute.
  void note_limit();
  void sweep(Runner& runner);
  // Runs `work` on each lane's thread, one after the other, and waits for it and for the
  // handlers that it has queued or cancelled. Does not wait for a lane that does offered work: that
  // lane runs `work` next.
  void on_all_lanes(const std::function<void(Lane&)>& work);

  const Options options_;
  MemoryBudget no_limit_;
  const Lane::Common common_;
  std::string address_;
  std::atomic<std::size_t> sockets_{0};
  std::atomic<std::size_t> connections_{0};  // without upgraded ones
  std::atomic<std::uint64_t> taken_{0};
  std::atomic<std::uint64_t> turned_away_{0};
  TimePoint next_note_ = TimePoint::min();  // see note_limit(); touched only by the first lane
  std::list<Runner> runners_;
  std::vector<Lane*> shared_;              // the lanes for new connections
  std::optional<tcp::acceptor> acceptor_;  // runs on the first shared lane
  std::optional<asio::steady_timer> accept_again_;
  std::size_t next_lane_ = 0;
  bool started_ = false;
  bool stopped_ = false;
};

void Server::Impl::add_lanes() {
  const std::string& name = options_.thread_name;
  Lane& solo = runners_.emplace_back(name + "-solo", common_, Lane::Kind::kSolo).lane;
  for (std::size_t i = 1; i <= std::max<std::size_t>(1, options_.threads); i++) {
    const std::string number = "-" + std::to_string(i);
    Lane& large =
        runners_.emplace_front(name + "-large" + number, common_, Lane::Kind::kLarge).lane;
    shared_.push_back(
        &runners_.emplace_back(name + number, common_, Lane::Kind::kShared, &large, &solo).lane);
  }
}

Status Server::Impl::listen() {
  // As in Go, 0.0.0.0 includes IPv6. Users of containers, whose configuration says 0.0.0.0, expect
  // that.
  const bool on_all_interfaces =
      options_.host.empty() || options_.host == "0.0.0.0" || options_.host == "::";
  add_lanes();
  asio::io_context& io = shared_.front()->loop.io();
  boost::system::error_code error;
  tcp::resolver resolver(io);
  const auto found = resolver.resolve(
      options_.host, options_.port,
      options_.host.empty() ? tcp::resolver::passive : tcp::resolver::flags(), error);
  if (error || found.empty()) {
    return {Code::kFailed, "listen tcp: lookup " + options_.host + ": " + error.message()};
  }
  // Prefer IPv4, which clients of "localhost" try.
  tcp::endpoint endpoint = found.begin()->endpoint();
  for (const auto& each : found) {
    if (each.endpoint().address().is_v4()) {
      endpoint = each.endpoint();
      break;
    }
  }
  acceptor_.emplace(io);
  if (on_all_interfaces) {
    // Accept IPv4 and IPv6 if the system supports both.
    acceptor_->open(tcp::v6(), error);
    if (!error) acceptor_->set_option(asio::ip::v6_only(false), error);
    if (error) acceptor_->close();
    endpoint = tcp::endpoint(error ? tcp::v4() : tcp::v6(), endpoint.port());
  }
  if (!acceptor_->is_open()) acceptor_->open(endpoint.protocol(), error);
  if (!error) acceptor_->set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor_->bind(endpoint, error);
  if (!error) acceptor_->listen(4096, error);
  if (error) {
    return {Code::kFailed,
            "listen tcp " + options_.host + ":" + options_.port + ": " + error.message()};
  }
  address_ = text_of(acceptor_->local_endpoint(error));
  accept_again_.emplace(io);
  return {};
}

void Server::Impl::start() {
  started_ = true;
  accept();
  for (Runner& runner : runners_) {
    sweep(runner);
    runner.thread = Thread(runner.name, [&runner] { runner.lane.loop.io().run(); });
  }
}

void Server::Impl::accept() {
  Lane& lane = *shared_[next_lane_++ % shared_.size()];
  acceptor_->async_accept(
      lane.loop.io(), [this, &lane](const boost::system::error_code& error, tcp::socket socket) {
        if (error == asio::error::operation_aborted) return;
        if (error) {
          // Most likely out of file descriptors: wait until other connections have closed.
          accept_again_->expires_after(kAcceptPause);
          accept_again_->async_wait([this](const boost::system::error_code& cancelled) {
            if (!cancelled) accept();
          });
          return;
        }
        if (sockets_ < options_.limits.connections_max) {
          take(std::move(socket), lane);
        } else {
          turned_away_++;  // either this connection or the one that it replaces
          note_limit();
          asio::dispatch(lane.loop.io(), [this, &lane, socket = std::move(socket)]() mutable {
            if (make_room(lane)) take(std::move(socket), lane);
          });
        }
        accept();
      });
}

bool Server::Impl::make_room(Lane& lane) {
  std::shared_ptr<Connection> first;
  std::pair<Connection::GivesWay, TimePoint> turn;
  for (const std::weak_ptr<Connection>& each : lane.connections) {
    std::shared_ptr<Connection> connection = each.lock();
    const auto its_turn = connection ? connection->gives_way() : std::nullopt;
    if (!its_turn || (first && *its_turn >= turn)) continue;
    first = std::move(connection);
    turn = *its_turn;
  }
  if (first) first->close();
  return first != nullptr;
}

void Server::Impl::note_limit() {
  const TimePoint now = std::chrono::steady_clock::now();
  if (now < next_note_) return;
  next_note_ = now + 1min;
  warn("http",
       "all {} connections to {} are in use, so this node closes idle connections to accept new "
       "ones; closed or refused so far: {}",
       options_.limits.connections_max, address_, turned_away_.load());
}

void Server::Impl::take(tcp::socket socket, Lane& lane) {
  connections_++;
  taken_++;
  Socket counted(std::move(socket), std::make_shared<Counted>(sockets_));
  asio::dispatch(lane.loop.io(), [this, &lane, counted = std::move(counted)]() mutable {
    // Any thread may release the last reference. The connection is destroyed on its lane's thread,
    // because its destructor removes it from the lane's list.
    std::shared_ptr<Connection> connection(
        new Connection(std::move(counted), lane), [this](Connection* gone) {
          const asio::any_io_executor executor = gone->executor();
          asio::dispatch(executor, [this, last = std::unique_ptr<Connection>(gone)]() mutable {
            last.reset();
            connections_--;
          });
        });
    connection->start();
  });
}

void Server::Impl::sweep(Runner& runner) {
  runner.sweep.expires_after(kSweepEvery);
  runner.sweep.async_wait([this, &runner](const boost::system::error_code& error) {
    if (error) return;
    const TimePoint now = std::chrono::steady_clock::now();
    for_each_connection(runner.lane, [now](Connection& each) { each.check(now); });
    sweep(runner);
  });
}

void Server::Impl::stop(std::chrono::nanoseconds patience) {
  if (!started_ || std::exchange(stopped_, true)) return;
  asio::post(shared_.front()->loop.io(), [this] {
    accept_again_->cancel();
    boost::system::error_code ignored;
    acceptor_->close(ignored);
  });
  // From now on no connection begins to move, so the next visit finds each on a lane.
  on_all_lanes([](Lane& lane) {
    lane.stopping = true;
    for_each_connection(lane, &Connection::finish);
  });
  const TimePoint deadline = std::chrono::steady_clock::now() + patience;
  while (connections_ > 0 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(1ms);
  }
  on_all_lanes([](Lane& lane) { for_each_connection(lane, &Connection::close); });
  // After this, the handlers that one lane has posted to another have run, too.
  on_all_lanes([](Lane&) {});
}

void Server::Impl::on_all_lanes(const std::function<void(Lane&)>& work) {
  for (Runner& runner : runners_) {
    Lane& lane = runner.lane;
    const Awaited<> visited;
    asio::post(lane.loop.io(), [work, &lane, done = visited.taker()] {
      work(lane);
      // Asio queues the handlers of operations that `work` has cancelled only when this handler
      // returns. So report from behind them, or the next visit could overtake them.
      asio::post(lane.loop.io(), [done] { done({}); });
    });
    while (!visited.wait_for(1ms) && !lane.is_working) continue;
  }
}

void Server::Impl::join() {
  for (Runner& runner : runners_) {
    runner.work.reset();
    runner.lane.loop.io().stop();
  }
  for (Runner& runner : runners_) runner.thread.join();
}

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Server::~Server() { stop(0s); }

Result<std::unique_ptr<Server>> Server::listen(Options options, Handler& handler) {
  auto impl = std::make_unique<Impl>(std::move(options), handler);
  if (Status status = impl->listen(); !status.ok()) return status;
  return std::unique_ptr<Server>(new Server(std::move(impl)));
}

void Server::start() { impl_->start(); }

void Server::stop(std::chrono::nanoseconds patience) { impl_->stop(patience); }

void Server::join() { impl_->join(); }

Server::Report Server::report() const { return impl_->report(); }

std::string Server::address() const { return impl_->address(); }

}  // namespace rqlite::net
