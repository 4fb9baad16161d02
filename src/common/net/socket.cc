#include "common/net/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "common/net/error_text.h"

namespace rqlite::net {

namespace asio = boost::asio;

namespace {

// The largest TLS record.
constexpr std::size_t kRecordBytes = 16 * 1024;
// The most pieces per write. Further ones are left for the next.
constexpr std::size_t kPiecesMax = 8;

}  // namespace

bool Socket::rebind(asio::io_context& io) {
  Error error;
  const asio::ip::tcp protocol = tcp_.local_endpoint(error).protocol();
  if (error) return false;
  const int handle = tcp_.release(error);
  if (error) return false;
  tcp_ = asio::ip::tcp::socket(io);
  tcp_.assign(protocol, handle, error);
  if (!error) return true;
  tls_ = nullptr;
  ::close(handle);
  return false;
}

std::unique_ptr<Socket> Socket::move_to(asio::io_context& io) && {
  if (!rebind(io)) return nullptr;
  companion_ = nullptr;
  return std::make_unique<Socket>(std::move(*this));
}

std::string Socket::client_address() const {
  Error error;
  const asio::ip::tcp::endpoint endpoint = tcp_.remote_endpoint(error);
  if (error) return "a client that is gone";
  return text_of(endpoint);
}

void Socket::send_without_delay() { set_option(IPPROTO_TCP, TCP_NODELAY, 1); }

void Socket::keep_little_unsent(int bytes) { set_option(IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes); }

void Socket::keep_alive() {
  constexpr int kEverySeconds = 60;
  set_option(IPPROTO_TCP, TCP_KEEPIDLE, kEverySeconds);
  set_option(IPPROTO_TCP, TCP_KEEPINTVL, kEverySeconds);
  set_option(SOL_SOCKET, SO_KEEPALIVE, 1);
}

void Socket::break_off() {
  Error ignored;
  tcp_.set_option(boost::asio::socket_base::linger(true, 0), ignored);
}

void Socket::end_in_order() {
  Error ignored;
  tcp_.set_option(boost::asio::socket_base::linger(false, 0), ignored);
}

void Socket::set_option(int level, int option, int value) {
  (void)::setsockopt(tcp_.native_handle(), level, option, &value, sizeof value);
}

void Socket::notice_silence(std::chrono::seconds longest) {
  // Errors do not matter: the protocols on top have heartbeats of their own.
  const auto seconds = static_cast<int>(longest.count());
  // TCP_USER_TIMEOUT covers unacknowledged data, and keepalive probes an idle connection.
  set_option(IPPROTO_TCP, TCP_USER_TIMEOUT, seconds * 1000);
  set_option(IPPROTO_TCP, TCP_KEEPIDLE, std::max(1, seconds / 2));
  set_option(IPPROTO_TCP, TCP_KEEPINTVL, std::max(1, seconds / 4));
  set_option(SOL_SOCKET, SO_KEEPALIVE, 1);
}

std::optional<std::chrono::microseconds> Socket::round_trip() {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(tcp_.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  if (info.tcpi_rtt == 0) return {};
  return std::chrono::microseconds(info.tcpi_rtt);
}

Socket::Attempt Socket::try_read(char* to, std::size_t size) {
  if (tls_) return attempt_of(tls_->read(to, size));
  ssize_t got = 0;
  do {
    got = ::recv(tcp_.native_handle(), to, size, MSG_DONTWAIT);
  } while (got < 0 && errno == EINTR);
  if (got > 0) return {TlsSession::Outcome::kDone, static_cast<std::size_t>(got)};
  if (got == 0) return {TlsSession::Outcome::kEnd, 0, asio::error::eof};
  return attempt_failed(TlsSession::Outcome::kWantsRead);
}

Socket::Attempt Socket::try_write(std::span<const std::string_view> pieces) {
  if (tls_) return try_write_tls(pieces);
  std::array<iovec, kPiecesMax> parts;
  const std::size_t count = std::min(pieces.size(), parts.size());
  for (std::size_t i = 0; i < count; i++) {
    parts[i] = {const_cast<char*>(pieces[i].data()), pieces[i].size()};
  }
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = count;
  ssize_t sent = 0;
  do {
    sent = ::sendmsg(tcp_.native_handle(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
  } while (sent < 0 && errno == EINTR);
  if (sent >= 0) return {TlsSession::Outcome::kDone, static_cast<std::size_t>(sent)};
  return attempt_failed(TlsSession::Outcome::kWantsWrite);
}

// Each SSL_write() makes a record of its own, which costs more than copying small pieces together.
Socket::Attempt Socket::try_write_tls(std::span<const std::string_view> pieces) {
  if (pieces.size() == 1) return attempt_of(tls_->write(pieces.front()));
  std::array<char, kRecordBytes> record;
  std::size_t size = 0;
  for (const std::string_view piece : pieces) {
    size += piece.copy(record.data() + size, record.size() - size);
  }
  return attempt_of(tls_->write({record.data(), size}));
}

Socket::Attempt Socket::attempt_of(const TlsSession::Step& step) {
  return {step.outcome, step.bytes, wants_more(step) ? Error() : error_of(step)};
}

Socket::Attempt Socket::attempt_failed(TlsSession::Outcome if_it_would_block) {
  if (errno == EAGAIN || errno == EWOULDBLOCK) return {if_it_would_block};
  return {TlsSession::Outcome::kFailed, 0, {errno, boost::system::system_category()}};
}

bool Socket::send_now(std::string_view bytes) {
  const Attempt attempt = try_write({&bytes, 1});
  return attempt.outcome == TlsSession::Outcome::kDone && attempt.bytes == bytes.size();
}

bool Socket::client_is_gone() {
  if (tls_) return tls_->is_ended();
  char byte = 0;
  const Error error = peek(byte);
  return error && error != asio::error::would_block;
}

bool Socket::is_quiet() {
  if (tls_) return tls_->is_quiet();
  char byte = 0;
  return peek(byte) == asio::error::would_block;
}

void Socket::say_end_now() {
  if (tls_ && tcp_.is_open()) (void)tls_->say_end();
}

void Socket::cancel() {
  Error ignored;
  tcp_.cancel(ignored);
}

void Socket::close() {
  Error ignored;
  tcp_.close(ignored);
}

Socket::Error Socket::peek(char& byte) {
  ssize_t got = 0;
  do {
    got = ::recv(tcp_.native_handle(), &byte, sizeof byte, MSG_PEEK | MSG_DONTWAIT);
  } while (got < 0 && errno == EINTR);
  if (got > 0) return {};
  if (got == 0) return asio::error::eof;
  return {errno, boost::system::system_category()};
}

Socket::Error Socket::error_of(const TlsSession::Step& step) {
  switch (step.outcome) {
    case TlsSession::Outcome::kDone:
      return {};
    case TlsSession::Outcome::kEnd:
      return asio::error::eof;
    case TlsSession::Outcome::kFailed:
    case TlsSession::Outcome::kWantsRead:
    case TlsSession::Outcome::kWantsWrite:
      return asio::error::connection_aborted;
  }
  return {};
}

}  // namespace rqlite::net
