#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "common/net/message.h"

namespace rqlite::forwarding {

// The client's side: receives the response, in one piece or as a stream.
class ClientReply final : public net::Reply {
 public:
  void send(net::Response response) override EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    response_ = std::move(response);
    ended_ = true;
    changed_.notify_all();
  }
  void send(std::unique_ptr<net::ResponseMaker> maker) override { send(maker->make()); }
  std::unique_ptr<net::BodyStream> begin(net::Response head) override EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    response_ = std::move(head);
    begun_ = true;
    changed_.notify_all();
    return std::make_unique<Stream>(*this);
  }
  void upgrade(std::string, std::vector<std::pair<std::string_view, std::string>>,
               Takeover) override {
    ADD_FAILURE();
  }
  void post(std::move_only_function<void()> work) override { work(); }
  void post_long(std::move_only_function<void()> work) override { work(); }
  void send_after(std::chrono::nanoseconds, LateResponse) override {}
  void on_gone(std::function<void()>) override {}

  // Blocks until the response is complete. A body that was cut short ends with "<cut>".
  net::Response take() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    while (!ended_) changed_.wait(mutex_);
    return response_;
  }

  // Makes the client stop reading a large response, or go on.
  void pause(bool pauses) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    pauses_ = pauses;
    changed_.notify_all();
  }
  void wait_until_begun() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    while (!begun_) changed_.wait(mutex_);
  }

 private:
  class Stream final : public net::BodyStream {
   public:
    explicit Stream(ClientReply& reply) : reply_(reply) {}
    ~Stream() override {
      MutexLock lock(reply_.mutex_);
      if (!finished_) reply_.response_.body += "<cut>";
      reply_.ended_ = true;
      reply_.changed_.notify_all();
    }
    bool write(BytesView piece) override {
      MutexLock lock(reply_.mutex_);
      while (reply_.pauses_) reply_.changed_.wait(reply_.mutex_);
      reply_.response_.body += piece;
      return true;
    }
    void finish() override { finished_ = true; }

   private:
    ClientReply& reply_;
    bool finished_ = false;
  };

  Mutex mutex_;
  CondVar changed_;
  bool begun_ GUARDED_BY(mutex_) = false;
  bool pauses_ GUARDED_BY(mutex_) = false;
  bool ended_ GUARDED_BY(mutex_) = false;
  net::Response response_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::forwarding
