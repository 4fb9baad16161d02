#include "common/net/websocket.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "common/base/base64.h"
#include "common/base/text.h"
#include "common/net/beast_websocket.h"
#include "common/net/socket.h"

namespace rqlite::net {
namespace {

constexpr std::size_t kWebSocketKeyBytes = 16;

std::string accept_value_for(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";  // RFC 6455
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return encode_base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

std::vector<std::string_view> offered_subprotocols(const Headers& headers) {
  std::vector<std::string_view> offered;
  for (std::string_view list : headers.values("Sec-WebSocket-Protocol")) {
    while (!list.empty()) offered.push_back(trimmed(take_until(list, ',')));
  }
  return offered;
}

}  // namespace

bool WebSockets::is_handshake(const Request& request) {
  return request.method == "GET" && equal_ignoring_case(request.upgrade, "websocket");
}

void WebSockets::accept(const Request& request, Reply& reply,
                        std::span<const std::string_view> subprotocols,
                        std::function<void(std::shared_ptr<WebSocket>)> then) {
  const Headers& headers = *request.headers;
  if (headers.values("Sec-WebSocket-Version") != std::vector<std::string_view>{"13"}) {
    Response refusal = Response::text(426, "the WebSocket version must be 13");
    refusal.headers.emplace_back("Sec-WebSocket-Version", "13");
    return reply.send(std::move(refusal));
  }
  const std::vector<std::string_view> keys = headers.values("Sec-WebSocket-Key");
  if (keys.size() != 1 || decode_base64(keys.front()).value_or("").size() != kWebSocketKeyBytes) {
    return reply.send(Response::text(400, "Sec-WebSocket-Key must be 16 bytes in base64"));
  }
  std::vector<std::pair<std::string_view, std::string>> fields{
      {"Sec-WebSocket-Accept", accept_value_for(keys.front())}};
  if (const std::vector<std::string_view> offered = offered_subprotocols(headers);
      !offered.empty()) {
    const auto chosen = std::ranges::find_first_of(subprotocols, offered);
    if (chosen == subprotocols.end()) {
      std::string text = "the subprotocol must be one of:";
      for (const std::string_view each : subprotocols) text.append(" ").append(each);
      return reply.send(Response::text(400, std::move(text)));
    }
    fields.emplace_back("Sec-WebSocket-Protocol", *chosen);
  }
  const std::shared_ptr<const std::uint64_t> place = take_place();
  if (!place) return reply.send(Response::text(503, "this node accepts no more WebSockets"));
  reply.upgrade(
      "websocket", std::move(fields),
      [this, place, then = std::move(then)](std::unique_ptr<Socket> socket, Bytes received) {
        open_websocket(std::move(socket), std::move(received),
                       options_.budget != nullptr ? *options_.budget : no_limit_, place,
                       [this, id = *place, then](std::shared_ptr<WebSocket> opened) {
                         if (enter(id, opened)) then(std::move(opened));
                       });
      });
}

std::shared_ptr<const std::uint64_t> WebSockets::take_place() {
  std::uint64_t place = 0;
  {
    MutexLock lock(mutex_);
    if (is_stopped_ || places_.size() >= options_.open_max) return nullptr;
    place = ++last_place_;
    places_[place] = {};
  }
  return {new std::uint64_t(place), [this](const std::uint64_t* given) {
            const std::unique_ptr<const std::uint64_t> owned(given);
            MutexLock lock(mutex_);
            places_.erase(*owned);
            closed_.notify_all();
          }};
}

bool WebSockets::enter(std::uint64_t place, const std::shared_ptr<WebSocket>& socket) {
  MutexLock lock(mutex_);
  places_[place] = socket;
  return !is_stopped_;
}

void WebSockets::stop_receiving() {
  std::vector<std::shared_ptr<WebSocket>> open;
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
    for (const auto& [place, socket] : places_) open.push_back(socket.lock());
  }
  for (const std::shared_ptr<WebSocket>& each : open) {
    if (each) each->stop_receiving();
  }
}

void WebSockets::await_closed(std::chrono::nanoseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  MutexLock lock(mutex_);
  while (!places_.empty() && std::chrono::steady_clock::now() < deadline) {
    closed_.wait_until(mutex_, deadline);
  }
}

}  // namespace rqlite::net
