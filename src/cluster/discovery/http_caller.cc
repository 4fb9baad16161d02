#include "cluster/discovery/http_caller.h"

#include <chrono>

namespace rqlite::discovery {

Result<HttpAnswer> CurlCaller::call(const HttpCall& call) {
  curl::Client::Options options = make_options_();
  options.uses_proxies = false;
  options.body_bytes_max = 1 << 20;
  curl::Client client(std::move(options));
  const std::stop_callback cancel(stop_, [&client] { client.cancel(); });
  Result<curl::Response> response =
      client.send({.method = call.method,
                   .url = (call.tls ? "https://" : "http://") + call.address + call.target,
                   .headers = call.headers,
                   .body = call.body,
                   .stall_timeout = std::chrono::seconds(10)});
  if (!response.ok()) return response.error().with_context(call.address);
  return HttpAnswer{response->status, std::move(response->body)};
}

}  // namespace rqlite::discovery
