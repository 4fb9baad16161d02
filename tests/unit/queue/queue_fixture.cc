#include "queue/queue_fixture.h"

#include "services/queue/spaced_numbers.h"
#include "storage/command/command.h"

namespace rqlite::queue {

void Told::add(std::string line) {
  {
    MutexLock lock(mutex_);
    lines_.push_back(std::move(line));
  }
  changed_.notify_all();
}

std::vector<std::string> Told::lines() {
  MutexLock lock(mutex_);
  return lines_;
}

std::vector<std::string> Told::await(std::size_t count) {
  MutexLock lock(mutex_);
  while (lines_.size() < count) changed_.wait(mutex_);
  return lines_;
}

void ToldWaiter::applied(std::uint64_t, raft::Index, command::RequestResult result) {
  told_.add(name_ + (result.ok() ? " applied" : " applied: " + result.error));
}

void ToldWaiter::failed(std::uint64_t, const Status& why) {
  told_.add(name_ + " failed: " + why.text());
}

Result<std::uint64_t> push_now(WriteQueue& queue, Bytes encoded, std::unique_ptr<Waiter> waiter) {
  Result<std::uint64_t> number = Status(Code::kFailed, "the queue has not decided");
  queue.push({std::move(encoded), std::move(waiter), TimePoint::min(),
              [&number](const Result<std::uint64_t>& decision) { number = decision; }});
  return number;
}

Arrival told_arrival(Told& told, const std::string& name, TimePoint deadline, bool tells_all) {
  return {encode_request(name), std::make_unique<ToldWaiter>(told, name), deadline,
          [&told, name, tells_all](const Result<std::uint64_t>& number) {
            if (!number.ok()) told.add(name + " refused: " + number.error().text());
            if (number.ok() && tells_all) told.add(name + " accepted");
          }};
}

Bytes encode_request(const std::string& name, const std::string& user) {
  Bytes encoded;
  {
    command::RequestBuilder builder(encoded, {});
    builder.set_user({user, {}});
    builder.begin_statement(name);
  }
  return encoded;
}

std::vector<std::string> names_in(const Bytes& batch) {
  const std::optional<command::Command> command = command::decode_command(batch);
  if (!command) return {"malformed"};
  std::vector<std::string> names;
  for (const BytesView request : command->requests) {
    command::RequestReader reader(request);
    if (!reader.refusal().empty()) {
      names.push_back("(" + std::string(reader.refusal()) + ")");
    } else {
      names.emplace_back(reader.next() ? reader.sql() : "-");
    }
  }
  return names;
}

std::string Sent::names() const {
  std::string all;
  for (const std::string& name : names_in(batch)) all += (all.empty() ? "" : " ") + name;
  return all;
}

std::vector<command::RequestResult> Sent::results(const Errors& errors) const {
  std::vector<command::RequestResult> results;
  for (const std::string& name : names_in(batch)) {
    const auto error = errors.find(name);
    command::RequestResult& result = results.emplace_back();
    if (error != errors.end()) result.error = error->second;
    if (name.front() == '(') result.error = name.substr(1, name.size() - 2);
  }
  return results;
}

void FakeTarget::write(Bytes batch, const command::StreamPlace& place,
                       std::unique_ptr<replica::WriteCallback> callback) {
  std::function<void()> what;
  {
    MutexLock lock(mutex_);
    sent_.push_back(
        {std::move(batch), place.epoch, place.first, std::move(callback), std::nullopt});
    what = during_write_;
  }
  changed_.notify_all();
  if (what) what();
}

void FakeTarget::confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) {
  {
    MutexLock lock(mutex_);
    sent_.push_back({{}, 0, 0, std::move(callback), index});
  }
  changed_.notify_all();
}

void FakeTarget::during_write(std::function<void()> what) {
  MutexLock lock(mutex_);
  during_write_ = std::move(what);
}

void FakeTarget::listen(replica::BatchListener* listener) {
  MutexLock lock(mutex_);
  listener_ = listener;
}

replica::BatchListener* FakeTarget::listener() {
  MutexLock lock(mutex_);
  return listener_;
}

Sent FakeTarget::take() {
  MutexLock lock(mutex_);
  while (sent_.empty()) changed_.wait(mutex_);
  return pop();
}

std::optional<Sent> FakeTarget::try_take() {
  MutexLock lock(mutex_);
  return sent_.empty() ? std::nullopt : std::optional(pop());
}

Sent FakeTarget::pop() {
  Sent first = std::move(sent_.front());
  sent_.pop_front();
  return first;
}

WriteQueueTest::WriteQueueTest(WriteQueue::Limits limits) {
  EXPECT_TRUE(files_.make_directories("/data").ok());
  restart(limits);
}

void WriteQueueTest::restart(WriteQueue::Limits limits, std::uint64_t numbers_block) {
  queue_.reset();
  auto numbers = SequenceNumbers::open(files_, "/data/numbers",
                                       first_number_at(clock_.wall_now(), "node"), numbers_block);
  EXPECT_TRUE(numbers.ok());
  first_ = numbers->first();
  queue_ = std::make_unique<WriteQueue>(limits, std::move(*numbers), target_, clock_);
  queue_->start();
}

Code WriteQueueTest::push_encoded(Bytes encoded, std::unique_ptr<Waiter> waiter) {
  return push_now(*queue_, std::move(encoded), std::move(waiter)).status().code();
}

WriteQueue::Left WriteQueueTest::left_behind(std::uint64_t in_doubt, std::uint64_t not_stored,
                                             std::uint64_t persisted) const {
  const std::uint64_t from = first_ + persisted;
  return {.in_doubt = {from, from + in_doubt - 1},
          .not_stored = {from + in_doubt, from + in_doubt + not_stored - 1}};
}

void WriteQueueTest::expect_quiet_for(std::chrono::nanoseconds time) {
  clock_.await_sleeper(clock_.now() + time);
  EXPECT_FALSE(target_.try_take().has_value());
}

void WriteQueueTest::tell_listener(const Sent& sent, const Sent::Errors& errors) {
  target_.listener()->on_stream_applied(sent.epoch, sent.first, raft::Index(1),
                                        sent.results(errors));
}

FullWriteQueueTest::FullWriteQueueTest() {
  for (int i = 0; i < 3; i++) push("flying");
  flight_.emplace(target_.take());
  for (int i = 0; i < 4; i++) push("waiting");
}

}  // namespace rqlite::queue
