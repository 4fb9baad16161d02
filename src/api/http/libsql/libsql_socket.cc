#include "api/http/libsql/libsql_socket.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/hrana/socket_session.h"
#include "api/http/libsql/libsql_database.h"
#include "api/http/made_headers.h"
#include "api/http/request_options.h"
#include "common/base/check.h"
#include "common/net/server.h"
#include "common/net/websocket.h"

namespace rqlite::http {
namespace {

using CloseCode = net::WebSocket::CloseCode;
using Incoming = hrana::SocketSession::Incoming;

constexpr std::array<std::string_view, 3> kHranaSubprotocols{"hrana3", "hrana2", "hrana1"};
// Before its user is known, a client gets little memory.
constexpr std::size_t kHelloBytesMax = 64 << 10;

// Stands for one message where the node expects the reply to a request. It has the threads of the
// handshake's reply, and its own stop switch. The session sends the response.
class MessageReply final : public net::Reply {
 public:
  explicit MessageReply(std::shared_ptr<net::Reply> handshake) : handshake_(std::move(handshake)) {}

  void post(std::move_only_function<void()> work) override { handshake_->post(std::move(work)); }
  void post_long(std::move_only_function<void()> work) override {
    handshake_->post_long(std::move(work));
  }

  void send(net::Response /*response*/) override { is_not_http(); }
  void send(std::unique_ptr<net::ResponseMaker> /*maker*/) override { is_not_http(); }
  std::unique_ptr<net::BodyStream> begin(net::Response /*head*/) override { is_not_http(); }
  void upgrade(std::string /*protocol*/,
               std::vector<std::pair<std::string_view, std::string>> /*headers*/,
               Takeover /*then*/) override {
    is_not_http();
  }
  void send_after(std::chrono::nanoseconds /*delay*/, LateResponse /*make*/) override {
    is_not_http();
  }
  void on_gone(std::function<void()> /*gone*/) override { is_not_http(); }

 private:
  [[noreturn]] static void is_not_http() {
    check_failed("a message has no HTTP response", __FILE__, __LINE__);
  }

