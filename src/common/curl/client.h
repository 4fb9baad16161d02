#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::curl {

using Headers = std::vector<std::pair<std::string, std::string>>;

// A request body that is read while it is sent.
struct Upload {
  // Reads up to `size` bytes at `offset` into `to`; returns how many. An error fails the request.
  std::function<Result<std::size_t>(std::uint64_t offset, char* to, std::size_t size)> read;
  std::uint64_t size = 0;
};

// Signs a request for S3 and compatible services (AWS Signature Version 4).
struct AwsLogin {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // empty: none
  std::string region;
};

struct Progress {
  std::uint64_t sent = 0;
  std::uint64_t to_send = 0;
  std::uint64_t received = 0;
  std::uint64_t to_receive = 0;  // 0: the server has not said
};

struct Request {
  std::string method = "GET";
  std::string url;
  Headers headers = {};
  // Set at most one of them.
  Bytes body = {};
  std::optional<Upload> upload = std::nullopt;
  // Set at most one of them. `login` is "user:password" for HTTP's Basic scheme.
  std::string login = {};
  std::optional<AwsLogin> aws = std::nullopt;
  // Takes the body of a response with a status from 200 to 299, in pieces. An error fails the
  // request. Other bodies, and all bodies if this is empty, are collected in Response::body.
  std::function<Status(BytesView)> on_piece = {};
  std::function<void(const Progress&)> on_progress = {};  // called at least once per second
  // For the whole request; 0: no limit.
  std::chrono::nanoseconds timeout{0};
  // The request fails if the server acknowledges and sends nothing for this long; 0: no limit.
  std::chrono::nanoseconds stall_timeout{0};
  // Extends `stall_timeout` once the whole body is acknowledged. A proxy acknowledges a body at
  // once, and may then need this long to pass it on.
  std::chrono::nanoseconds relay_time{0};
};

struct Response {
  int status = 0;
  Headers headers;  // with the trailers
  Bytes body;
  std::string redirect_url;  // where a redirect leads; empty: this is none

  // The value of the first field called `name`, ignoring case.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
};

// Sends HTTP requests to servers that are no members of the cluster. Keeps connections for later
// requests, and follows no redirects.
//
// Threads: only one may call send() at a time; any may call cancel().
class Client {
 public:
  struct Options {
    std::string ca_file = {};  // PEM: the CAs of servers' certificates; empty: the system's
    std::string certificate_file = {};  // PEM: for servers that ask; empty: none
    std::string key_file = {};          // PEM; with certificate_file
    // The contents of such files, in their place.
    Bytes ca_pem = {};
    Bytes certificate_pem = {};
    Bytes key_pem = {};
    bool verify_server = true;     // refuse servers without a valid certificate
    std::string server_name = {};  // required in the certificate; empty: the URL's host
    // Uses the proxies that HTTP_PROXY, HTTPS_PROXY and NO_PROXY name, but never for this machine.
    bool uses_proxies = true;
    // Only HTTP/2; false: only HTTP/1.1. Without TLS, each request then has its own connection.
    bool speaks_http2 = false;
    std::chrono::nanoseconds connect_timeout = std::chrono::seconds(30);
    std::size_t body_bytes_max = 64 << 20;  // of Response::body
  };

  explicit Client(Options options);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Returns the response, whatever its HTTP status. Otherwise:
  // kInvalid: the URL is malformed; nothing was sent.
  // kUnavailable: the server cannot be reached, or the connection broke.
  // kDeadline: a timeout has passed.
  // kTooLarge: the response exceeds Options::body_bytes_max.
  // Others come from the request's functions.
  Result<Response> send(const Request& request);

  // Ends the current request and all later ones with kUnavailable.
  void cancel();

 private:
  class Transfer;
  struct Handles;

  const Options options_;
  std::unique_ptr<Handles> handles_;
};

}  // namespace rqlite::curl
