#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/hrana/socket_session.h"
#include "common/base/check.h"
#include "scripted_database.h"

namespace rqlite::hrana {

// A client's WebSocket to a ScriptedDatabase. Any token but "wrong" may write.
class ScriptedSocket final : public SocketSession::Server,
                             public std::enable_shared_from_this<ScriptedSocket> {
 public:
  void open() { std::make_shared<SocketSession>(shared_from_this(), std::nullopt)->start(); }

  // Sends the messages, lets the session work, and returns what it has sent since the last call.
  std::vector<Bytes> exchange(const std::vector<Bytes>& messages) {
    unread.insert(unread.end(), messages.begin(), messages.end());
    do {
      pass_on();
      scripted->work();
      // Time passes only when nothing else happens.
      for (; !delayed_.empty(); delayed_.pop_front()) {
        delayed_.front()();
        scripted->work();
      }
    } while (on_message_ && (!unread.empty() || is_gone_));
    return std::exchange(sent_, {});
  }
  void disconnect() {
    is_gone_ = true;
    read_responses();
  }
  // Lets the session know that its messages are written, also those that were held.
  void read_responses() {
    holds_responses = false;
    for (std::move_only_function<void()>& each : std::exchange(held_, {})) post(std::move(each));
    sent_ = exchange({});
  }

  void receive(
      std::move_only_function<void(std::optional<SocketSession::Incoming>)> then) override {
    CHECK(!on_message_);
    on_message_ = std::move(then);
    post([this] { pass_on(); });
  }
  void send(Bytes text, std::move_only_function<void()> then) override {
    sent_.push_back(std::move(text));
    holds_responses ? held_.push_back(std::move(then)) : post(std::move(then));
  }
  void close(net::WebSocket::CloseCode code, std::string_view /*reason*/) override {
    closed_with = code;
  }
  void post_after(std::chrono::milliseconds /*delay*/,
                  std::move_only_function<void()> work) override {
    delayed_.push_back(std::move(work));
  }
  void set_token(const std::optional<std::string>& given) override { token = given; }
  void authorize(std::function<void(std::optional<Client>)> then) override {
    post([then = std::move(then), is_wrong = token == "wrong"] {
      then(is_wrong ? std::nullopt : std::optional(Client()));
    });
  }
  std::shared_ptr<Database> database() override { return scripted; }
  std::shared_ptr<void> hold_memory(std::size_t /*bytes*/) override { return nullptr; }
  void post(std::move_only_function<void()> work) override { scripted->post(std::move(work)); }

  const std::shared_ptr<ScriptedDatabase> scripted = std::make_shared<ScriptedDatabase>();
  std::deque<Bytes> unread;
  std::optional<std::string> token;
  std::optional<net::WebSocket::CloseCode> closed_with;
  bool holds_responses = false;  // as a client that does not read

 private:
  void pass_on() {
    if (!on_message_ || (unread.empty() && !is_gone_)) return;
    auto then = std::exchange(on_message_, {});
    if (unread.empty()) return then(std::nullopt);
    Bytes text = std::move(unread.front());
    unread.pop_front();
    Result<Message> message = parse_message(text);
    if (!message.ok()) return then(std::nullopt);
    then(SocketSession::Incoming{std::move(*message), text.size(), scripted});
  }

  std::move_only_function<void(std::optional<SocketSession::Incoming>)> on_message_;
  std::vector<Bytes> sent_;
  std::vector<std::move_only_function<void()>> held_;
  std::deque<std::move_only_function<void()>> delayed_;
  bool is_gone_ = false;
};

}  // namespace rqlite::hrana
