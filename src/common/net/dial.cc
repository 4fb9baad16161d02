#include "common/net/dial.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <cstring>
#include <optional>
#include <utility>

#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "common/net/error_text.h"

namespace rqlite::net {

namespace asio = boost::asio;

namespace {

Lookup::Found ask_system(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &list);
  if (error != 0) return {{}, lookup_error_text(error)};
  Lookup::Found found;
  for (const addrinfo* each = list; each != nullptr; each = each->ai_next) {
    if (each->ai_family != AF_INET && each->ai_family != AF_INET6) continue;
    asio::ip::tcp::endpoint endpoint;
    std::memcpy(endpoint.data(), each->ai_addr, each->ai_addrlen);
    endpoint.resize(each->ai_addrlen);
    found.addresses.push_back(endpoint.address());
  }
  ::freeaddrinfo(list);
  if (found.addresses.empty()) found.error = lookup_error_text(EAI_NONAME);
  return found;
}

}  // namespace

// Receives the answers of the resolver threads, which may outlive the lookup.
struct Lookup::Mailbox {
  static void put(const std::shared_ptr<Mailbox>& mailbox, const std::string& host, Found found) {
    MutexLock lock(mailbox->mutex);
    if (mailbox->owner == nullptr) return;
    // This runs on a resolver thread. The lock keeps the owner, and so `io`, alive during the call.
    asio::post(mailbox->io, [mailbox, host, found = std::move(found)] {
      if (Lookup* owner = mailbox->whose()) owner->answer(host, found);
    });
  }

  // On the owner's thread the result stays valid: only that thread destroys the owner.
  Lookup* whose() {
    MutexLock lock(mutex);
    return owner;
  }

  Mailbox(asio::io_context& of_owner, Lookup* its_owner) : io(of_owner), owner(its_owner) {}
  asio::io_context& io;  // valid while `owner` is not null
  Mutex mutex;
  Lookup* owner GUARDED_BY(mutex);
};

Lookup::Lookup(asio::io_context& io, Ask ask)
    : ask_(ask ? std::move(ask) : ask_system), mailbox_(std::make_shared<Mailbox>(io, this)) {}

Lookup::~Lookup() {
  MutexLock lock(mailbox_->mutex);
  mailbox_->owner = nullptr;
}

void Lookup::find(const std::string& host, Then then) {
  std::vector<Then>& waiters = asking_[host];
  waiters.push_back(std::move(then));
  if (waiters.size() > 1) return;
  if (asking_.size() - waiting_.size() > kAtOnceMax) {
    waiting_.push_back(host);
  } else {
    begin(host);
  }
}

void Lookup::begin(const std::string& host) {
  std::optional<Thread> thread = Thread::try_start(
      "lookup", [mailbox = mailbox_, ask = ask_, host] { Mailbox::put(mailbox, host, ask(host)); });
  if (!thread) return Mailbox::put(mailbox_, host, {{}, "there is no room for another thread"});
  thread->detach();
}

void Lookup::answer(const std::string& host, const Found& found) {
  const auto asked = asking_.find(host);
  const std::vector<Then> waiters = std::move(asked->second);
  asking_.erase(asked);
  if (!waiting_.empty()) {
    const std::string next = std::move(waiting_.front());
    waiting_.pop_front();
    begin(next);
  }
  for (const Then& then : waiters) then(found);
}

namespace asio = boost::asio;
using namespace std::chrono_literals;

namespace {

// The least time for each address, however many there are: enough for a round trip around the
// world.
constexpr auto kShareMin = 400ms;

}  // namespace

Dial::Dial(const Dependencies& deps, std::string address, Patience patience, Then then)
    : deps_(deps),
      address_(std::move(address)),
      patience_(patience),
      then_(std::move(then)),
      timer_(deps.io) {}

