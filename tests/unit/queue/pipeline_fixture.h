#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "queue/queue_fixture.h"
#include "services/queue/pacing/pipeline.h"

namespace rqlite::queue {

// All requests of a batch have the same
// one-character name, which also names the batch. The stream begins with 10.
class PipelineTest : public ::testing::Test {
 protected:
  void add(const std::string& batch) {
    std::vector<Request> requests;
    for (const char name : batch) {
      requests.push_back({next_, Bytes(1, name), nullptr});
      first_of_.try_emplace(batch, next_);
      next_++;
    }
    pipeline_.add(std::move(requests), now() - std::chrono::milliseconds(5), now());
  }
  // Sends all batches that are due, and returns them in order.
  std::vector<std::string> send() {
    std::vector<std::string> sent;
    while (const std::optional<Pipeline::Send> each = pipeline_.next_to_send(now())) {
      const auto own = first_of_.find(each->batch);
      const bool refused = own == first_of_.end() || own->second != each->first;
      sent.push_back(refused ? refusals_in(each->batch) : each->batch);
    }
    return sent;
  }
  void add_and_send(const std::vector<std::string>& batches) {
    for (const std::string& batch : batches) {
      add(batch);
      ASSERT_THAT(send(), ::testing::ElementsAre(batch));
    }
  }

  static std::string refusals_in(const Bytes& batch) {
    std::string all;
    for (const std::string& each : names_in(batch)) all += each;
    return all;
  }

  Pipeline::Failure fail(const std::string& batch, Code code = Code::kUnavailable) {
    return pipeline_.failed(first_of_[batch], {code, "because"}, now());
  }
  // Returns whether it was in flight.
  bool apply(const std::string& batch) {
    return pipeline_.applied(first_of_[batch], {}, now()).has_value();
  }
  void apply_here(const std::string& batch) {
    pipeline_.applied_here(first_of_[batch],
                           {kHere, std::vector<command::RequestResult>(batch.size())});
  }
  // The time until the next send.
  std::chrono::nanoseconds pause() { return *pipeline_.due() - now(); }
  [[nodiscard]] TimePoint now() const { return TimePoint(time_); }

  static constexpr raft::Index kHere{77};

  std::chrono::nanoseconds time_ = std::chrono::hours(1);
  std::uint64_t next_ = 10;
  std::map<std::string, std::uint64_t> first_of_;
  Pipeline pipeline_;
};

}  // namespace rqlite::queue
