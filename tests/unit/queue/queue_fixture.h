#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "services/queue/write_queue.h"

namespace rqlite::queue {

// Records what waiters were told, in order: "a applied", "b refused: queue is full". Thread-safe.
class Told {
 public:
  void add(std::string line) EXCLUDES(mutex_);
  [[nodiscard]] std::vector<std::string> lines() EXCLUDES(mutex_);
  // All lines, once there are `count`.
  std::vector<std::string> await(std::size_t count) EXCLUDES(mutex_);

 private:
  Mutex mutex_;
  CondVar changed_;
  std::vector<std::string> lines_ GUARDED_BY(mutex_);
};

class ToldWaiter final : public Waiter {
 public:
  ToldWaiter(Told& told, std::string name) : told_(told), name_(std::move(name)) {}
  void applied(std::uint64_t number, raft::Index index, command::RequestResult result) override;
  void failed(std::uint64_t number, const Status& why) override;

 private:
  Told& told_;
  const std::string name_;
};

// Pushes a request that does not wait for space, and returns its number.
Result<std::uint64_t> push_now(WriteQueue& queue, Bytes encoded,
                               std::unique_ptr<Waiter> waiter = nullptr);

// A request whose refusal or outcome `told` records; with `tells_all`, also that it was accepted.
Arrival told_arrival(Told& told, const std::string& name, TimePoint deadline,
                     bool tells_all = false);

// A request with one statement, its name.
Bytes encode_request(const std::string& name, const std::string& user = "");

// The requests of a batch: each one's name; "-" for an empty one; or, in parentheses, the error of
// one that must fail.
std::vector<std::string> names_in(const Bytes& batch);

// A batch that the target got, for the test to answer.
struct Sent {
  using Errors = std::map<std::string, std::string>;

  Bytes batch;
  std::uint64_t epoch = 0;
  std::uint64_t first = 0;
  std::unique_ptr<replica::WriteCallback> callback;
  // If set, this is a call of confirm() for that index, not a batch.
  std::optional<raft::Index> stored_at;

  // Separated by blanks.
  [[nodiscard]] std::string names() const;
  // All requests succeed, except for those named in `errors` and those that must fail.
  [[nodiscard]] std::vector<command::RequestResult> results(const Errors& errors = {}) const;
  void apply(const Errors& errors = {}) { callback->applied(raft::Index(1), results(errors)); }
  void fail(Code code, std::string text = "because") { callback->failed({code, std::move(text)}); }
};

// Keeps batches until the test answers them. Thread-safe.
class FakeTarget final : public replica::BatchSink {
 public:
  raft::RaftId raft_id() override { return raft::RaftId(1); }
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override EXCLUDES(mutex_);
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override
      EXCLUDES(mutex_);
  void listen(replica::BatchListener* listener) override EXCLUDES(mutex_);

  // Blocks until there is a batch or a call of confirm().
  Sent take() EXCLUDES(mutex_);
  std::optional<Sent> try_take() EXCLUDES(mutex_);
  // From now on each write() calls `what`, once take() can return the batch.
  void during_write(std::function<void()> what) EXCLUDES(mutex_);
  // Null if there is none.
  [[nodiscard]] replica::BatchListener* listener() EXCLUDES(mutex_);

 private:
  Sent pop() REQUIRES(mutex_);

  Mutex mutex_;
  CondVar changed_;
  std::deque<Sent> sent_ GUARDED_BY(mutex_);
  std::function<void()> during_write_ GUARDED_BY(mutex_);
  replica::BatchListener* listener_ GUARDED_BY(mutex_) = nullptr;
};

// Limits in these tests: 4 waiting requests, batches of 3, 50ms; one batch in flight.
class WriteQueueTest : public ::testing::Test {
 protected:
  static constexpr WriteQueue::Limits kLimits{.waiting = {.capacity = 4,
                                                          .bytes_max = 1000,
                                                          .batch_size = 3,
                                                          .batch_bytes_max = 500,
                                                          .timeout = std::chrono::milliseconds(50)},
                                              .under_way = {.batches = 1, .bytes = 1000}};

  explicit WriteQueueTest(WriteQueue::Limits limits = kLimits);

  void restart(WriteQueue::Limits limits = kLimits, std::uint64_t numbers_block = 1'000'000);

  // Each returns kOk if the request was accepted.
  Code push_encoded(Bytes encoded, std::unique_ptr<Waiter> waiter);
  Code push(const std::string& name) { return push_encoded(encode_request(name), nullptr); }
  Code push_and_wait(const std::string& name) {
    return push_encoded(encode_request(name), std::make_unique<ToldWaiter>(told_, name));
  }
  // An empty request, which only has its place in the order.
  Code push_checkpoint(const std::string& name) {
    return push_encoded({}, std::make_unique<ToldWaiter>(told_, name));
  }
  std::uint64_t push_when_room(const std::string& name, std::chrono::nanoseconds patience) {
    return queue_->push(told_arrival(told_, name, clock_.now() + patience));
  }
  // The expected result of drain(): `persisted` requests, followed by those in doubt and those that
  // are not stored.
  [[nodiscard]] WriteQueue::Left left_behind(std::uint64_t in_doubt, std::uint64_t not_stored,
                                             std::uint64_t persisted = 0) const;
  // Checks that the queue's thread sleeps for `time`.
  void expect_quiet_for(std::chrono::nanoseconds time);
  // The target reports `sent` as applied to the listener, as no callback waits any more.
  void tell_listener(const Sent& sent, const Sent::Errors& errors = {});

  SimFileSystem files_;
  FakeClock clock_;
  Told told_;
  FakeTarget target_;
  std::uint64_t first_ = 0;  // number of the first request
  std::unique_ptr<WriteQueue> queue_;
};

// One batch is in flight, and the queue is full.
class FullWriteQueueTest : public WriteQueueTest {
 protected:
  FullWriteQueueTest();

  std::optional<Sent> flight_;
};

}  // namespace rqlite::queue
