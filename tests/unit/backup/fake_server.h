#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/curl/client.h"
#include "services/backup/network.h"

namespace rqlite::backup {

// Takes requests in place of a network, and notes them as "GET http://host/path body".
class FakeServer {
 public:
  struct Seen {
    curl::Request request;
    Bytes body;  // all of it
  };
  using Answer = std::function<Result<curl::Response>(const Seen&)>;
  explicit FakeServer(Answer answer) : answer_(std::move(answer)) {}

  Send send() {
    return [this](const curl::Request& request) { return take(request); };
  }

  [[nodiscard]] const std::vector<Seen>& seen() const { return seen_; }
  // The method, URL and body of each request since the last call.
  std::vector<std::string> lines() {
    std::vector<std::string> lines;
    for (const Seen& each : std::exchange(seen_, {})) {
      lines.push_back(each.request.method + " " + each.request.url +
                      (each.body.empty() ? "" : " " + each.body));
    }
    return lines;
  }

  static curl::Response response(int status, Bytes body = {}, curl::Headers headers = {}) {
    return {status, std::move(headers), std::move(body), {}};
  }

 private:
  Result<curl::Response> take(const curl::Request& request) {
    Seen seen{request, request.body};
    if (request.upload) {
      seen.body.resize(request.upload->size);
      // In small pieces, as a network takes them.
      for (std::size_t at = 0; at < seen.body.size();) {
        const std::size_t wanted = std::min<std::size_t>(seen.body.size() - at, 1000);
        const Result<std::size_t> got = request.upload->read(at, seen.body.data() + at, wanted);
        if (!got.ok()) return got.error();
        at += *got;
      }
    }
    seen_.push_back(seen);
    Result<curl::Response> response = answer_(seen);
    if (response.ok() && response->status < 300 && request.on_piece) {
      const Bytes body = std::exchange(response->body, {});
      for (std::size_t at = 0; at < body.size(); at += 7) {
        const Status taken = request.on_piece(BytesView(body).substr(at, 7));
        if (!taken.ok()) return taken;
      }
    }
    return response;
  }

  const Answer answer_;
  std::vector<Seen> seen_;
};

// What the services document as failures that pass, and what networks and gateways do.
inline std::vector<Result<curl::Response>> failures_that_pass() {
  return {Status(Code::kUnavailable, "connection reset"),
          Status(Code::kDeadline, "timeout"),
          FakeServer::response(408),
          FakeServer::response(409),
          FakeServer::response(429),
          FakeServer::response(500),
          FakeServer::response(502),
          FakeServer::response(503),
          FakeServer::response(504)};
}

// The value of a header of a request; empty: there is none.
inline std::string header_of(const curl::Request& request, std::string_view name) {
  for (const auto& [each, value] : request.headers) {
    if (each == name) return value;
  }
  return "";
}

}  // namespace rqlite::backup
