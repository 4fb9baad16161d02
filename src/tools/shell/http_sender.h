#pragma once

#include <memory>

#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/curl/client.h"

namespace rqlite::shell {

// Sends HTTP requests. Tests replace it.
class HttpSender {
 public:
  virtual ~HttpSender() = default;
  // See curl::Client::send(). Only one thread at a time.
  virtual Result<curl::Response> send(const curl::Request& request) = 0;
  // The same on a connection of its own, so the callbacks of a request may call it. cancel() does
  // not end it.
  virtual Result<curl::Response> send_meanwhile(const curl::Request& request) = 0;
  // Closes the connections that are kept for later requests.
  virtual void close_connections() = 0;
  // Ends the current request, and all later ones until resume(). Any thread.
  virtual void cancel() = 0;
  virtual void resume() = 0;
};

class CurlSender final : public HttpSender {
 public:
  explicit CurlSender(curl::Client::Options options);

  Result<curl::Response> send(const curl::Request& request) override EXCLUDES(mutex_);
  Result<curl::Response> send_meanwhile(const curl::Request& request) override;
  void close_connections() override EXCLUDES(mutex_);
  void cancel() override EXCLUDES(mutex_);
  void resume() override EXCLUDES(mutex_);

 private:
  const curl::Client::Options options_;
  Mutex mutex_;
  std::shared_ptr<curl::Client> client_ GUARDED_BY(mutex_);
  bool is_cancelled_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::shell