void Dial::start() {
  deadline_ = later(std::chrono::steady_clock::now(), patience_.all);
  Result<HostPort> target = HostPort::parse(address_);
  if (!target.ok()) return fail(Code::kInvalid, "dial tcp: " + target.error().text());
  target_ = *std::move(target);
  Error not_a_number;
  const auto number = asio::ip::make_address(target_->host, not_a_number);
  if (!not_a_number) return on_found({{number}, ""});
  set_deadline(deadline_);
  deps_.lookup.find(target_->host, [weak = weak_from_this()](const Lookup::Found& found) {
    const auto self = weak.lock();
    if (self && self->then_) self->on_found(found);
  });
}

void Dial::on_found(const Lookup::Found& found) {
  if (found.addresses.empty()) {
    return fail(Code::kUnavailable, "dial tcp: lookup " + target_->host + ": " + found.error);
  }
  deadline_ = std::min(deadline_, later(std::chrono::steady_clock::now(), patience_.found));
  for (const auto& address : found.addresses) endpoints_.emplace_back(address, target_->port);
  try_next();
}

void Dial::try_next() {
  if (next_ == endpoints_.size()) return fail(Code::kUnavailable, first_error_);
  const TimePoint now = std::chrono::steady_clock::now();
  const auto share = (deadline_ - now) / static_cast<int>(endpoints_.size() - next_);
  set_deadline(std::min(deadline_, later(now, std::max<Nanos>(share, kShareMin))));
  const Endpoint& to = endpoints_[next_];
  tcp_.emplace(deps_.io);
  tcp_->async_connect(to, [self = shared_from_this(), at = next_](const Error& error) {
    // This handler may have been queued when the dial was given up or the connect timed out.
    if (self->then_ && self->next_ == at) self->on_connected(error);
  });
}

void Dial::on_connected(const Error& error) {
  const Endpoint to = endpoints_[next_++];
  if (error) {
    if (first_error_.empty()) {
      first_error_ = "dial tcp " + text_of(to) + ": " +
                     (error == asio::error::timed_out ? std::string(kTimeoutText)
                                                      : "connect: " + text_of(error));
    }
    return try_next();
  }
  Error gone;
  link_ = std::make_unique<Link>();
  link_->between = text_of(tcp_->local_endpoint(gone)) + "->" + text_of(to);
  link_->socket = std::make_unique<Socket>(*std::move(tcp_));
  link_->socket->send_without_delay();
  if (deps_.tls == nullptr) return end(std::move(link_));
  set_deadline(deadline_);
  Socket& socket = *link_->socket;
  socket.async_handshake(deps_.tls->new_session(socket.native_handle(), target_->host),
                         [self = shared_from_this()](const Error& failed, std::size_t) {
                           if (self->then_) self->on_handshake(failed);
                         });
}

void Dial::on_handshake(const Error& error) {
  if (!error) return end(std::move(link_));
  if (error == asio::error::connection_aborted) {
    return fail(Code::kUnavailable, link_->socket->tls_failure());
  }
  fail(Code::kUnavailable,
       "read tcp " + link_->between + ": " +
           (error == asio::error::timed_out ? std::string(kTimeoutText) : text_of(error)));
}

void Dial::set_deadline(TimePoint deadline) {
  timer_.expires_at(deadline);
  timer_.async_wait([weak = weak_from_this()](const Error& cancelled) {
    const auto self = cancelled ? nullptr : weak.lock();
    // This handler may have been queued when a later deadline was set.
    if (self && self->then_ && std::chrono::steady_clock::now() >= self->timer_.expiry()) {
      self->on_timeout();
    }
  });
}

void Dial::on_timeout() {
  if (endpoints_.empty()) {
    return fail(Code::kUnavailable,
                "dial tcp: lookup " + target_->host + ": " + std::string(kTimeoutText));
  }
  if (link_) return on_handshake(asio::error::timed_out);
  on_connected(asio::error::timed_out);
}

void Dial::fail(Code code, const std::string& why) { end(Status(code, why)); }

void Dial::give_up() {
  then_ = nullptr;
  timer_.cancel();
  tcp_.reset();
  // This ends a pending handshake, whose handler then releases this object and the link.
  if (link_) link_->socket->close();
}

void Dial::end(Result<std::unique_ptr<Link>> outcome) {
  const Then then = std::exchange(then_, nullptr);
  give_up();
  then(std::move(outcome));
}

}  // namespace rqlite::net
