#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/net/connection_pool.h"
#include "common/net/host_port.h"
#include "common/net/tls_context.h"

namespace rqlite::net {

// Resolves host names with the system's resolver, each on a thread of its own, because one name may
// take half a minute and must not delay the others. The destructor does not wait for threads that
// are still resolving.
//
// Bound: kAtOnceMax names at a time; others are queued. Callers that ask for the same name share
// the answer. Threads: only that of `io`, which must outlive the lookup.
class Lookup {
 public:
  static constexpr std::size_t kAtOnceMax = 16;

  // The addresses in the order to try them, or none and the reason.
  struct Found {
    std::vector<boost::asio::ip::address> addresses;
    std::string error;
  };
  // Blocks until it has an answer. May outlive the lookup, so it must own everything it uses.
  using Ask = std::function<Found(const std::string& host)>;

  // Without `ask`, uses the system's resolver.
  explicit Lookup(boost::asio::io_context& io, Ask ask = nullptr);
  ~Lookup();
  Lookup(const Lookup&) = delete;
  Lookup& operator=(const Lookup&) = delete;

  using Then = std::function<void(const Found&)>;
  // Calls `then` with the answer, never before returning.
  void find(const std::string& host, Then then);

 private:
  struct Mailbox;

  void begin(const std::string& host);
  void answer(const std::string& host, const Found& found);

  const Ask ask_;
  const std::shared_ptr<Mailbox> mailbox_;
  std::map<std::string, std::vector<Then>> asking_;
  std::deque<std::string> waiting_;  // names in asking_ that have no thread yet
};

// One attempt to connect to an address. Resolves the name, tries its IP addresses one after the
// other, each with a share of the time, and performs the TLS handshake, if any, with the first that
// accepts. The error is that of the first IP address, worded as users of rqlite know it. Its code
// is kUnavailable, or kInvalid for a malformed address.
//
// Must be held by a shared_ptr. Threads: only that of its io_context.
class Dial : public std::enable_shared_from_this<Dial> {
 public:
  using Then = std::function<void(Result<std::unique_ptr<Link>>)>;

  struct Dependencies {
    boost::asio::io_context& io;
    Lookup& lookup;
    TlsDialer* tls;  // null: no TLS
  };
  struct Patience {
    std::chrono::nanoseconds all;
    // The part of `all` that may be used after the name lookup. How long a lookup takes says
    // nothing about how fast a node answers.
    std::chrono::nanoseconds found = std::chrono::nanoseconds::max();
  };
  // Everything that `deps` refers to must outlive the dial.
  Dial(const Dependencies& deps, std::string address, Patience patience, Then then);

  // Calls `then` once, possibly before returning, unless give_up() is called first.
  void start();
  void give_up();

 private:
  using Error = boost::system::error_code;
  using Endpoint = boost::asio::ip::tcp::endpoint;

  void on_found(const Lookup::Found& found);
  void try_next();
  void on_connected(const Error& error);
  void on_handshake(const Error& error);
  // Sets the deadline of the current step.
  void set_deadline(TimePoint deadline);
  void on_timeout();
  void fail(Code code, const std::string& why);
  void end(Result<std::unique_ptr<Link>> outcome);

  const Dependencies deps_;
  const std::string address_;
  const Patience patience_;
  Then then_;  // null after the end
  TimePoint deadline_;
  std::optional<HostPort> target_;
  std::vector<Endpoint> endpoints_;
  std::size_t next_ = 0;                             // index in endpoints_
  std::string first_error_;                          // of the endpoints tried so far
  std::optional<boost::asio::ip::tcp::socket> tcp_;  // while it connects
  std::unique_ptr<Link> link_;                       // during the TLS handshake
  boost::asio::steady_timer timer_;
};

}  // namespace rqlite::net