  const std::shared_ptr<net::Reply> handshake_;
};

// Threads: the connection's. admit() may run on another, while the session awaits its result.
class SocketServer final : public hrana::SocketSession::Server,
                           public std::enable_shared_from_this<SocketServer> {
 public:
  // `head` has the path and the client of the handshake, `authorization` is its field, and `page`
  // has its fields about a web page.
  SocketServer(LocalNode& node, std::shared_ptr<net::WebSocket> socket,
               std::shared_ptr<net::Reply> handshake, net::Request head, std::string authorization,
               MadeHeaders page)
      : node_(node),
        socket_(std::move(socket)),
        handshake_(std::move(handshake)),
        authorization_(std::move(authorization)),
        page_(std::move(page)),
        head_(std::move(head)) {
    set_token(std::nullopt);
  }

  void receive(std::move_only_function<void(std::optional<Incoming>)> then) override {
    socket_->receive(next_limit(), [this, self = shared_from_this(),
                                    then = std::move(then)](std::optional<Bytes> text) mutable {
      if (!text) {
        gone_.request_stop();
        return then(std::nullopt);
      }
      if (text->size() < net::ServerLimits().large_bytes)
        return pass_on(admit(*std::move(text)), then);
      handshake_->post_long(
          [this, self, text = *std::move(text), then = std::move(then)]() mutable {
            post([this, self, admitted = admit(std::move(text)), then = std::move(then)]() mutable {
              pass_on(std::move(admitted), then);
            });
          });
    });
  }
  void send(Bytes text, std::move_only_function<void()> then) override {
    socket_->send(std::move(text), std::move(then));
  }
  void close(CloseCode code, std::string_view reason) override {
    refusal_ ? socket_->close(refusal_->first, refusal_->second) : socket_->close(code, reason);
  }
  void post_after(std::chrono::milliseconds delay, std::move_only_function<void()> work) override {
    socket_->post_after(delay, std::move(work));
  }

  void set_token(const std::optional<std::string>& token) override {
    auto headers = std::make_shared<MadeHeaders>(page_);
    headers->add("Authorization", token ? "Bearer " + *token : authorization_);
    headers_ = std::move(headers);
    head_.headers = headers_.get();
  }
  void authorize(std::function<void(std::optional<hrana::Client>)> then) override {
    const auto tell = [self = shared_from_this(),
                       then = std::move(then)](std::optional<hrana::Client> client) {
      self->post([self, then, client = std::move(client)] {
        self->is_known_ |= client.has_value();
        then(client);
      });
    };
    node_.users().may_query(
        head_, [this, &node = node_, tell](const Result<net::Request>& request) {
          // Such as a cluster level that is too low. `tell` keeps *this until later work has run.
          if (!request.ok() && request.error().code() != Code::kInvalid) {
            post([this, why = request.error().text()] { refusal_ = {CloseCode::kTryAgain, why}; });
          }
          if (!request.ok()) return tell(std::nullopt);
          post([this, user = node.users().name_of(*request)] { user_ = user; });
          node.users().may_write(
              *request,
              [tell, client = libsql_client(node, *request, *hrana::endpoint_at(request->path))](
                  bool may_write) mutable {
                client.may_write = may_write;
                tell(client);
              });
        });
  }

  std::shared_ptr<hrana::Database> database() override {
    return std::make_shared<ClusterDatabase>(node_, std::make_shared<MessageReply>(handshake_),
                                             gone_.get_token());
  }
  std::shared_ptr<void> hold_memory(std::size_t bytes) override {
    MemoryBudget* budget = node_.memory().options().budget;
    if (budget == nullptr) return nullptr;
    auto share = std::make_shared<MemoryBudget::Share>(*budget);
    share->hold(bytes);
    return share;
  }
  void post(std::move_only_function<void()> work) override { handshake_->post(std::move(work)); }

 private:
  [[nodiscard]] RequestCost cost() const {
    return node_.cost(RequestCost::Form::kHrana, /*may_write=*/true);
  }

  [[nodiscard]] net::WebSocket::Limit next_limit() const {
    const net::ServerLimits limits;
    if (!is_known_) return {kHelloBytesMax, limits.header_timeout};
    return {std::min<std::uint64_t>(limits.body_bytes_max,
                                    node_.memory().options().bytes_max / cost().of_size(1))};
  }

  Result<Incoming> admit(Bytes text) {
    RETURN_IF_ERROR(serves_libsql(node_));
    net::Request request = head_;
    request.body = std::move(text);
    const std::size_t bytes = request.body.size();
    std::shared_ptr<net::Reply> reply = std::make_shared<MessageReply>(handshake_);
    if (bytes >= RequestCost::kSmallBytes)
      RETURN_IF_ERROR(node_.memory().admit(cost().of(request.body), 0, reply));
    RETURN_IF_ERROR(node_.memory().admit_small_body(bytes, reply));
    Result<hrana::Message> message = hrana::parse_message(request.body);
    if (!message.ok()) return message.error();
    if (message->type == hrana::Message::Type::kRequest ||
        message->type == hrana::Message::Type::kOpenCursor) {
      reply = node_.activity().watch(request, user_, std::move(reply));
      node_.activity().list_if_running({request, user_, reply});
    }
    return Incoming{std::move(*message), bytes,
                    std::make_shared<ClusterDatabase>(node_, std::move(reply), gone_.get_token(),
                                                      bytes >= net::ServerLimits().large_bytes)};
  }

  // Without a request id there can be no response, so a refusal closes the socket.
  void pass_on(Result<Incoming> admitted,
               std::move_only_function<void(std::optional<Incoming>)>& then) {
    if (admitted.ok()) return then(std::move(*admitted));
    const Code code = admitted.error().code();
    refusal_ = {code == Code::kInvalid    ? CloseCode::kProtocolError
                : code == Code::kTooLarge ? CloseCode::kTooBig
                                          : CloseCode::kTryAgain,
                admitted.error().text()};
    then(std::nullopt);
  }

  LocalNode& node_;
  const std::shared_ptr<net::WebSocket> socket_;
  const std::shared_ptr<net::Reply> handshake_;
  const std::string authorization_;
  const MadeHeaders page_;
  std::stop_source gone_;
  net::Request head_;
  std::shared_ptr<const net::Headers> headers_;  // of `head_`
  std::string user_;                             // of the last hello that has succeeded
  bool is_known_ = false;                        // a hello has succeeded
  std::optional<std::pair<CloseCode, std::string>> refusal_;
};

}  // namespace

void libsql_socket(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (const Status status = check_libsql_headers(*request.headers); !status.ok()) {
    return reply->send(net::Response::text(400, status.text()));
  }
  if (const Status serves = serves_libsql(node); !serves.ok())
    return reply->send(retry_later(serves.text()));
  const bool has_default =
      hrana::endpoint_at(request.path)->foreign_keys == hrana::Endpoint::ForeignKeys::kDefault;
  net::Request head;
  head.method = "WebSocket";
  head.path = request.path;
  head.client = request.client;
  MadeHeaders page("");
  page.add_page_of(*request.headers);
  node.websockets().accept(
      request, *reply, kHranaSubprotocols,
      [&node, reply, has_default, head, page,
       authorization =
           std::string(authorization_of(request))](std::shared_ptr<net::WebSocket> socket) {
        auto server = std::make_shared<SocketServer>(node, std::move(socket), reply, head,
                                                     authorization, page);
        std::make_shared<hrana::SocketSession>(std::move(server),
                                               has_default ? std::nullopt : std::optional(false))
            ->start();
      });
}

}  // namespace rqlite::http
