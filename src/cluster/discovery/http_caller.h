#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/curl/client.h"

namespace rqlite::discovery {

// A request to a key-value store.
struct HttpCall {
  bool tls = false;
  std::string address;  // "host:port"
  std::string method = "GET";
  std::string target;
  curl::Headers headers;
  Bytes body;
};

struct HttpAnswer {
  int status = 0;
  Bytes body;
};

// Sends requests to key-value stores. Tests replace it.
class HttpCaller {
 public:
  virtual ~HttpCaller() = default;
  // Blocks until the response is complete, whatever its status. On an error, which names the
  // address, the server may still have executed the request, even twice.
  virtual Result<HttpAnswer> call(const HttpCall& call) = 0;
};

// Makes a new connection for each request, so it uses certificates as they are at that time.
// Not thread-safe.
class CurlCaller final : public HttpCaller {
 public:
  using MakeOptions = std::function<curl::Client::Options()>;

  // `stop` cancels all requests at once.
  CurlCaller(MakeOptions make_options, std::stop_token stop)
      : make_options_(std::move(make_options)), stop_(std::move(stop)) {}

  Result<HttpAnswer> call(const HttpCall& call) override;

 private:
  const MakeOptions make_options_;
  const std::stop_token stop_;
};

}  // namespace rqlite::discovery
