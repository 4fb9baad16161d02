#include "tools/shell/node_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "common/base/log.h"
#include "common/base/random.h"

namespace rqlite::shell {
namespace {

constexpr int kMovedPermanently = 301;
constexpr int kNotFound = 404;
constexpr const char* kKeyHeader = "Idempotency-Key";
constexpr int kRedirectsMax = 21;
constexpr std::chrono::seconds kBriefTimeout{2};

constexpr std::array<std::pair<int, std::string_view>, 27> kReasons{{
    {200, "OK"},
    {201, "Created"},
    {202, "Accepted"},
    {204, "No Content"},
    {301, "Moved Permanently"},
    {302, "Found"},
    {304, "Not Modified"},
    {307, "Temporary Redirect"},
    {308, "Permanent Redirect"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {411, "Length Required"},
    {413, "Request Entity Too Large"},
    {415, "Unsupported Media Type"},
    {421, "Misdirected Request"},
    {422, "Unprocessable Entity"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {500, "Internal Server Error"},
    {502, "Bad Gateway"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
}};

}  // namespace

std::string add_key(curl::Request& request, std::string key) {
  if (key.empty()) {
    key = fmt::format("rqlite-shell-{:016x}{:016x}", random_from_system(), random_from_system());
  }
  request.headers.emplace_back(kKeyHeader, key);
  return key;
}

void add_to_query(std::string& url, std::string_view parameters) {
  url.append(url.find('?') == std::string::npos ? "?" : "&").append(parameters);
}

std::string status_text(int status) {
  const auto known = std::ranges::find(kReasons, status, &std::pair<int, std::string_view>::first);
  if (known == kReasons.end()) return std::to_string(status);
  return fmt::format("{} {}", status, known->second);
}

NodeClient::NodeClient(HttpSender& sender, Options options)
    : sender_(sender), options_(std::move(options)) {}

void NodeClient::set_limit(curl::Request& request, Limit limit) const {
  if (limit == Limit::kTimeout) request.timeout = options_.timeout;
  if (limit == Limit::kStandstill) request.stall_timeout = options_.timeout;
}

void NodeClient::pass_on_timeout(curl::Request& request) const {
  constexpr std::chrono::seconds kOfNodes{30};
  constexpr std::chrono::seconds kNoLimit = std::chrono::years(1);
  const auto timeout = options_.timeout == Nanos(0)
                           ? kNoLimit
                           : std::chrono::ceil<std::chrono::seconds>(options_.timeout);
  if (timeout > kOfNodes) add_to_query(request.url, fmt::format("timeout={}s", timeout.count()));
}

void NodeClient::set_credentials(curl::Request& request) const {
  request.login = options_.login;
  if (!options_.token.empty()) {
    request.headers.emplace_back("Authorization", "Bearer " + options_.token);
  }
}

std::string NodeClient::url_at(const std::string& host, const std::string& path) const {
  // A port alone is one of this machine.
  const std::string address = host.starts_with(':') ? "localhost" + host : host;
  return options_.scheme + "://" + address + options_.prefix + path;
}

Result<curl::Response> NodeClient::send(curl::Request request, Limit limit) {
  set_limit(request, limit);
  const bool has_key = std::ranges::any_of(
      request.headers, [](const auto& field) { return field.first == kKeyHeader; });
  if (options_.hosts.size() > 1 && request.method == "POST" && !has_key) add_key(request);
  bool has_data = false;  // part of a response was used: another host must not begin again
  if (request.on_piece) {
    request.on_piece = [&has_data, on_piece = std::move(request.on_piece)](BytesView piece) {
      has_data = true;
      return on_piece(piece);
    };
  }
  for (std::size_t i = 0; i < options_.hosts.size(); i++) {
    const std::size_t host = (current_ + i) % options_.hosts.size();
    Result<curl::Response> response = send_to(options_.hosts[host], request);
    if (response.ok()) {
      current_ = host;
      return response;
    }
    if (is_cancelled_) return Status(Code::kUnknown, "interrupted");
    const Code code = response.error().code();
    const bool is_network =
        code == Code::kUnavailable || code == Code::kDeadline || code == Code::kInvalid;
    if (!is_network || has_data) return response;
    std::string why = response.error().text();
    if (why.find("certificate problem") != std::string::npos) {
      why += ". -c names the CA to trust, -i accepts any certificate";
    }
    if (code == Code::kDeadline) why += ". For a long statement, raise the timeout with -t";
    log("client", "host '{}' is unavailable, retrying with the next available host: {}",
        options_.hosts[host], why);
  }
  log("client", "none of the available hosts are responsive");
  return Status(Code::kUnavailable, "no host available to perform the request");
}

Result<curl::Response> NodeClient::send_statements(curl::Request request, Hosts hosts) {
  pass_on_timeout(request);
  const auto send_it = [&] {
    return hosts == Hosts::kAny ? send(std::move(request), Limit::kStandstill)
                                : send_once(std::move(request), Limit::kStandstill);
  };
  if (!asks_node_to_cancel_) return send_it();
  const std::string key = add_key(request);
  std::unique_ptr<Canceller> canceller(new Canceller{url_at(host(), "db/cancel?key=" + key)});
  {
    MutexLock lock(mutex_);
    canceller_.swap(canceller);
  }
  Result<curl::Response> response = send_it();
  {
    MutexLock lock(mutex_);
    canceller_.swap(canceller);
  }
  canceller->pause.stop();
  if (canceller->thread) disconnect();  // for the requests that follow
  return response;
}

void NodeClient::keep_cancelling(const std::string& url, Pause& pause) {
  constexpr std::chrono::milliseconds kInterval{100};
  curl::Request request{.method = "POST", .url = url, .timeout = kBriefTimeout};
  set_credentials(request);
  do {
    const Result<curl::Response> response = sender_.send_meanwhile(request);
    // rqlite does not know the path, and says nothing.
    const bool has_asked = response.ok() && !response->body.empty() &&
                           (response->status == 200 || response->status == kNotFound);
    if (!has_asked) return disconnect();
  } while (pause.sleep(kInterval));
}

Result<curl::Response> NodeClient::send_once(curl::Request request, Limit limit) {
  set_limit(request, limit);
  Result<curl::Response> response = send_to(host(), std::move(request));
  if (!response.ok() && is_cancelled_) return Status(Code::kUnknown, "interrupted");
  return response;
}

Result<curl::Response> NodeClient::send_to(const std::string& host, curl::Request request) {
  if (!options_.mistake.empty()) return invalid(options_.mistake);
  request.url = url_at(host, request.url);
  return follow(request);
}

Result<curl::Response> NodeClient::ask_briefly(const std::string& path) {
  return send_to(host(), {.url = path, .timeout = kBriefTimeout});
}

Result<curl::Response> NodeClient::ask_meanwhile(const std::string& path) {
  curl::Request request{.url = url_at(host(), path), .timeout = kBriefTimeout};
  set_credentials(request);
  return sender_.send_meanwhile(request);
}

Result<curl::Response> NodeClient::send_to_url(curl::Request request) {
  request.timeout = options_.timeout;
  return follow(request);
}

Result<curl::Response> NodeClient::follow(curl::Request& request) {
  set_credentials(request);
  for (int redirects = 0;; redirects++) {
    Result<curl::Response> response = sender_.send(request);
    const bool is_redirect = response.ok() && response->status == kMovedPermanently &&
                             !response->redirect_url.empty() && redirects < kRedirectsMax;
    if (!is_redirect) return response;
    request.url = response->redirect_url;
  }
}

void NodeClient::cancel() {
  MutexLock lock(mutex_);
  if (!canceller_ || canceller_->thread) return disconnect();
  canceller_->thread.emplace("cancel",
                             [this, &it = *canceller_] { keep_cancelling(it.url, it.pause); });
}

void NodeClient::disconnect() {
  is_cancelled_ = true;
  sender_.cancel();
}

void NodeClient::resume() {
  is_cancelled_ = false;
  sender_.resume();
}

}  // namespace rqlite::shell
