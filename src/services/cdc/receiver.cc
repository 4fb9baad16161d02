#include "services/cdc/receiver.h"

#include <string>

#include "common/base/secrets.h"
#include "common/curl/client.h"
#include "services/cdc/standard_output.h"

namespace rqlite::cdc {
namespace {

constexpr int kRedirectsMax = 10;  // as in Go's client

Status failure(int status) {
  return {status == 413 ? Code::kTooLarge : Code::kUnavailable,
          "HTTP request failed with status " + std::to_string(status)};
}

class HttpReceiver final : public Receiver {
 public:
  explicit HttpReceiver(const Config& config) : config_(config), client_(config.tls) {}

  Status send(const Bytes& body) override {
    std::string url = config_.endpoint;
    for (int redirects = 0; redirects <= kRedirectsMax; redirects++) {
      // libcurl takes the login from the URL.
      const Result<curl::Response> response = client_.send({.method = "POST",
                                                            .url = url,
                                                            .headers = headers_for(url, config_),
                                                            .body = body,
                                                            .timeout = config_.timeout});
      // The error for an invalid URL quotes it.
      if (!response.ok()) {
        return {response.error().code(), without_url_paths(response.error().text())};
      }
      if (response->status / 100 == 2) return {};
      // Other redirects ask for a GET, which would carry no changes.
      const bool moves = response->status == 307 || response->status == 308;
      if (!moves || response->redirect_url.empty()) return failure(response->status);
      url = redirected_endpoint(url, response->redirect_url);
    }
    return {Code::kUnavailable, "stopped after 10 redirects"};
  }
  void cancel() override { client_.cancel(); }

 private:
  const Config config_;
  curl::Client client_;
};

}  // namespace

std::unique_ptr<Receiver> make_receiver(const Config& config) {
  if (config.is_stdout()) return std::make_unique<StandardOutput>();
  return std::make_unique<HttpReceiver>(config);
}

}  // namespace rqlite::cdc
