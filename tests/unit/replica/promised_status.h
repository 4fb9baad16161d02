#pragma once

#include <future>
#include <utility>
#include <vector>

#include "storage/replica/write.h"

namespace rqlite::replica {

// A write whose outcome a test waits for.
class PromisedStatus final : public WriteCallback {
 public:
  explicit PromisedStatus(std::promise<Status> to) : to_(std::move(to)) {}
  void applied(raft::Index, std::vector<command::RequestResult>) override { to_.set_value({}); }
  void failed(const Status& why) override { to_.set_value(why); }

 private:
  std::promise<Status> to_;
};

}  // namespace rqlite::replica
