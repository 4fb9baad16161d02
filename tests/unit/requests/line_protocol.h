#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "common/base/check.h"
#include "services/requests/requests.h"
#include "services/requests/statements.h"
#include "storage/command/result.h"

namespace rqlite::requests {

// A protocol of its own on a port of its own: each line is a statement. The response to a read is a
// line for each row, the one to a write says how many rows it changed, and an empty line ends both.
// Serves one client at a time. Shows all that a protocol beside HTTP needs.
class LineProtocol {
 public:
  explicit LineProtocol(requests::Requests& requests)
      : requests_(requests), listener_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    CHECK(bind(listener_, generic, size) == 0 && listen(listener_, 1) == 0);
    CHECK(getsockname(listener_, generic, &size) == 0);
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this] { serve(); });
  }
  ~LineProtocol() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }
  LineProtocol(const LineProtocol&) = delete;
  LineProtocol& operator=(const LineProtocol&) = delete;

  [[nodiscard]] std::uint16_t port() const { return port_; }

 private:
  void serve() {
    for (int client = 0; (client = accept(listener_, nullptr, nullptr)) >= 0; close(client)) {
      std::string received;
      char piece[4096];
      for (ssize_t got = 0; (got = read(client, piece, sizeof piece)) > 0;) {
        received.append(piece, static_cast<std::size_t>(got));
        for (std::size_t end = 0; (end = received.find('\n')) != std::string::npos;) {
          const std::string response = answer(std::string_view(received).substr(0, end)) + "\n";
          received.erase(0, end + 1);
          if (send(client, response.data(), response.size(), MSG_NOSIGNAL) < 0) break;
        }
      }
    }
  }

  std::string answer(std::string_view sql) {
    requests::StatementsWriter writer({.unified = true});
    writer.begin_statement(sql);
    requests::Statements statements = writer.finish();
    if (const std::string why = requests::refusal(statements, ""); !why.empty()) return error(why);
    std::promise<std::string> response;
    requests_.run(std::move(statements.encoded), {},
                  [&response](const Result<requests::Requests::Response>& outcome) {
                    response.set_value(outcome.ok() ? text_of(outcome->result)
                                                    : error(outcome.error().text()));
                  });
    return response.get_future().get();
  }

  static std::string error(const std::string& why) { return "error: " + why + "\n"; }

  static std::string text_of(const command::RequestResult& result) {
    if (!result.error.empty()) return error(result.error);
    const command::StatementResult& only = result.statements.front();
    if (!only.error.empty()) return error(only.error);
    if (!only.rows) return "changed " + std::to_string(only.rows_affected) + "\n";
    std::string text;
    command::ValuesReader values(only.rows->values);
    for (std::size_t i = 1; values.has_next(); i++) {
      const sqlite::ValueView value = values.next();
      text += value.type == sqlite::ValueType::kInteger ? std::to_string(value.integer)
                                                        : std::string(value.bytes);
      text += i % only.rows->columns.size() == 0 ? '\n' : '|';
    }
    return text;
  }

  requests::Requests& requests_;
  const int listener_;
  std::uint16_t port_ = 0;
  std::thread thread_;
};

}  // namespace rqlite::requests
