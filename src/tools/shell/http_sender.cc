#include "tools/shell/http_sender.h"

#include <utility>

namespace rqlite::shell {

CurlSender::CurlSender(curl::Client::Options options)
    : options_(std::move(options)), client_(std::make_shared<curl::Client>(options_)) {}

Result<curl::Response> CurlSender::send(const curl::Request& request) {
  std::shared_ptr<curl::Client> client;
  {
    MutexLock lock(mutex_);
    client = client_;
  }
  return client->send(request);
}

Result<curl::Response> CurlSender::send_meanwhile(const curl::Request& request) {
  return curl::Client(options_).send(request);
}

void CurlSender::close_connections() {
  MutexLock lock(mutex_);
  if (!is_cancelled_) client_ = std::make_shared<curl::Client>(options_);
}

void CurlSender::cancel() {
  MutexLock lock(mutex_);
  is_cancelled_ = true;
  client_->cancel();
}

void CurlSender::resume() {
  MutexLock lock(mutex_);
  if (!is_cancelled_) return;
  client_ = std::make_shared<curl::Client>(options_);  // a cancelled one stays so
  is_cancelled_ = false;
}

}  // namespace rqlite::shell
