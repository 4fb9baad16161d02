#pragma once

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "tools/shell/http_sender.h"

namespace rqlite::shell {

// Answers requests as a test says.
class FakeHttpSender final : public HttpSender {
 public:
  // The response to the next request that has none yet. Without any, it is an empty one.
  void respond(int status, Bytes body) {
    responses_.push_back(
        {.status = status, .headers = {}, .body = std::move(body), .redirect_url = {}});
  }
  // "METHOD URL BODY" for each request since the last call.
  std::vector<std::string> take_requests() { return std::exchange(requests_, {}); }

  std::vector<std::string> dead_hosts = {};
  std::string why_dead = "connection refused";
  int redirects = 0;  // how many more requests get one
  bool breaks_after_data = false;

  curl::Request last;             // the request that was sent last
  std::vector<std::string> keys;  // that the requests had

  Result<curl::Response> send(const curl::Request& request) override {
    last = request;
    requests_.push_back(request.method + " " + request.url + " " + request.body);
    for (const auto& [name, value] : request.headers) {
      if (name == "Idempotency-Key") keys.push_back(value);
    }
    const bool is_dead = std::ranges::any_of(dead_hosts, [&](const std::string& host) {
      return request.url.find(host) != std::string::npos;
    });
    if (is_dead || is_cancelled_) return Status(Code::kUnavailable, why_dead);
    if (breaks_after_data) {
      RETURN_IF_ERROR(request.on_piece("half"));
      return Status(Code::kUnavailable, "connection closed");
    }
    if (redirects > 0) {
      redirects--;
      return curl::Response{
          .status = 301, .headers = {}, .body = {}, .redirect_url = "http://leader/x"};
    }
    curl::Response response{.status = 200, .headers = {}, .body = {}, .redirect_url = {}};
    if (responses_.empty()) return response;
    response = responses_.front();
    responses_.pop_front();
    if (request.on_piece && response.status == 200) {
      RETURN_IF_ERROR(request.on_piece(std::exchange(response.body, {})));
    }
    return response;
  }
  Result<curl::Response> send_meanwhile(const curl::Request& request) override {
    return send(request);
  }
  void close_connections() override {}
  void cancel() override { is_cancelled_ = true; }
  void resume() override { is_cancelled_ = false; }

 private:
  std::deque<curl::Response> responses_;
  std::vector<std::string> requests_;
  bool is_cancelled_ = false;
};

}  // namespace rqlite::shell
