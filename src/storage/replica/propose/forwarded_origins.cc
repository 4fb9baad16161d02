#include "storage/replica/propose/forwarded_origins.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rqlite::replica {

class ForwardedOrigins::Callback final : public WriteCallback {
 public:
  Callback(ForwardedOrigins& owner, command::Origin& origin, std::unique_ptr<WriteCallback> client)
      : owner_(owner), client_(std::move(client)) {
    MutexLock lock(owner_.mutex_);
    write_ = owner_.writes_.emplace(origin.member, origin.epoch, origin.number);
    const auto oldest = owner_.writes_.lower_bound({origin.member, origin.epoch, 0});
    origin.answered_below = std::min(origin.answered_below, std::get<2>(*oldest));
  }
  ~Callback() override {
    MutexLock lock(owner_.mutex_);
    owner_.writes_.erase(write_);
  }
  Callback(const Callback&) = delete;
  Callback& operator=(const Callback&) = delete;

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    client_->applied(index, std::move(results));
  }
  void failed(const Status& why) override { client_->failed(why); }

 private:
  ForwardedOrigins& owner_;
  const std::unique_ptr<WriteCallback> client_;
  Writes::iterator write_;
};

std::unique_ptr<WriteCallback> ForwardedOrigins::add(command::Origin& origin,
                                                     std::unique_ptr<WriteCallback> callback) {
  return std::make_unique<Callback>(*this, origin, std::move(callback));
}

}  // namespace rqlite::replica
